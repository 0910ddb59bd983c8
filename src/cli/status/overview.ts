import { countText, listText } from "../../core/model/base/text.ts";
import type {
  StackStatus,
  StatusDocument,
  WatchStatus,
} from "../../core/report/documents/status-document.ts";
import { CONFIG_REJECTED } from "../../core/report/messages/errors.ts";
import { explainClosedWindow } from "../../core/report/messages/incidents.ts";
import {
  DETAILED_STACKS_MAX,
  describeSize,
  describeStack,
  GROUP_NAMES,
  groupStacks,
} from "../../core/report/messages/overview.ts";
import { assess, isHeld } from "../../core/report/verdict/assessment.ts";
import { STACK_GROUPS, type StackGroup } from "../../core/report/verdict/effects.ts";
import { maxTextWidth, padText } from "../terminal/fit.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";
import { overflowNotice } from "./findings.ts";
import { adviseOnUnwatched, renderStatus, statusAgeText } from "./report.ts";
import { findingLine } from "./summary.ts";

type Group = StackGroup | "held";

const GROUP_ORDER = STACK_GROUPS.flatMap((group): Group[] =>
  group === "progressing" ? ["held", group] : [group],
);

/** Each group's colour, and the maximum number of its stacks to list. */
const GROUPS: Readonly<Record<Group, { readonly tone: Tone; readonly rowsMax: number }>> = {
  failing: { tone: "bad", rowsMax: 50 },
  approval: { tone: "wait", rowsMax: 50 },
  held: { tone: "wait", rowsMax: 10 },
  progressing: { tone: "wait", rowsMax: 10 },
  waiting: { tone: "wait", rowsMax: 10 },
  "waiting-for-parent": { tone: "wait", rowsMax: 10 },
  observed: { tone: "wait", rowsMax: 50 },
  "on-hold": { tone: "wait", rowsMax: 10 },
  paused: { tone: "wait", rowsMax: 10 },
  "in-sync": { tone: "good", rowsMax: 0 },
};

/** The most stacks that a warning names. */
const NAMES_MAX = 5;

/**
 * Renders the stacks in full or, if there are more than `DETAILED_STACKS_MAX`, as totals and
 * truncated lists of those that are not in sync.
 *
 * @param selected The stack that the user named. It is always rendered in full.
 */
export function renderStatusOrOverview(
  document: StatusDocument,
  view: View,
  selected?: string,
): string {
  const { stacks } = document;
  if (stacks.length <= DETAILED_STACKS_MAX) return renderStatus(document, view);
  const selectedStack = stacks.find(({ name }) => name === selected);
  if (selectedStack === undefined) return renderOverview(stacks, view);
  const descendants = stacks.filter((each) => each !== selectedStack);
  return `${renderStatus({ stacks: [selectedStack] }, view)}\n${renderOverview(descendants, view)}`;
}

function renderOverview(stacks: readonly StackStatus[], view: View): string {
  const { progressing, ...others } = groupStacks(stacks.map((status) => ({ status })));
  const held = new Set(progressing.filter(({ status }) => isHeld(status, assess(status))));
  const stacksByGroup = {
    ...others,
    held: [...held],
    progressing: progressing.filter((each) => !held.has(each)),
  };
  const groups = GROUP_ORDER.filter((group) => stacksByGroup[group].length > 0);
  const totals: Line = groups.flatMap((group, index) => [
    index === 0 ? ": " : ", ",
    { text: `${stacksByGroup[group].length} ${GROUP_NAMES[group]}`, tone: GROUPS[group].tone },
  ]);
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
    ...groups
      .filter((group) => GROUPS[group].rowsMax > 0)
      .map((group) =>
        listGroup(
          group,
          stacksByGroup[group].map(({ status }) => status),
          view.nowMs,
        ),
      ),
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

function listGroup(group: Group, stacks: readonly StackStatus[], nowMs: number): readonly Line[] {
  const { tone, rowsMax } = GROUPS[group];
  const listed = stacks.slice(0, rowsMax);
  const columns = maxTextWidth(listed.map(({ name }) => name));
  return [
    [{ text: GROUP_NAMES[group], tone }],
    ...listed.map(
      (stack): Line => [
        "  ",
        { text: padText(stack.name, columns), tone: "strong" },
        `  ${explainStack(stack)}${statusAgeText(stack, nowMs)}`,
      ],
    ),
    ...overflowNotice(stacks.length - rowsMax).map((text) => [`  ${text}`]),
  ];
}

function explainStack(stack: StackStatus): string {
  const { state, cause } = describeStack({ status: stack });
  if (cause === "") return state;
  return stack.notEnforcing === undefined ? cause : `not syncing: ${cause}`;
}
