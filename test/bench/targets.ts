import { type Figure, ROWS, type Row } from "./rows.ts";
import { TAKEOVER_ROWS } from "./takeovers.ts";
import type { Size } from "./workload.ts";

/** The figures of one size, by row. */
export interface Column {
  readonly size: Size;
  readonly figures: ReadonlyMap<Row, Figure>;
  /** The same rows for the build of `--baseline`. */
  readonly baseline?: ReadonlyMap<Row, Figure>;
  readonly isBaseline?: true;
}

interface PerformanceTarget {
  readonly row: Row;
  readonly max: number;
  /** `max` is a multiple of the figure for the same objects in one stack (the `merged` shape). */
  readonly isRelative?: true;
  /**
   * Whether the target also applies, with `max` doubled, to a size that has more folders than the
   * `merged` size.
   */
  readonly appliesToLargerSizes?: true;
}

const CHILDREN_TARGETS: readonly PerformanceTarget[] = [
  { row: "commit", max: 1.5, isRelative: true, appliesToLargerSizes: true },
  { row: "sync", max: 1.25, isRelative: true },
  { row: "memory", max: 1.25, isRelative: true },
  { row: "idle", max: 1, appliesToLargerSizes: true },
  { row: "idle-requests", max: 90, appliesToLargerSizes: true },
  { row: "restart", max: 300 },
  { row: "revert-checked", max: 2 },
  { row: "standby-memory", max: 0.6 },
  { row: "stop-revert", max: 10_000 },
  { row: "kill-revert", max: 25_000 },
];

/** The limit for what a commit of one file stores. */
const STORED_KB_MAX = 200;

/** The limit for a revert while releases render, as a multiple of its usual time. */
const BUSY_REVERT_RATIO_MAX = 5;

/** Limits as multiples of the figures of release `87d3b7f`, by size. */
const BASELINE_RATIOS_MAX = new Map<string, Partial<Record<Row, number>>>([
  ["charts:50", { sync: 0.65, "sync-cpu": 0.55, "count-sync": 0.6 }],
  ["children:200x20", { sync: 0.75, "sync-cpu": 0.75, "commit-cpu": 0.6 }],
  ["4000", { "commit-cpu": 0.6 }],
]);
const BASELINE_RATIO_MAX = 1.05;

/** The limit for the time of a commit, as a multiple of that in a workload a tenth the size. */
const COMMIT_GROWTH_MAX = 2;

/** A table of the performance targets whose figures were measured. Empty if there are none. */
export function compareWithTargets(columns: readonly Column[]): readonly (readonly string[])[] {
  const mergedColumn = columns.find(({ size }) => size.shape === "merged");
  const lines = columns
    .filter(({ isBaseline }) => isBaseline !== true)
    .flatMap((column) => [
      ...(column.size.shape === "children" ? compareChildren(column, mergedColumn) : []),
      ...lineOf(column, "stored", STORED_KB_MAX),
      ...lineOf(column, "count-rest", 0),
      ...lineOf(column, "revert-busy", BUSY_REVERT_RATIO_MAX),
      ...compareWithBaseline(column),
      ...compareWithSmaller(column, columns),
    ]);
  return lines.length === 0 ? [] : [["Target", "Size", "Result", "At most", ""], ...lines];
}

function compareWithBaseline(column: Column): readonly string[][] {
  const reference = { name: "baseline", figures: column.baseline };
  return [...column.figures.keys()]
    .filter(
      (row) =>
        !["raw", "revert-busy", "revert-checked", "count-rest", ...TAKEOVER_ROWS].includes(row),
    )
    .flatMap((row) => {
      const max = BASELINE_RATIOS_MAX.get(column.size.label)?.[row] ?? BASELINE_RATIO_MAX;
      return lineOf(column, row, max, reference);
    });
}

function compareWithSmaller(column: Column, columns: readonly Column[]): readonly string[][] {
  const { files, shape } = column.size;
  const smaller = columns.find(
    ({ isBaseline, size }) =>
      isBaseline !== true && size.shape === shape && size.files * 10 === files,
  );
  if (smaller === undefined) return [];
  const reference = { name: smaller.size.label, figures: smaller.figures };
  return lineOf(column, "commit", COMMIT_GROWTH_MAX, reference);
}

function compareChildren(column: Column, mergedColumn: Column | undefined): readonly string[][] {
  const isLarger = column.size.folders > (mergedColumn?.size.folders ?? Infinity);
  const reference = { name: mergedColumn?.size.label ?? "", figures: mergedColumn?.figures };
  return CHILDREN_TARGETS.filter(
    ({ appliesToLargerSizes }) => appliesToLargerSizes === true || !isLarger,
  ).flatMap(({ row, max, isRelative }) =>
    lineOf(column, row, isLarger ? 2 * max : max, isRelative && reference),
  );
}

/** One table row that compares a figure with its target, or none if it was not measured. */
function lineOf(
  { size, figures }: Column,
  row: Row,
  max: number,
  reference?: { readonly name: string; readonly figures: Column["figures"] | undefined },
): string[][] {
  const figure = figures.get(row)?.value;
  const divisor = reference === undefined ? 1 : reference.figures?.get(row)?.value;
  if (figure === undefined || divisor === undefined) return [];
  const result = figure / divisor;
  const text = `${Number(result.toFixed(2))}${reference === undefined ? "" : ` x ${reference.name}`}`;
  return [[ROWS[row], size.label, text, String(max), result <= max ? "met" : "MISSED"]];
}
