import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { EdgeIds } from "../model/edge.ts";

/** The maximum number of cycles reported for one strongly connected component. */
const CYCLES_MAX = 10;

/**
 * Finds cycles in a strongly connected component until every member is in one, or `CYCLES_MAX` is
 * reached. Each is a shortest cycle through some member, rotated to start at the smallest key.
 *
 * @param members The component's keys, sorted.
 * @param edgesOf The edges of a member, sorted by target.
 */
export function findCycles<AnyEdge extends EdgeIds>(
  members: readonly ObjectKey[],
  edgesOf: (member: ObjectKey) => readonly AnyEdge[],
): readonly (readonly AnyEdge[])[] {
  const memberKeys = new Set(members);
  const keysInCycles = new Set<ObjectKey>();
  const cycles: (readonly AnyEdge[])[] = [];
  for (const member of members) {
    if (keysInCycles.has(member) || cycles.length === CYCLES_MAX) continue;
    const edges = shortestCycle(member, (key) =>
      edgesOf(key).filter(({ target }) => memberKeys.has(objectKey(target))),
    );
    for (const { dependent } of edges) keysInCycles.add(objectKey(dependent));
    cycles.push(rotateToSmallestKey(edges));
  }
  return cycles;
}

/** Finds a shortest path from `start` back to itself by breadth-first search. */
function shortestCycle<AnyEdge extends EdgeIds>(
  start: ObjectKey,
  edgesOf: (member: ObjectKey) => readonly AnyEdge[],
): readonly AnyEdge[] {
  const incomingEdges = new Map<ObjectKey, AnyEdge>();
  const queue = [start];
  // The queue grows while it is walked; each member enters it once.
  for (const current of queue) {
    for (const edge of edgesOf(current)) {
      const target = objectKey(edge.target);
      if (incomingEdges.has(target)) continue;
      incomingEdges.set(target, edge);
      if (target !== start) queue.push(target);
    }
    if (incomingEdges.has(start)) break;
  }
  const cycle: AnyEdge[] = [];
  for (let edge = incomingEdges.get(start); edge !== undefined;) {
    cycle.push(edge);
    const from = objectKey(edge.dependent);
    edge = from === start ? undefined : incomingEdges.get(from);
  }
  return cycle.toReversed();
}

function rotateToSmallestKey<AnyEdge extends EdgeIds>(
  edges: readonly AnyEdge[],
): readonly AnyEdge[] {
  const keys = edges.map(({ dependent }) => objectKey(dependent));
  const startIndex = keys.reduce(
    (best, key, index) => (key < (keys[best] ?? key) ? index : best),
    0,
  );
  return [...edges.slice(startIndex), ...edges.slice(0, startIndex)];
}

/** The maximum number of objects shown in a cycle's description. */
const SHOWN_MAX = 12;

/** Formats a cycle as `A → B (…) → A (…)`. `describe` supplies the text in parentheses. */
export function formatCycle<AnyEdge extends EdgeIds>(
  edges: readonly AnyEdge[],
  describe: (edge: AnyEdge) => string,
): string {
  const hops = edges.map((edge) => ` → ${objectKey(edge.target)} (${describe(edge)})`);
  const start = edges.slice(0, 1).map(({ dependent }) => objectKey(dependent));
  if (hops.length <= SHOWN_MAX) return [...start, ...hops].join("");
  const omitted = ` → … ${hops.length - SHOWN_MAX} more …`;
  return [...start, ...hops.slice(0, SHOWN_MAX - 1), omitted, ...hops.slice(-1)].join("");
}
