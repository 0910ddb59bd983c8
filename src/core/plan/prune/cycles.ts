import { compareText } from "../../model/base/text.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { makeEdge } from "../../rollout/graph/model/edge.ts";
import { findStronglyConnectedComponents } from "../../rollout/graph/order/components.ts";
import { findTiersAndCycles } from "../../rollout/graph/order/tiers.ts";
import type { OtherStack } from "../model/snapshot.ts";
import type { Dependents } from "./dependents.ts";

/**
 * Orphans that all depend on each other, directly or not. None of them can be deleted first, so they are
 * deleted together.
 */
export interface OrphanCycle {
  /** The orphans in the cycle, sorted. */
  readonly keys: readonly ObjectKey[];
  /** One cycle among them, for messages: `A → B (origin) → A (origin)`. */
  readonly text: string;
}

/**
 * The dependency cycles among the orphans, by the key of each orphan that is in one. A cycle in Git is
 * rejected, but live objects can form one if they come from different commits or were written by two tools.
 *
 * @param prunable The orphans that are not kept, by key.
 */
export function findOrphanCycles(
  prunable: ReadonlyMap<ObjectKey, ObjectId>,
  dependents: Dependents,
): ReadonlyMap<ObjectKey, OrphanCycle> {
  const edges = [...prunable].flatMap(([key, target]) =>
    (dependents.get(key) ?? [])
      .filter(({ id }) => prunable.has(objectKey(id)))
      .map(({ id, origin }) =>
        makeEdge({ dependent: id, target, gate: { kind: "exists" }, origin }),
      ),
  );
  const { cyclicComponents } = findTiersAndCycles(
    [...prunable.keys()],
    edges.toSorted((a, b) => compareText(objectKey(a.target), objectKey(b.target))),
  );
  return new Map(
    cyclicComponents.flatMap(({ members: keys, cycles }) =>
      keys.map((key) => [key, { keys, text: cycles[0]?.text ?? "" }] as const),
    ),
  );
}

/** For each prunable orphan, the objects that it waits for. */
type OrphanWaits = ReadonlyMap<ObjectKey, readonly ObjectKey[]>;

/**
 * The orphans of this stack to delete first, to break cycles across stacks. If the orphans in a
 * cycle wait only for each other, the one with the lowest key is chosen. Each stack computes this
 * independently, from what the other stacks' orphans waited for in their last passes.
 *
 * @param ownWaits The waits of all orphans of this stack that are not kept.
 */
export function findCycleBreakers(
  ownWaits: OrphanWaits,
  otherStacks: readonly OtherStack[],
): ReadonlySet<ObjectKey> {
  const pruneBlockersByOrphan = new Map([...otherStacks.flatMap(findOtherStackWaits), ...ownWaits]);
  const cycles = findStronglyConnectedComponents(pruneBlockersByOrphan).filter((cycleKeys) => {
    const keySet = new Set(cycleKeys);
    return cycleKeys.every(
      (key) => pruneBlockersByOrphan.get(key)?.every((each) => keySet.has(each)) === true,
    );
  });
  const breakers = cycles.flatMap((cycleKeys) => cycleKeys.toSorted(compareText).slice(0, 1));
  return new Set(breakers.filter((key) => (ownWaits.get(key) ?? []).length > 0));
}

/** The waits of another stack's orphans, except for orphans that are gone or back in Git. */
function findOtherStackWaits({
  keys,
  pruneBlockersByOrphan,
  rollouts,
}: OtherStack): [ObjectKey, readonly ObjectKey[]][] {
  if (keys === undefined) return [];
  return [...pruneBlockersByOrphan].filter(
    ([key]) => !keys.has(key) && rollouts?.has(key) === true,
  );
}
