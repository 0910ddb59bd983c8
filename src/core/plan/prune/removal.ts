import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { Plan } from "../model/plan.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { findDataLoss } from "../policy/data-loss.ts";

/** These hold no data of their own, and only other objects' data is lost if they are deleted. */
const CONTAINER_KINDS: ReadonlySet<string> = new Set([
  "CustomResourceDefinition.apiextensions.k8s.io",
  "Namespace",
]);

/** An orphan that holds data and does not move to another stack, whether it is pruned or kept. */
export function findDataHolder(
  orphans: readonly { readonly key: ObjectKey; readonly isKept: boolean }[],
  snapshot: Snapshot,
): ObjectKey | undefined {
  return orphans.find(({ key, isKept }) => {
    const live = findLive(key, snapshot);
    if (live === undefined) return false;
    const kind = kindKey(idOf(live));
    if (isKept && (CONTAINER_KINDS.has(kind) || findSuccessor(key, snapshot) !== undefined)) {
      return false;
    }
    return kind === "StatefulSet.apps" || findDataLoss(live, snapshot.rules) !== undefined;
  })?.key;
}

/** The orphans that another stack has in Git, with the name of that stack. */
export function findMoves({ orphans }: Plan, snapshot: Snapshot): ReadonlyMap<ObjectKey, string> {
  return new Map(
    orphans.flatMap(({ ref, action }) => {
      const key = objectKey(ref.id);
      const successor = action === "keep" ? findSuccessor(key, snapshot) : undefined;
      return successor === undefined ? [] : [[key, successor] as const];
    }),
  );
}

function findSuccessor(key: ObjectKey, { otherStacks }: Snapshot): string | undefined {
  return otherStacks.all().find(({ keys }) => keys?.has(key) === true)?.name;
}
