import { findReachable, sortedUnique } from "../../core/model/base/collections.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { Item, Outline } from "./outline.ts";

/** The items that share a box. */
export type Group = readonly Item[];

/** An outline with no more items than this is drawn in full. */
const UNFOLDED_MAX = 12;
/** So many boxes are taken in at a glance. */
const GLANCE_MAX = 24;
/** Above this many boxes, whole chains are folded. */
const OPEN_MAX = 42;
/** Chains in which nothing is pinned stay open only until there are this many boxes. */
const FILLED_MIN = 10;
const CHAIN_FOLDS_MAX = 8;
/** A hub, such as a parent or a Namespace, is linked to chains that are otherwise apart. */
const HUBS = { countMax: 12, neighboursMin: 5 } as const;

/** Divides the items into a bounded number of groups, and one more for each pinned item. */
export function groupItems(outline: Outline, pinned: ReadonlySet<string>): readonly Group[] {
  const ends = findEnds(outline);
  const groups = groupTwins(outline, ends).flatMap((twins) => [
    ...Map.groupBy(twins, (item) => (pinned.has(item.key) ? item : "")).values(),
  ]);
  if (groups.length <= OPEN_MAX) return groups;
  const groupOf = new Map(groups.flatMap((group) => group.map(({ key }) => [key, group] as const)));
  const neighboursOf = memoize((group: Group) => {
    const keys = group.flatMap(({ key }) => ends.get(key) ?? []).map(({ key }) => key);
    return [...new Set(keys.map((key) => groupOf.get(key) ?? group))];
  });
  const fixed = groups.filter((group) => group.some(({ key }) => pinned.has(key)));
  const open = chooseOpen(groups, fixed, neighboursOf);
  const chains = findChains(groups, open, neighboursOf).map((chain) => chain.flat());
  const folds = [...Map.groupBy(chains, (chain) => describeSurroundings(chain, ends)).values()]
    .map((alike) => alike.flat())
    .toSorted((a, b) => b.length - a.length);
  return [
    ...groups.filter((group) => open.has(group)),
    ...folds.slice(0, CHAIN_FOLDS_MAX),
    folds.slice(CHAIN_FOLDS_MAX).flat(),
  ].filter(({ length }) => length > 0);
}

/** For each item, the other end of each of its links. `text` also has the direction and the gate. */
type Ends = ReadonlyMap<string, readonly { key: string; text: string }[]>;

function findEnds({ links }: Outline): Ends {
  const ends = new Map<string, { key: string; text: string }[]>();
  for (const { from, to, gate } of links) {
    ends.getOrInsert(from, []).push({ key: to, text: `before ${to} ${gate}` });
    ends.getOrInsert(to, []).push({ key: from, text: `after ${from} ${gate}` });
  }
  return ends;
}

/** The same text for groups that have the same links to the outside. */
function describeSurroundings(group: Group, ends: Ends): string {
  const own = new Set(group.map(({ key }) => key));
  const outer = group.flatMap(({ key }) => ends.get(key) ?? []).filter(({ key }) => !own.has(key));
  return sortedUnique(outer.map(({ text }) => text)).join("\n");
}

/** Twins have the same links, so folding them loses none. */
function groupTwins({ items }: Outline, ends: Ends): readonly Group[] {
  if (items.length <= UNFOLDED_MAX) return items.map((item) => [item]);
  const twins = Map.groupBy(
    items,
    (item) => `${item.isMinor ? "" : item.family}\n${describeSurroundings([item], ends)}`,
  );
  function foldAbove(count: number): readonly Group[] {
    return [...twins.values()].flatMap((group) =>
      group.length > count || group[0]?.isMinor ? [group] : group.map((item) => [item]),
    );
  }
  const few = foldAbove(UNFOLDED_MAX);
  return few.length <= GLANCE_MAX ? few : foldAbove(2);
}

type Neighbours = (group: Group) => readonly Group[];

/** The groups that stay as they are: hubs, the fixed ones with their chains, and more if there is room. */
function chooseOpen(
  groups: readonly Group[],
  fixed: readonly Group[],
  neighboursOf: Neighbours,
): ReadonlySet<Group> {
  const counts = groups.map((group) => neighboursOf(group).length).toSorted((a, b) => b - a);
  const hubMin = Math.max(HUBS.neighboursMin, (counts[HUBS.countMax] ?? 0) + 1);
  const hubs = new Set(groups.filter((group) => neighboursOf(group).length >= hubMin));
  const open = new Set([...hubs, ...fixed]);
  function fill(nearestFirst: Iterable<Group>): void {
    for (const group of nearestFirst) if (open.size < OPEN_MAX) open.add(group);
  }
  fill(findReachable(fixed, (group) => (hubs.has(group) ? [] : neighboursOf(group))));
  for (const chain of findChains(groups, hubs, neighboursOf)) {
    if (open.size < FILLED_MIN) fill(chain);
  }
  return open;
}

/** The connected parts that remain without `excluded`. */
function findChains(
  groups: readonly Group[],
  excluded: ReadonlySet<Group>,
  neighboursOf: Neighbours,
): readonly (readonly Group[])[] {
  const seen = new Set(excluded);
  return groups.flatMap((first) => {
    if (seen.has(first)) return [];
    const chain = findReachable([first], (group) =>
      neighboursOf(group).filter((each) => !seen.has(each)),
    );
    for (const group of chain) seen.add(group);
    return [[...chain]];
  });
}
