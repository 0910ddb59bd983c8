import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { Cycle, Edge } from "../model/edge.ts";
import { describeOrigin } from "../model/origin.ts";
import { findStronglyConnectedComponents } from "./components.ts";
import { findCycles, formatCycle } from "./cycles.ts";

/** A strongly connected component of more than one object. */
export interface CyclicComponent {
  /** Sorted by key. */
  readonly members: readonly ObjectKey[];
  /** At least one cycle. */
  readonly cycles: readonly Cycle[];
}

/**
 * Computes tiers and cyclic components from the gated edges.
 *
 * @param keys The objects, sorted.
 * @param edges Sorted by dependent and target, without self-references.
 * @returns Tiers in the order of `keys`, and components sorted by first member. A component's
 * members share a tier.
 */
export function findTiersAndCycles(
  keys: readonly ObjectKey[],
  edges: readonly Edge[],
): {
  readonly tiers: ReadonlyMap<ObjectKey, number>;
  readonly cyclicComponents: readonly CyclicComponent[];
} {
  // The targets need not be in Git.
  const edgesByDependent = Map.groupBy(
    edges.filter(({ informational }) => !informational),
    ({ dependent }) => objectKey(dependent),
  );
  function edgesOf(key: ObjectKey): readonly Edge[] {
    return edgesByDependent.get(key) ?? [];
  }
  const successors = new Map(
    keys.map((key) => [key, edgesOf(key).map(({ target }) => objectKey(target))]),
  );
  const tiers = new Map<ObjectKey, number>();
  const cyclicComponents: CyclicComponent[] = [];
  for (const component of findStronglyConnectedComponents(successors)) {
    const targets = component.flatMap((member) => successors.get(member) ?? []);
    // The component's own members have no tier yet, so only its outside targets count.
    const tier = targets.reduce(
      (highestTier, target) => Math.max(highestTier, (tiers.get(target) ?? -1) + 1),
      0,
    );
    for (const member of component) tiers.set(member, tier);
    if (component.length === 1) continue;
    const members = component.toSorted();
    const cycles = findCycles(members, edgesOf).map((cycle) => ({
      ids: cycle.map(({ dependent }) => dependent),
      text: formatCycle(cycle, ({ origin }) => describeOrigin(origin)),
    }));
    cyclicComponents.push({ members, cycles });
  }
  return {
    tiers: new Map(keys.map((key) => [key, tiers.get(key) ?? 0])),
    cyclicComponents: cyclicComponents.toSorted((a, b) =>
      (a.members[0] ?? "") < (b.members[0] ?? "") ? -1 : 1,
    ),
  };
}
