import { CATALOGUE } from "../../catalogue/catalogue.ts";
import { evaluateExpression } from "../../catalogue/expression/evaluation.ts";
import { compileExpression } from "../../catalogue/schema/entries.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { StackRules } from "../model/snapshot.ts";

const NEVER_RECREATED = CATALOGUE.flatMap(({ apply }) => apply?.neverRecreate ?? []);

/** Deleting an object of these kinds also deletes other objects, or data that cannot be restored. */
export const DATA_LOSS_BY_KIND: ReadonlyMap<string, string> = new Map([
  ["CustomResourceDefinition.apiextensions.k8s.io", "all objects of its kind would be deleted too"],
  ["Namespace", "everything in it would be deleted too"],
  ["PersistentVolume", "its storage would be deleted too, unless its reclaim policy is Retain"],
  ["PersistentVolumeClaim", "its volume would be deleted too, unless the reclaim policy is Retain"],
]);

/** Whether the object's kind stores data, even if that would outlive the object. */
export function holdsData(
  live: JsonObject,
  { neverRecreate = [] }: Pick<StackRules, "neverRecreate">,
): boolean {
  const key = kindKey(idOf(live));
  return (
    DATA_LOSS_BY_KIND.has(key) ||
    [...neverRecreate, ...NEVER_RECREATED].some(({ kind }) => kind === key)
  );
}

/**
 * Describes the data that deleting a live object destroys; `undefined` if no loss is known. A
 * configured `neverRecreate` entry overrides the catalogue's entry for that kind. An `unless`
 * expression rules out data loss only if its result is true, not if it is unknown.
 */
export function findDataLoss(
  live: JsonObject,
  { neverRecreate = [] }: StackRules,
): string | undefined {
  const key = kindKey(idOf(live));
  const entry = [...neverRecreate, ...NEVER_RECREATED].find(({ kind }) => kind === key);
  const unless = compileExpression(entry?.unless);
  const isSafe = unless !== undefined && evaluateExpression(unless, live) === "true";
  return DATA_LOSS_BY_KIND.get(key) ?? (isSafe ? undefined : entry?.reason);
}
