import { countText, listText } from "../../core/model/base/text.ts";
import { CONFIG_REJECTED } from "../../core/report/messages/errors.ts";
import { explainClosedWindow } from "../../core/report/messages/incidents.ts";
import { DETAILED_STACKS_MAX, describeSize } from "../../core/report/messages/overview.ts";
import { describeVictims, explainTriaged, NEED_NAMES } from "../../core/report/messages/triage.ts";
import type {
  StackStatus,
  StatusDocument,
  WatchStatus,
} from "../../core/state/status/status-document.ts";
import { type Need } from "../../core/state/verdict/concerns.ts";
import { foldVictims, type Triaged } from "../../core/state/verdict/triage.ts";
import { maxTextWidth, padText } from "../terminal/fit.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";
import { overflowNotice } from "./findings.ts";
import { adviseOnUnwatched, renderStatus, statusAgeText } from "./report.ts";
import { describeNextStep, findingLine, triageStatuses } from "./summary.ts";

/** The colour of each list, and the most stacks in it. */
const LISTS: Readonly<Record<Need, { readonly tone: Tone; readonly rowsMax: number }>> = {
  "needs-person": { tone: "bad", rowsMax: 50 },
  affected: { tone: "wait", rowsMax: 10 },
  automatic: { tone: "wait", rowsMax: 10 },
  "left-alone": { tone: "faint", rowsMax: 50 },
  "in-sync": { tone: "good", rowsMax: 0 },
};

type Row = Triaged & { readonly victims: readonly Triaged[] };

/** The most stacks that a warning names. */
const NAMES_MAX = 5;

/**
 * Renders the stacks in full or, if there are more than `DETAILED_STACKS_MAX`, as totals and
 * truncated lists of those that are not in sync.
 *
 * @param selected The stack that the user named. It is always rendered in full.
 * @param others Stacks that are not shown, but may be the cause.
 */
export function renderStatusOrOverview(
  document: StatusDocument,
  view: View,
  selected?: string,
  others: readonly StackStatus[] = [],
): string {
  const { stacks } = document;
  if (stacks.length <= DETAILED_STACKS_MAX) {
    return renderCauses(stacks, view, others) + renderStatus(document, view, others);
  }
  const selectedStack = stacks.find(({ name }) => name === selected);
  if (selectedStack === undefined) return renderOverview(stacks, view, others);
  const descendants = stacks.filter((each) => each !== selectedStack);
  const full = renderStatus({ stacks: [selectedStack] }, view, [...descendants, ...others]);
  return `${full}\n${renderOverview(descendants, view, [selectedStack, ...others])}`;
}

/** In a few full statuses, a cause looks like its victims. */
function renderCauses(
  stacks: readonly StackStatus[],
  { nowMs, palette }: View,
  others: readonly StackStatus[],
): string {
  const rows = foldVictims(triageStatuses(stacks, others)).filter(
    ({ need }) => need === "needs-person",
  );
  const hasVictim = rows.some(({ victims }) => victims.length > 0);
  return hasVictim ? paintSections([listRows("needs-person", rows, nowMs), []], palette) : "";
}

function renderOverview(
  stacks: readonly StackStatus[],
  view: View,
  others: readonly StackStatus[],
): string {
  const triaged = triageStatuses(stacks, others);
  const totals: Line = [...Map.groupBy(triaged, ({ need }) => need)].flatMap(
    ([need, { length }], index) => [
      index === 0 ? ": " : ", ",
      { text: `${length} ${NEED_NAMES[need]}`, tone: LISTS[need].tone },
    ],
  );
  const sections: readonly (readonly Line[])[] = [
    [
      [{ text: describeSize(stacks), tone: "strong" }, ...totals],
      ...warnOfStaleStatuses(stacks, "unwatched"),
      ...warnOfStaleStatuses(stacks, "unknown"),
      ...warnOfOtherAgents(stacks),
      ...warnOfObserveMode(stacks),
      ...listClosedWindows(stacks, view.nowMs),
      ...warnOfRejectedConfig(stacks),
    ],
    ...[...Map.groupBy(foldVictims(triaged), ({ need }) => need)]
      .filter(([need]) => LISTS[need].rowsMax > 0)
      .map(([need, rows]) => listRows(need, rows, view.nowMs)),
    [[{ text: "For the details of a stack, run lockstep status <stack>", tone: "faint" }]],
  ];
  return paintSections(sections, view.palette);
}

/**
 * Warns about statuses that may be stale, because the totals include them.
 * @param state `unwatched` if no agent holds the stack's Lease, `unknown` if it cannot be read.
 */
function warnOfStaleStatuses(
  stacks: readonly StackStatus[],
  state: Exclude<WatchStatus["state"], "watched">,
): readonly Line[] {
  const staleStacks = stacks.filter(({ watch }) => watch?.state === state);
  const names = staleStacks.map(({ name }) => name);
  if (names.length === 0) return [];
  const subject = `${countText(names.length, "stack")} (${listText(names, NAMES_MAX)})`;
  const text =
    state === "unwatched"
      ? `No agent holds the Lease of ${subject}, so the status may be stale and drift is not reverted. ${adviseOnUnwatched(staleStacks.map(({ watch }) => watch))}`
      : `Cannot read the Lease of ${subject}, so the status may be stale. Check your access to Leases`;
  return [findingLine("unwatched", text, "wait")];
}

/**
 * Warns about stacks that Flux or Argo CD may still manage. Lockstep only observes those, and the
 * totals may count them as in sync.
 */
function warnOfOtherAgents(stacks: readonly StackStatus[]): readonly Line[] {
  const messages = stacks.flatMap(({ otherAgent }) => otherAgent?.message ?? []);
  if (messages.length === 0) return [];
  const text = `${countText(messages.length, "stack")}; for example, ${messages[0]}`;
  return [findingLine("only observed", text, "wait")];
}

/** The totals count a stack in mode `observe` as in sync until it differs from Git. */
function warnOfObserveMode(stacks: readonly StackStatus[]): readonly Line[] {
  const names = stacks
    .filter(({ otherAgent, suspendedInGit }) => (otherAgent ?? suspendedInGit) === undefined)
    .filter(({ objects }) => objects.length > 0 && objects.every(({ mode }) => mode === "observe"))
    .map(({ name }) => name);
  if (names.length === 0) return [];
  const text = `No changes are applied to ${countText(names.length, "stack")} (${listText(names, NAMES_MAX)})`;
  return [findingLine("mode observe", text, "wait")];
}

function listClosedWindows(stacks: readonly StackStatus[], nowMs: number): readonly Line[] {
  const texts = stacks.flatMap(({ name, closedWindow }) =>
    closedWindow === undefined ? [] : `${name}: ${explainClosedWindow(closedWindow, nowMs)}`,
  );
  return [...texts.slice(0, NAMES_MAX), ...overflowNotice(texts.length - NAMES_MAX)].map((text) =>
    findingLine("window", text, "wait"),
  );
}

function warnOfRejectedConfig(stacks: readonly StackStatus[]): readonly Line[] {
  const { where, what } = CONFIG_REJECTED;
  const isRejected = stacks.some(({ lints }) => lints.some((each) => each.where === where));
  return isRejected ? [findingLine("warning", `${where}: ${what}`, "wait")] : [];
}

function listRows(need: Need, rows: readonly Row[], nowMs: number): readonly Line[] {
  const { tone, rowsMax } = LISTS[need];
  const listed = rows.slice(0, rowsMax);
  const columns = maxTextWidth(listed.map(({ stack }) => stack.status.name));
  return [
    [{ text: NEED_NAMES[need], tone }],
    ...listed.flatMap((row): Line[] => {
      const { status } = row.stack;
      const [reason, ...causes] = explainTriaged(row);
      const step = describeNextStep(row, nowMs);
      const details = [
        ...causes,
        step && `next: ${step}`,
        row.victims.length > 0 && describeVictims(row.victims),
      ];
      return [
        [
          "  ",
          { text: padText(status.name, columns), tone: "strong" },
          `  ${reason}${statusAgeText(status, nowMs)}`,
        ],
        ...details.flatMap((text) => (text ? [[" ".repeat(columns + 4), text]] : [])),
      ];
    }),
    ...overflowNotice(rows.length - rowsMax).map((text) => [`  ${text}`]),
  ];
}
