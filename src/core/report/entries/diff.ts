import { structuredPatch } from "diff";

/** Added plus removed lines. The search takes time in proportion to their square. */
const CHANGED_LINES_MAX = 4_000;

/**
 * The difference of two texts in the unified form, without lines around it: they may be those of a Secret beside it. Empty when
 * they are equal.
 *
 * @see https://www.gnu.org/software/diffutils/manual/html_node/Detailed-Unified.html
 */
export function renderDiff(path: string, before: string, after: string): string {
  if (before === after) return "";
  const patch = structuredPatch(path, path, `${before}\n`, `${after}\n`, "", "", {
    context: 0,
    maxEditLength: CHANGED_LINES_MAX,
  });
  const lines = patch?.hunks.flatMap((hunk) => [
    `@@ -${rangeText(hunk.oldStart, hunk.oldLines)} +${rangeText(hunk.newStart, hunk.newLines)} @@`,
    ...hunk.lines,
  ]) ?? [`More than ${CHANGED_LINES_MAX} lines differ and are not shown.`];
  return [`--- a/${path}`, `+++ b/${path}`, ...lines, ""].join("\n");
}

/** Like Git, omits a count of one, and gives an empty range the number of the line before it. */
function rangeText(start: number, count: number): string {
  return count === 1 ? String(start) : `${count === 0 ? start - 1 : start},${count}`;
}
