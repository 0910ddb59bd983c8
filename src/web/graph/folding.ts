import { sortedUnique } from "../../core/model/base/collections.ts";
import { type Group, groupItems } from "./grouping.ts";
import { findDepths, type Outline } from "./outline.ts";

/** An outline, reduced to what a person can read and a layout can place quickly. */
export interface Diagram {
  /** In the order of a rollout. */
  readonly boxes: readonly Box[];
  readonly lines: readonly Line[];
  /** The index of each item's box. */
  readonly boxOf: ReadonlyMap<string, number>;
  /** The lines that have no room, or apply only to part of a fold. Those that others imply do not count. */
  readonly omittedCount: number;
}

/** One item, or a fold of several. */
export interface Box {
  readonly members: Group;
  /** How many members a fold names. Their states decide which. */
  readonly rowCount: number;
  readonly hasInnerLinks: boolean;
}

/** Every member of box `to` comes after every member of box `from`. Both are indexes. */
interface Line {
  readonly from: number;
  readonly to: number;
  /** Empty if all links are structural. */
  readonly gate: string;
}

/** The time of a layout grows with the boxes that have lines, and the columns that all lines cross. */
const LINKED_MAX = 64;
const SPANS_MAX = 90;
/** A line of a cycle joins boxes of one column, which the layout then pulls apart. */
const CYCLE_SPAN = 4;

/** @param pinned Items that keep a box of their own. The caller limits their number. */
export function foldOutline(outline: Outline, pinned: ReadonlySet<string> = new Set()): Diagram {
  const depths = findDepths(outline);
  const groups = groupItems(outline, pinned)
    .map((members) => ({
      members,
      depth: members.reduce((least, { key }) => Math.min(least, depths.get(key) ?? 0), Infinity),
    }))
    .toSorted((a, b) => a.depth - b.depth)
    .map(({ members }) => members);
  const boxOf = new Map(
    groups.flatMap((members, index) => members.map(({ key }) => [key, index] as const)),
  );
  const inner = outline.links.filter(({ from, to }) => boxOf.get(from) === boxOf.get(to));
  const chained = new Set(inner.map(({ from }) => boxOf.get(from)));
  const rowsMax = groups.filter(({ length }) => length > 1).length > 4 ? 2 : 5;
  const boxes = groups.map((members, index) => ({
    members,
    rowCount: countRows(members, rowsMax),
    hasInnerLinks: chained.has(index),
  }));
  const { whole, partial } = mergeLinks(outline, groups, boxOf, depths);
  const urgent = new Set([...pinned].flatMap((key) => boxOf.get(key) ?? []));
  return { boxes, boxOf, ...chooseLines(whole, partial, boxes.length, urgent) };
}

function countRows(members: Group, rowsMax: number): number {
  if (members.length === 1) return 0;
  return Math.min(members.length, rowsMax, members.every(({ isMinor }) => isMinor) ? 3 : rowsMax);
}

/**
 * A line is whole if each last member of one box is linked to each first member of the other. Only
 * those are drawn, so no way through a fold joins unrelated items, however they were grouped.
 */
function mergeLinks(
  outline: Outline,
  groups: readonly Group[],
  boxOf: Diagram["boxOf"],
  depths: ReadonlyMap<string, number>,
): Record<"whole" | "partial", readonly Line[]> {
  // Without the links of cycles, each member is on a way from a first member to a last one.
  const inner = outline.links.filter(
    ({ from, to }) => boxOf.get(from) === boxOf.get(to) && depths.get(from) !== depths.get(to),
  );
  const notLast = new Set(inner.map(({ from }) => from));
  const notFirst = new Set(inner.map(({ to }) => to));
  const lastCounts = groups.map((each) => each.filter(({ key }) => !notLast.has(key)).length);
  const firstCounts = groups.map((each) => each.filter(({ key }) => !notFirst.has(key)).length);
  const byBoxes = Map.groupBy(
    outline.links,
    ({ from, to }) => (boxOf.get(from) ?? 0) * groups.length + (boxOf.get(to) ?? 0),
  );
  const lines: Record<"whole" | "partial", Line[]> = { whole: [], partial: [] };
  for (const [pair, links] of [...byBoxes].toSorted(([a], [b]) => a - b)) {
    const [from, to] = [Math.floor(pair / groups.length), pair % groups.length];
    if (from === to) continue;
    const wholeCount = (lastCounts[from] ?? 0) * (firstCounts[to] ?? 0);
    const kinds = Map.groupBy([...Map.groupBy(links, ({ gate }) => gate)], ([, alike]) => {
      const outer = alike.filter((each) => !notLast.has(each.from) && !notFirst.has(each.to));
      const { size } = new Set(outer.map((each) => `${each.from}\n${each.to}`));
      return size === wholeCount ? lines.whole : lines.partial;
    });
    for (const [list, gates] of kinds) {
      list.push({ from, to, gate: sortedUnique(gates.flatMap(([gate]) => gate || [])).join(", ") });
    }
  }
  return lines;
}

/** Leaves out structural lines that a longer way implies, and more if there is no room. */
function chooseLines(
  whole: readonly Line[],
  partial: readonly Line[],
  boxCount: number,
  urgent: ReadonlySet<number>,
): Pick<Diagram, "lines" | "omittedCount"> {
  const columns = findDepths({
    items: Array.from({ length: boxCount }, (_, index) => ({ key: String(index) })),
    links: whole.map(({ from, to }) => ({ from: String(from), to: String(to) })),
  });
  function spanOf({ from, to }: Line): number {
    return (columns.get(String(to)) ?? 0) - (columns.get(String(from)) ?? 0);
  }
  function costOf(line: Line): number {
    return spanOf(line) || CYCLE_SPAN;
  }
  const isImplied = createImplicationTest(whole.filter((line) => spanOf(line) > 0));
  const partialCount = partial.filter((line) => line.gate !== "" || !isImplied(line)).length;
  const wanted = whole.filter((line) => line.gate !== "" || !isImplied(line));
  if (takeFitting(wanted, costOf).size === wanted.length) {
    return { lines: wanted, omittedCount: partialCount };
  }
  function rankOf({ from, to, gate }: Line): number {
    return gate === "" ? 3 : 2 - Number(urgent.has(from)) - Number(urgent.has(to));
  }
  const needed = wanted.filter((line) => !isImplied(line));
  // A crowd of failing boxes is easier to read in rows than in one column beside its parent.
  const candidates = needed
    .filter(({ to, gate }) => gate !== "" || boxCount <= LINKED_MAX || !urgent.has(to))
    .toSorted((a, b) => rankOf(a) - rankOf(b) || costOf(a) - costOf(b));
  // Each box gets its first line before any gets a second.
  const inTurns = [...Map.groupBy(candidates, ({ to }) => to).values()]
    .flatMap((lines) => lines.map((line, turn) => ({ line, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ line }) => line);
  const kept = takeFitting(inTurns, costOf);
  return {
    lines: needed.filter((line) => kept.has(line)),
    omittedCount: partialCount + needed.length - kept.size,
  };
}

/** Tells whether a way of two or more of these lines joins the ends of a line. */
function createImplicationTest(forward: readonly Line[]): (line: Line) => boolean {
  // Sets of boxes as bits, which keeps this fast when hundreds of boxes all depend on each other.
  const reachable = new Map<number, bigint>();
  const indirect = new Map<number, bigint>();
  for (const { from, to } of forward.toSorted((a, b) => b.from - a.from)) {
    const beyond = reachable.get(to) ?? 0n;
    indirect.set(from, (indirect.get(from) ?? 0n) | beyond);
    reachable.set(from, (reachable.get(from) ?? 0n) | beyond | (1n << BigInt(to)));
  }
  return ({ from, to }) => (((indirect.get(from) ?? 0n) >> BigInt(to)) & 1n) === 1n;
}

function takeFitting(lines: readonly Line[], costOf: (line: Line) => number): ReadonlySet<Line> {
  const kept = new Set<Line>();
  const linked = new Set<number>();
  let spans = 0;
  for (const line of lines) {
    const newCount = Number(!linked.has(line.from)) + Number(!linked.has(line.to));
    if (spans + costOf(line) > SPANS_MAX || linked.size + newCount > LINKED_MAX) continue;
    spans += costOf(line);
    linked.add(line.from).add(line.to);
    kept.add(line);
  }
  return kept;
}
