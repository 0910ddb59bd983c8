import { countText } from "../../core/model/base/text.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { isSettled, isStackOff } from "../../core/state/status/status-predicates.ts";
import {
  createObjectNamer,
  groupByTier,
  type ObjectNamer,
} from "../../core/state/wording/objects.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import { describeBlocker } from "../status/descriptions.ts";
import {
  findDeniedObjects,
  listErrorsAndCycles,
  summarizeStack,
  withoutRepeatedErrors,
} from "../status/summary.ts";
import { fitLine } from "../terminal/fit.ts";
import { type Line, paintLine } from "../terminal/line.ts";
import type { View } from "../terminal/palette.ts";

/** The width of a tier's progress bar. */
const BAR_COLUMNS = 20;

/** The size and style of a frame: the block of progress lines that is redrawn in place. */
interface FrameView extends View {
  readonly columns: number;
  readonly rows: number;
}

/**
 * Renders the live progress for a terminal. Each stack gets a summary, its errors, and a row per
 * tier with what its objects wait for. The frame has at most `rows - 1` lines and `columns - 1`
 * columns, because a larger one could not be redrawn.
 */
export function progressFrame(stacks: readonly StackStatus[], view: FrameView): readonly string[] {
  const rowsMax = Math.max(1, view.rows - 1);
  const rowsPerStack = Math.max(1, Math.floor(rowsMax / Math.max(1, stacks.length)));
  // If not all stacks fit, those that are in sync are left out first, and only counted.
  const ordered =
    stacks.length > rowsMax
      ? stacks.toSorted((a, b) => Number(a.inSync) - Number(b.inSync))
      : stacks;
  return truncateRows(
    ordered.flatMap((stack, index) =>
      // A stack that cannot fit gets a placeholder line, which counts in "more lines".
      index >= rowsMax
        ? [[]]
        : truncateRows(
            stackLinesOf(withoutRepeatedErrors(stack), { ...view, rows: rowsPerStack }),
            rowsPerStack,
          ),
    ),
    rowsMax,
  ).map((line) => paintLine(fitLine(line, Math.max(1, view.columns - 1)), view.palette));
}

function truncateRows(lines: readonly Line[], rows: number): readonly Line[] {
  if (lines.length <= rows) return lines;
  const omittedText = countText(lines.length - rows + 1, "more line");
  return rows <= 1 ? lines.slice(0, 1) : [...lines.slice(0, rows - 1), [`  … ${omittedText}`]];
}

/**
 * The frame's lines for one stack. If they do not fit, settled tiers (all objects ready, done or
 * skipped) are dropped first.
 */
function stackLinesOf(stack: StackStatus, view: FrameView): readonly Line[] {
  const name = createObjectNamer(stack);
  const head = [summarizeStack(stack), ...listErrorsAndCycles(stack)];
  if (isStackOff(stack) || stack.notEnforcing !== undefined) return head;
  const deniedIds = findDeniedObjects(stack);
  const tiers = groupByTier(stack.objects).map(([tier, objects]) => {
    const shown = objects.filter(({ id }) => !deniedIds.has(id));
    const details = shown.flatMap((object) => detailsOf(object, name, view.nowMs));
    return { isSettled: objects.every(isSettled), lines: [tierRow(tier, objects), ...details] };
  });
  const all = [...head, ...tiers.flatMap(({ lines }) => lines)];
  if (all.length <= view.rows) return all;
  return [...head, ...tiers.flatMap((tier) => (tier.isSettled ? [] : tier.lines))];
}

function tierRow(tier: number, objects: readonly ObjectStatus[]): Line {
  const settledCount = objects.filter(isSettled).length;
  const filledColumns = Math.floor((settledCount / objects.length) * BAR_COLUMNS);
  const counts = [
    [objects.filter(({ phase }) => phase === "ApplyingChanges").length, "rolling out"],
    [objects.filter(({ blockers }) => blockers.length > 0).length, "held"],
    [objects.filter(({ phase }) => phase === "Stalled").length, "stalled"],
  ] as const;
  const countSuffixes = counts.flatMap(([count, word]) =>
    count === 0 ? [] : [`, ${count} ${word}`],
  );
  return [
    `  step ${tier + 1} `,
    { text: "█".repeat(filledColumns), tone: "good" },
    { text: "░".repeat(BAR_COLUMNS - filledColumns), tone: "faint" },
    ` ${settledCount} of ${objects.length} ready${countSuffixes.join("")}`,
  ];
}

function detailsOf(object: ObjectStatus, name: ObjectNamer, nowMs: number): readonly Line[] {
  const causeSuffix = object.cause === undefined ? "" : `: ${explainCause(object.cause)}`;
  return [
    ...(object.phase === "Stalled"
      ? [[`    ${name(object.id)} `, { text: "is stalled", tone: "bad" } as const, causeSuffix]]
      : []),
    ...object.blockers.map((each) => [
      `    ${name(object.id)} ${describeBlocker(each, { name, nowMs })}`,
    ]),
  ];
}
