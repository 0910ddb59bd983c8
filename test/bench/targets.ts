import { type Figure, ROWS, type Row } from "./measurements.ts";
import type { Size } from "./workload.ts";

/** The figures of one size, by row. */
export interface Column {
  readonly size: Size;
  readonly figures: ReadonlyMap<string, Figure>;
  /** The same rows for the build of `--baseline`. */
  readonly baseline?: ReadonlyMap<string, Figure>;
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
];

/** The limit for what a commit of one file stores. */
const STORED_KB_MAX = 200;

/** The limit for CPU use, as a multiple of the baseline's. */
const BASELINE_RATIO_MAX = 0.5;

/** A table of the performance targets whose figures were measured. Empty if there are none. */
export function compareWithTargets(columns: readonly Column[]): readonly (readonly string[])[] {
  const mergedColumn = columns.find(({ size }) => size.shape === "merged");
  const lines = columns.flatMap((column) => [
    ...(column.size.shape === "children" ? compareChildren(column, mergedColumn) : []),
    ...lineOf(column, "stored", STORED_KB_MAX),
    ...(["sync-cpu", "status"] as const).flatMap((row) =>
      lineOf(column, row, BASELINE_RATIO_MAX, { name: "baseline", figures: column.baseline }),
    ),
  ]);
  return lines.length === 0 ? [] : [["Target", "Size", "Result", "At most", ""], ...lines];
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
