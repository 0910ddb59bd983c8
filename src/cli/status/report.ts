import { listIncidentNotes } from "../../core/report/messages/incidents.ts";
import type {
  ObjectStatus,
  Phase,
  StackStatus,
  StatusDocument,
} from "../../core/state/status/status-document.ts";
import { isSettled } from "../../core/state/status/status-predicates.ts";
import {
  createObjectNamer,
  describePhase,
  describeVersion,
  PHASE_NAMES,
} from "../../core/state/wording/objects.ts";
import { maxTextWidth, padText } from "../terminal/fit.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";
import { ageText, blockerAndNoteLines, type TextOptions } from "./descriptions.ts";
import { listFindings } from "./findings.ts";
import { withoutRepeats } from "./repeats.ts";
import {
  childSummaryLines,
  describeNextStep,
  findingLine,
  listErrorsAndCycles,
  listIncidents,
  summarizeStack,
  triageStatuses,
} from "./summary.ts";

/**
 * Renders each stack's status as text: a summary, errors, the objects, drift, orphans, warnings and
 * the next step.
 * @param others Stacks that are not shown, but may be the cause.
 */
export function renderStatus(
  { stacks }: StatusDocument,
  { nowMs, palette }: View,
  others: readonly StackStatus[] = [],
): string {
  const triaged = triageStatuses(stacks, others);
  const steps = new Map(triaged.map((each) => [each.stack.status, describeNextStep(each, nowMs)]));
  const sections = stacks.map((stack) => {
    const shortened = withoutRepeats(stack);
    const step = steps.get(stack);
    return [
      [...summarizeStack(stack), statusAgeText(stack, nowMs)],
      ...listUnwatchedWarning(stack),
      ...listErrorsAndCycles(stack),
      ...listIncidents(listIncidentNotes(stack, nowMs)),
      ...childSummaryLines(stack, "done"),
      ...listObjects(shortened, nowMs),
      ...listFindings(shortened, { nowMs, tense: "done" }),
      ...(step === undefined ? [] : [findingLine("next", step, "wait")]),
    ];
  });
  return paintSections(sections, palette);
}

/**
 * The suffix for a status that no agent keeps current, such as `, as of 3h ago`. `watch` is not a
 * Kubernetes watch: it records whether an agent holds the stack's Lease.
 */
export function statusAgeText({ watch }: Pick<StackStatus, "watch">, nowMs: number): string {
  if (watch === undefined || watch.state === "watched") return "";
  const age = ageText(watch.asOf, nowMs);
  return age === "" ? "" : `, as of ${age} ago`;
}

/** What to do about stacks whose Lease has no holder. */
export function adviseOnUnwatched(watches: readonly StackStatus["watch"][]): string {
  return watches.every((each) => each?.ancestorHolder !== undefined)
    ? "An agent runs the parent, so see the parent's status"
    : "Start one with lockstep run";
}

/** Warns if no agent keeps the status current, or if that is unknown. */
function listUnwatchedWarning({ watch }: Pick<StackStatus, "watch">): readonly Line[] {
  if (watch === undefined || watch.state === "watched") return [];
  const text =
    watch.state === "unwatched"
      ? `No agent holds the stack's Lease, so this status may be stale and drift is not reverted. ${adviseOnUnwatched([watch])}`
      : "Cannot read the stack's Lease, so this status may be stale. Check your access to Leases";
  return [findingLine("unwatched", text, "wait")];
}

/**
 * If more objects than this have nothing to report, they are counted instead of listed.
 */
const LISTED_SETTLED_MAX = 20;
/** Names are padded to at most this many columns. */
const NAME_COLUMNS_MAX = 60;
const PHASE_COLUMNS = Math.max(...Object.values(PHASE_NAMES).map((name) => name.length));

const TONES: Readonly<Record<Phase, Tone>> = {
  Pending: "wait",
  DelayingChanges: "wait",
  ApplyingChanges: "wait",
  Ready: "good",
  Stalled: "bad",
  Done: "good",
  Skipped: "faint",
  Pruning: "wait",
};

/** The objects of a stack in rollout order, each with its phase, versions, blockers, conditions and cause. */
function listObjects(stack: StackStatus, nowMs: number): readonly Line[] {
  if (stack.objects.length === 0) return [];
  const hidesSettledObjects = stack.objects.filter(hasNothingToReport).length > LISTED_SETTLED_MAX;
  const name = createObjectNamer(stack);
  function isListed(object: ObjectStatus): boolean {
    return !hidesSettledObjects || !hasNothingToReport(object);
  }
  const columns = maxTextWidth(stack.objects.filter(isListed).map(({ id }) => name(id)));
  const view = {
    name,
    nowMs,
    nameColumns: Math.min(columns, NAME_COLUMNS_MAX),
    isRollback: stack.rollback !== undefined,
  };
  // `notEnforcing` is set while the agent cannot compare the cluster with Git.
  const isStale = stack.notEnforcing !== undefined;
  const listRows = isStale ? listStaleObject : listObject;
  const listed = stack.objects.filter(isListed);
  const unlisted = stack.objects.filter((object) => !isListed(object));
  return [
    ["  objects", ...describeUnlisted(unlisted, isStale)],
    ...listed.flatMap((object) => listRows(object, view)),
  ];
}

/** Counts the objects that are not listed, such as `: 20 ready, 1 skipped`. */
function describeUnlisted(objects: readonly ObjectStatus[], isStale: boolean): Line {
  const skippedCount = objects.filter(({ phase }) => phase === "Skipped").length;
  const counts = [
    { count: objects.length - skippedCount, word: "ready", tone: TONES.Ready },
    { count: skippedCount, word: "skipped", tone: TONES.Skipped },
  ];
  return counts
    .filter(({ count }) => count > 0)
    .map(({ count, word, tone }, index) => {
      const prefix = `${index === 0 ? ":" : ","} ${count}`;
      return isStale ? `${prefix} unknown, last seen ${word}` : { text: `${prefix} ${word}`, tone };
    });
}

/** Whether an object is settled (ready, done or skipped) and has no condition, cause or remark to show. */
function hasNothingToReport(object: ObjectStatus): boolean {
  const { conditions, cause, disruptions } = object;
  return isSettled(object) && conditions.length === 0 && (cause ?? disruptions) === undefined;
}

interface ObjectView extends TextOptions {
  readonly nameColumns: number;
  readonly isRollback: boolean;
}

function listStaleObject(object: ObjectStatus, view: ObjectView): readonly Line[] {
  const { id, version } = object;
  const lastSeenState = [`was ${describePhase(object).toLowerCase()}`, ...version.running];
  return [
    [
      `    ${padText(view.name(id), view.nameColumns)}  `,
      { text: "Unknown".padEnd(PHASE_COLUMNS), tone: "wait" },
      `  ${lastSeenState.join(", ")}`,
    ],
  ];
}

function listObject(object: ObjectStatus, view: ObjectView): readonly Line[] {
  const { id, phase } = object;
  return [
    [
      `    ${padText(view.name(id), view.nameColumns)}  `,
      { text: describePhase(object), tone: TONES[phase] },
      `${" ".repeat(PHASE_COLUMNS - describePhase(object).length)}  `,
      describeVersion(object, view.isRollback),
    ],
    ...blockerAndNoteLines(object, view),
  ];
}
