import { findReachable, sortedUnique } from "../../core/model/base/collections.ts";
import { addTo, groupBy } from "../../core/model/base/group-by.ts";
import { findDepths, type Item, type Outline } from "./outline.ts";

/** An outline, reduced to what a person can read and a layout can place quickly. */
export interface Diagram {
  /** In the order of a rollout. */
  readonly boxes: readonly Box[];
  readonly lines: readonly Line[];
  /** The index of each item's box. */
  readonly boxOf: ReadonlyMap<string, number>;
  /** The lines that were left out for lack of room. Those that others imply do not count. */
  readonly omittedCount: number;
}

/** One item, or a fold of several. */
export interface Box {
  readonly members: readonly Item[];
  readonly column: number;
  /** How many members a fold names. Their states decide which. */
  readonly rowCount: number;
}

/** The links between two boxes, which are given by index. */
interface Line {
  readonly from: number;
  readonly to: number;
  /** Empty if all links are structural. */
  readonly gate: string;
}

/** An outline with no more items than this is drawn in full. */
const UNFOLDED_MAX = 12;
const COLUMNS_MAX = 16;
const BOXES_MAX = 48;
/** The room in a column, tried in turn until the boxes are few enough. A fold takes two places. */
const COLUMN_SIZES = [16, 10, 6, 3];
/** The time of a layout grows with the columns that all lines cross together. */
const SPANS_MAX = 90;
/** A line of a cycle joins boxes of one column, which the layout then pulls apart. */
const CYCLE_SPAN = 4;

/** @param pinned Items that keep a box of their own. The caller limits their number. */
export function foldOutline(outline: Outline, pinned: ReadonlySet<string> = new Set()): Diagram {
  const neighbours = findNeighbours(outline);
  const depths = findDepths(outline);
  const depthCount = new Set(depths.values()).size;
  const depthsPerColumn = Math.ceil(depthCount / COLUMNS_MAX);
  // Items without links come last, in a column of their own.
  const columns = [
    ...groupBy(outline.items, ({ key }) =>
      neighbours.linked.has(key)
        ? Math.floor((depths.get(key) ?? 0) / depthsPerColumn)
        : COLUMNS_MAX,
    ),
  ].toSorted(([a], [b]) => a - b);
  let boxes: readonly Box[] = [];
  for (const size of COLUMN_SIZES) {
    boxes = columns.flatMap(([column, items]) => {
      const groups =
        outline.items.length <= UNFOLDED_MAX
          ? items.map((item) => [item])
          : foldColumn(items, size, pinned, neighbours);
      const rowsMax = groups.filter(({ length }) => length > 1).length > 2 ? 2 : 5;
      return groups.map((members) => ({ members, column, rowCount: countRows(members, rowsMax) }));
    });
    if (boxes.length <= BOXES_MAX) break;
  }
  const boxOf = new Map(
    boxes.flatMap(({ members }, index) => members.map(({ key }) => [key, index] as const)),
  );
  return { boxes, boxOf, ...chooseLines(mergeLinks(outline, boxOf), boxes) };
}

function countRows(members: readonly Item[], rowsMax: number): number {
  if (members.length === 1) return 0;
  return Math.min(members.length, rowsMax, members.every(({ isMinor }) => isMinor) ? 3 : rowsMax);
}

interface Neighbours {
  readonly linked: ReadonlySet<string>;
  /** By item, without minor items. */
  readonly before: ReadonlyMap<string, readonly string[]>;
  readonly after: ReadonlyMap<string, readonly string[]>;
}

function findNeighbours({ items, links }: Outline): Neighbours {
  const minor = new Set(items.filter(({ isMinor }) => isMinor).map(({ key }) => key));
  const linked = new Set<string>();
  const [before, after] = [new Map<string, string[]>(), new Map<string, string[]>()];
  for (const { from, to } of links) {
    linked.add(from).add(to);
    if (minor.has(from) || minor.has(to)) continue;
    addTo(before, to, from);
    addTo(after, from, to);
  }
  return { linked, before, after };
}

/** Groups a column's items as little as its size allows. */
function foldColumn(
  items: readonly Item[],
  size: number,
  pinned: ReadonlySet<string>,
  { before, after }: Neighbours,
): readonly (readonly Item[])[] {
  function countDependents({ key }: Item): number {
    return after.get(key)?.length ?? 0;
  }
  // The few items on which most others depend explain the most, so they stay.
  const usualCount =
    items.map(countDependents).toSorted((a, b) => b - a)[Math.floor(size / 3)] ?? 0;
  const likenesses: readonly ((item: Item) => string)[] = [
    ({ key }) => key,
    ({ key, family }) => [family, before.get(key), after.get(key)].join(" "),
    ({ key, family }) => [family, before.get(key)].join(" "),
    ({ family }) => family,
    () => "",
  ];
  let groups: readonly (readonly Item[])[] = [];
  for (const likenessOf of likenesses) {
    const byLikeness = groupBy(items, (item) => {
      if (pinned.has(item.key) || countDependents(item) > usualCount) return item;
      return item.isMinor ? "" : likenessOf(item);
    });
    groups = [...byLikeness.values()];
    if (groups.reduce((sum, { length }) => sum + Math.min(length, 2), 0) <= size) break;
  }
  return groups;
}

function mergeLinks({ links }: Outline, boxOf: Diagram["boxOf"]): readonly Line[] {
  const lines = new Map<number, { from: number; to: number; gates: Set<string> }>();
  for (const link of links) {
    const [from = 0, to = 0] = [boxOf.get(link.from), boxOf.get(link.to)];
    if (from === to) continue;
    const pair = from * boxOf.size + to;
    const line = lines.get(pair) ?? { from, to, gates: new Set() };
    if (link.gate !== "") line.gates.add(link.gate);
    lines.set(pair, line);
  }
  return [...lines.values()]
    .map(({ from, to, gates }) => ({ from, to, gate: sortedUnique([...gates]).join(", ") }))
    .toSorted((a, b) => a.from - b.from || a.to - b.to);
}

/** Leaves out structural lines that a longer way implies, and more if there is no room. */
function chooseLines(
  all: readonly Line[],
  boxes: readonly Box[],
): Pick<Diagram, "lines" | "omittedCount"> {
  function spanOf({ from, to }: Line): number {
    return (boxes[to]?.column ?? 0) - (boxes[from]?.column ?? 0);
  }
  function costOf(line: Line): number {
    return spanOf(line) || CYCLE_SPAN;
  }
  const forward = groupBy(
    all.filter((line) => spanOf(line) > 0),
    ({ from }) => from,
  );
  function nextOf(box: number): readonly number[] {
    return (forward.get(box) ?? []).map(({ to }) => to);
  }
  const indirect = boxes.map((_, box) => findReachable(nextOf(box).flatMap(nextOf), nextOf));
  function isImplied({ from, to }: Line): boolean {
    return indirect[from]?.has(to) === true;
  }
  const wanted = all.filter((line) => line.gate !== "" || !isImplied(line));
  if (wanted.reduce((sum, line) => sum + costOf(line), 0) <= SPANS_MAX) {
    return { lines: wanted, omittedCount: 0 };
  }
  const needed = wanted.filter((line) => !isImplied(line));
  // Each box gets its first line before any gets a second.
  const turns = [...groupBy(needed, ({ to }) => to).values()].flatMap((lines) =>
    lines
      .toSorted((a, b) => Number(a.gate === "") - Number(b.gate === "") || costOf(a) - costOf(b))
      .map((line, turn) => ({ line, turn })),
  );
  const kept = new Set<Line>();
  let spans = 0;
  for (const { line } of turns.toSorted((a, b) => a.turn - b.turn)) {
    spans += costOf(line);
    if (spans <= SPANS_MAX) kept.add(line);
  }
  return {
    lines: needed.filter((line) => kept.has(line)),
    omittedCount: needed.length - kept.size,
  };
}
