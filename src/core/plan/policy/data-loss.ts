// The one meaning of "holds data". Prunes, removed children, recreates and rollbacks all ask `assessData`.

import { CATALOGUE } from "../../catalogue/catalogue.ts";
import { SAFE_TO_DELETE } from "../../catalogue/datastores/safe-to-delete.ts";
import { isEntryTrue, kindPatternsOf } from "../../catalogue/schema/entries.ts";
import { hasOperatorFinalizer } from "../../model/object/finalizers.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isBuiltInGroup, isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, parseKind } from "../../model/object/object-id.ts";
import type { StackRules } from "../model/snapshot.ts";
import { hasClaim } from "./claimed-data.ts";

type DataRules = Pick<StackRules, "neverRecreate">;

/** What the deletion of an object does to its data. */
type DataFate =
  | { readonly kind: "none" }
  /** The data outlives the object, as a StatefulSet's claims do by default. */
  | { readonly kind: "stays" }
  | { readonly kind: "lost"; readonly reason: string }
  /** No rule knows the kind, but the object shows signs of data. */
  | { readonly kind: "unknown"; readonly reason: string };

const KNOWN_STORES = CATALOGUE.flatMap(({ apply }) => apply?.neverRecreate ?? []);

/**
 * A configured `neverRecreate` entry overrides the catalogue's for that kind. Its `unless` rules out a loss
 * only if it is true, not if it is unknown.
 */
export function assessData(live: JsonObject, { neverRecreate = [] }: DataRules): DataFate {
  const key = kindKey(idOf(live));
  const store = [...neverRecreate, ...KNOWN_STORES].find(({ kind }) => kind === key);
  if (store !== undefined) {
    const { unless, reason } = store;
    return isEntryTrue(unless, live) ? { kind: "stays" } : { kind: "lost", reason };
  }
  const reason = isBuiltInKind(live) ? undefined : findSignOfData(live);
  return reason === undefined || isSafeToDelete(live, key)
    ? { kind: "none" }
    : { kind: "unknown", reason };
}

/** Whether the object may hold data, even if that would outlive it. */
export function holdsData(live: JsonObject, rules: DataRules): boolean {
  return assessData(live, rules).kind !== "none";
}

/** Why deleting the object may destroy data; `undefined` if it does not. */
export function findDataLoss(live: JsonObject, rules: DataRules): string | undefined {
  const fate = assessData(live, rules);
  return "reason" in fate ? fate.reason : undefined;
}

/** Whether a `Kind.group` is a custom resource of which some objects may hold data. */
export function isCustomDataKind(key: string): boolean {
  const isAlwaysSafe = findSafeEntries(key).some(({ when }) => when === undefined);
  return !isAlwaysSafe && !isBuiltInGroup(parseKind(key).group);
}

function findSignOfData(resource: JsonObject): string | undefined {
  if (hasClaim(resource)) return "its operator may delete the storage that it asks for";
  return hasOperatorFinalizer(resource)
    ? "its operator's finalizer may delete what it stands for"
    : undefined;
}

function isSafeToDelete(resource: JsonObject, key: string): boolean {
  return findSafeEntries(key).some(({ when }) => when === undefined || isEntryTrue(when, resource));
}

function findSafeEntries(key: string): typeof SAFE_TO_DELETE {
  const names = new Set([key, ...kindPatternsOf(key)]);
  return SAFE_TO_DELETE.filter(({ kinds }) => kinds.some((each) => names.has(each)));
}
