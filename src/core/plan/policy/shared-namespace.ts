import type { Drift } from "../../drift/drift.ts";
import { wasReleased } from "../../drift/ownership/release.ts";
import { fileAndLine, type Manifest, type Warning } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Problem } from "../../model/base/problem.ts";
import { isJsonEqual, type JsonObject, objectAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { findDeleteProtection } from "./keep.ts";
import type { OwnedObject, TakeOver } from "./owner.ts";

/** How a stack treats an existing object that others use too: a Namespace, or a chart's CRD. */
export interface Sharing {
  /** The stack uses the live object as it is, and neither writes it nor checks it for drift. */
  readonly isReadOnly: boolean;
  /** Whether to set `lockstep.dev/shared`, which keeps the object from being pruned. */
  readonly isMarked: boolean;
  readonly warnings: readonly Warning[];
  /** Why Git's change cannot be applied. It holds the object and its dependents. */
  readonly problem?: Problem;
  /** A manual edit of the stack's own CRD. It stays, because a revert would take fields from custom resources. */
  readonly keptEdit?: { readonly drift: Drift; readonly advice: string };
}

/**
 * Decides what happens to a Namespace that several stacks declare. Only its owner writes it. The
 * next owner's apply removes the first one's annotations, so a protection becomes a mark.
 *
 * @returns `undefined` if the object is managed like any other.
 */
export function findSharedNamespace(
  manifest: Manifest,
  { live, owner, takeOver }: OwnedObject & { readonly takeOver: TakeOver },
  snapshot: Snapshot,
): Sharing | undefined {
  const { id, body, isImplicit, location } = manifest;
  if (kindKey(id) !== "Namespace" || isImplicit === true || live === undefined) return undefined;
  if (owner.kind === "other" && takeOver.kind !== "wanted") {
    const what = `${objectKey(id)} is left as it is: stack ${owner.name} manages it, and this copy differs; make the copies equal, or remove one`;
    const isEqual = isEqualCopy(manifest, live, owner.name, snapshot);
    const warnings = isEqual ? [] : [{ where: fileAndLine(location), what }];
    return { isReadOnly: true, isMarked: false, warnings };
  }
  // A removed child releases its Namespace, unless the next stack has already taken it.
  const changesOwner = owner.kind === "other" || (owner.kind === "nobody" && wasReleased(live));
  const losesProtection =
    changesOwner &&
    findDeleteProtection(live) !== undefined &&
    findDeleteProtection(body) === undefined;
  const isMarked = losesProtection || annotationOf(live, CONTROL_KEYS.shared) !== undefined;
  return isMarked ? { isReadOnly: false, isMarked, warnings: [] } : undefined;
}

/**
 * Whether the manifest has the labels and annotations of the owner's. If this stack may not see that
 * manifest, it is enough that the live Namespace has its values.
 */
function isEqualCopy(
  { id, body }: Manifest,
  live: JsonObject,
  stack: string,
  { otherStacks }: Snapshot,
): boolean {
  const original = otherStacks
    .all()
    .find(({ name }) => name === stack)
    ?.manifests.find((each) => each.id.name === id.name && kindKey(each.id) === "Namespace");
  const [values, otherValues] = [metadataOf(body), metadataOf(original?.body ?? live)];
  return (
    (original === undefined || values.size === otherValues.size) &&
    [...values].every(([key, value]) => isJsonEqual(value, otherValues.get(key)))
  );
}

/** Values that the API server sets, or that name the Helm release that rendered the manifest. */
const INCIDENTAL_KEY = /^(?:kubernetes\.io\/metadata\.name$|meta\.helm\.sh\/)/;

function metadataOf(namespace: JsonObject): ReadonlyMap<string, JsonObject[string]> {
  return new Map(
    ["labels", "annotations"].flatMap((field) =>
      Object.entries(objectAt(namespace, "metadata", field) ?? {})
        .filter(([key]) => !INCIDENTAL_KEY.test(key))
        .map(([key, value]) => [`${field} ${key}`, value] as const),
    ),
  );
}
