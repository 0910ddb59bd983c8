import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { Edge } from "../../../rollout/graph/model/edge.ts";
import { type CyclicComponent, findTiersAndCycles } from "../../../rollout/graph/order/tiers.ts";

/** An object's stack, and the edges that the object waits for. */
export interface StackNode {
  readonly stack: string;
  readonly edges: readonly Edge[];
}

/**
 * Finds the cycles that lead through more than one stack. It visits only the objects that
 * `targets` lead to.
 *
 * @param targets Objects that another stack waits for. Every such cycle has one.
 */
export function findCyclesAcrossStacks(
  targets: Iterable<ObjectKey>,
  nodeOf: (key: ObjectKey) => StackNode | undefined,
): readonly CyclicComponent[] {
  const nodes = new Map<ObjectKey, StackNode>();
  // The set grows while it is walked; each object enters it once.
  const visited = new Set(targets);
  for (const key of visited) {
    const node = nodeOf(key);
    if (node === undefined) continue;
    nodes.set(key, node);
    for (const { target } of node.edges) visited.add(objectKey(target));
  }
  const edges = [...nodes.values()].flatMap((each) => each.edges);
  return findTiersAndCycles([...nodes.keys()].toSorted(), edges).cyclicComponents.filter(
    ({ members }) => new Set(members.map((key) => nodes.get(key)?.stack)).size > 1,
  );
}
