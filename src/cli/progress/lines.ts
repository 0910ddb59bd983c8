import type { PassStep } from "../../agent/apply/executor.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { explainSkip } from "../../core/plan/model/skip.ts";
import {
  approveCommand,
  explainRollback,
  findOpenApproval,
  listIncidentNotes,
  noteText,
} from "../../core/report/messages/incidents.ts";
import { findNewRequiredActions } from "../../core/report/status/required-actions.ts";
import { nameChange } from "../../core/state/status/named-commit.ts";
import type {
  DriftStatus,
  ObjectStatus,
  OrphanStatus,
  Phase,
  StackStatus,
} from "../../core/state/status/status-document.ts";
import {
  findChangedObjects,
  isSettled,
  isStackOff,
} from "../../core/state/status/status-predicates.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { explainCheck } from "../../core/state/wording/checks.ts";
import {
  createObjectNamer,
  describePhase,
  describeVersion,
  groupByTier,
} from "../../core/state/wording/objects.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import type { LogLevel } from "../../ports/log-port.ts";
import {
  describeBlocker,
  describeDrift,
  driftKey,
  findNew,
  groupOrphans,
  type OrphanGroup,
  type TextOptions,
} from "../status/descriptions.ts";
import {
  findDeniedObjects,
  listErrorsAndCycles,
  summarizeStack,
  withoutRepeatedErrors,
} from "../status/summary.ts";
import { paintLine } from "../terminal/line.ts";
import { PLAIN } from "../terminal/palette.ts";

interface ProgressLine {
  /** Shown only if the line goes to a log. */
  readonly level: LogLevel;
  readonly text: string;
}

function at(level: LogLevel, texts: readonly string[]): readonly ProgressLine[] {
  return texts.map((text) => ({ level, text }));
}

/**
 * Describes the changes between two statuses as lines for a pipe. Each line begins with the stack's
 * name.
 *
 * @param previous `undefined` at the start, when objects that are already ready are left out.
 */
export function progressLines(
  previous: StackStatus | undefined,
  next: StackStatus,
  times: ProgressTimes,
  steps: readonly PassStep[] = [],
): readonly ProgressLine[] {
  if (previous === next) return [];
  const { nowMs } = times;
  const transition = {
    previous,
    next: withoutRepeatedErrors(next),
    nowMs,
    name: createObjectNamer(next),
    appliedIds: new Set(steps.filter(appliesChange).map(({ id }) => id)),
  };
  // `notEnforcing` is set during an outage, when the agent cannot compare the cluster with Git.
  if (next.notEnforcing !== undefined) return at("error", outageLines(transition));
  return [
    ...at("info", [...commitLines(transition), ...chartLines(transition)]),
    ...at("error", errorLines(transition)),
    // Drift is printed before the changes that it causes.
    ...driftLines(transition, times),
    ...tierLines(transition, findDeniedObjects(next)),
    ...checkLines(transition),
    ...at("info", [
      ...orphanLines(transition),
      ...describeNewIncidents(transition.previous, transition.next),
    ]),
  ]
    .map(({ level, text }) => ({ level, text: paintLine([`${next.name}: ${text}`], PLAIN) }))
    .concat(at("info", [...inSyncLines(transition), ...waitLines(transition)]));
}

function driftLines(
  { previous, next, name, nowMs }: StatusTransition,
  times: ProgressTimes,
): readonly ProgressLine[] {
  return findNewDrift(previous, next, times).map((each) => ({
    level: each.action === "ignored" ? "info" : "warn",
    text: `drift: ${describeDrift(each, { name, nowMs, tense: "done" })}`,
  }));
}

/** The times that progress is relative to, in epoch milliseconds. */
export interface ProgressTimes {
  readonly nowMs: number;
  /** When this display started, or last saw the stack removed or led by another agent. */
  readonly startedAtMs: number;
}

/**
 * Describes the drift that is new since the previous status. At the start, reverts by an earlier
 * run or another agent are left out.
 */
export function describeNewDrift(
  previous: StackStatus | undefined,
  next: StackStatus,
  times: ProgressTimes,
): readonly string[] {
  const name = createObjectNamer(next);
  return findNewDrift(previous, next, times).map((each) =>
    describeDrift(each, { name, nowMs: times.nowMs, tense: "done" }),
  );
}

export function findNewDrift(
  previous: StackStatus | undefined,
  next: StackStatus,
  { startedAtMs }: ProgressTimes,
): readonly DriftStatus[] {
  return findNew(next.drift, previous?.drift, driftKey).filter(
    (each) => previous !== undefined || !wasResolvedBeforeStart(each, startedAtMs),
  );
}

/** Whether the drift is reverted or ignored, and its `seenAt` is missing or before the start. */
function wasResolvedBeforeStart(
  { action, seenAt = "" }: DriftStatus,
  startedAtMs: number,
): boolean {
  const isResolved = action === "reverted" || action === "ignored";
  return isResolved && !(Date.parse(seenAt) >= startedAtMs);
}

interface StatusTransition extends TextOptions {
  readonly previous: StackStatus | undefined;
  readonly next: StackStatus;
  /**
   * The objects that this pass created or changed. `appliedRevision` would miss some of them, because a
   * new chart version or Helm value changes an object without a new commit.
   */
  readonly appliedIds: ReadonlySet<string>;
}

function appliesChange({ kind, why }: PassStep): boolean {
  return kind === "written" && (why === "create" || why === "change");
}

/**
 * The lines during an outage. The objects in the status are stale, so only new errors and the
 * summary are printed.
 */
function outageLines(transition: StatusTransition): readonly string[] {
  const { previous, next } = transition;
  const errors = errorLines(transition).map((text) => paintLine([`${next.name}: ${text}`], PLAIN));
  const isNew = previous?.notEnforcing === undefined;
  return isNew ? [...errors, paintLine(summarizeStack(next), PLAIN)] : errors;
}

function commitLines({ previous, next }: StatusTransition): readonly string[] {
  const previousRevision = previous?.revision ?? "";
  if (next.revision === "" || next.revision === previousRevision || isStackOff(next)) return [];
  if (next.rollback !== undefined) return [explainRollback(next.rollback, false)];
  // A process starts at the stored revision while it renders the tip.
  if (previousRevision === "" && next.reconciling && next.tip !== next.revision) return [];
  const [before, name] = [previous ? nameChange(previous) : "", nameChange(next)];
  if (before === name) return [];
  const previousSuffix = before === "" ? "" : ` (previously ${before})`;
  return [`syncing commit ${name}${previousSuffix}`];
}

function chartLines({ previous, next: { chart } }: StatusTransition): readonly string[] {
  // The version of a chart from Git ends with `@<commit>`. Shorten that commit.
  const [previousVersion, version] = [previous?.chart, chart].map((each) =>
    each?.version.replace(/(?<=@)[0-9a-f]{40}$/, shortCommit),
  );
  if (!previousVersion || !version || previousVersion === version) return [];
  return [`syncing chart ${chart?.name} ${version} (previously ${previousVersion})`];
}

function errorLines({ previous, next }: StatusTransition): readonly string[] {
  const [lines = [], printed] = [next, previous].map(
    (each) => each && listErrorsAndCycles(each).map(plainText),
  );
  return findNew(lines, printed, String);
}

/** Incident notes describe rollbacks, deployment windows, hot-fixes and the like. */
export function describeNewIncidents(
  previous: StackStatus | undefined,
  next: StackStatus,
): readonly string[] {
  const notes = findNew(listIncidentNotes(next), previous && listIncidentNotes(previous), noteText);
  return notes.map((note) => `${note.label}: ${noteText(note)}`);
}

function plainText(line: Parameters<typeof paintLine>[0]): string {
  return paintLine(line, PLAIN).trimStart();
}

function tierLines(
  transition: StatusTransition,
  deniedIds: ReadonlySet<string>,
): readonly ProgressLine[] {
  const { previous, next } = transition;
  // The new statuses (`changed`) and the old ones (`replaced`) of the objects that changed.
  const { changed, replaced } = findChangedObjects(previous, next);
  const previousById = new Map(replaced.map((each) => [each.id, each] as const));
  return groupByTier(changed).flatMap(([, changedInTier]) =>
    mergeSimilar(
      changedInTier
        .filter(({ id }) => !deniedIds.has(id))
        .flatMap((object) => objectChanges(object, previousById.get(object.id), transition)),
      next,
    ),
  );
}

/** A line about one object. */
interface ObjectChange {
  readonly level?: LogLevel;
  readonly name: string;
  readonly text: string;
  /**
   * The text for a line that covers several objects. Stalls and skips have none, so each is listed.
   */
  readonly plural?: string | undefined;
}

/** Up to this size, a stack gets a line for every change of every object. */
const SMALL_STACK_MAX = 20;

/** In a larger stack, more than this many objects with the same change share one line. */
const SIMILAR_MAX = 3;

function mergeSimilar(
  changes: readonly ObjectChange[],
  { objects }: StackStatus,
): readonly ProgressLine[] {
  const isSmall = objects.length <= SMALL_STACK_MAX;
  const groups = Map.groupBy(changes, (each) => (isSmall ? each : (each.plural ?? each)));
  return [...groups.values()].flatMap((similar) => {
    const [first] = similar;
    const count = new Set(similar.map(({ name }) => name)).size;
    if (first?.plural === undefined || similar.length <= SIMILAR_MAX || count === 1) {
      return similar.map(({ level = "info", name, text }) => ({ level, text: `${name} ${text}` }));
    }
    return at(first.level ?? "info", [`${first.name} and ${count - 1} more ${first.plural}`]);
  });
}

function objectChanges(
  object: ObjectStatus,
  before: ObjectStatus | undefined,
  transition: StatusTransition,
): readonly ObjectChange[] {
  const name = transition.name(object.id);
  const blockers = findNew(object.blockers, before?.blockers, blockerKey);
  const isApplied = transition.appliedIds.has(object.id) || wasApplied(object, before, transition);
  const hasPhaseChanged = object.phase !== before?.phase && !isPhaseHidden(object, transition);
  const appliedText = `applied${takeOverText(object)}`;
  return [
    ...(isApplied ? [{ name, text: `is ${appliedText}`, plural: `are ${appliedText}` }] : []),
    ...blockers.map((each) => ({
      name,
      text: describeBlocker(each, transition),
      plural: `are held (${each.reason})`,
    })),
    ...(hasPhaseChanged ? phaseChanges(object, { name, isApplied }) : []),
    ...findNewRequiredActions(object, before).map(({ type, message }) => ({
      name,
      level: "warn" as const,
      text: `has the condition ${type}: ${message}`,
    })),
  ];
}

/**
 * Whether the object was applied since the previous status. Without a previous status, only the
 * writes of this pass count.
 */
function wasApplied(
  { action, appliedRevision }: ObjectStatus,
  before: ObjectStatus | undefined,
  { previous, next }: StatusTransition,
): boolean {
  // An object that was deleted to be recreated has no applied revision until it exists again.
  if (appliedRevision === "") return false;
  // In a suspended stack, the action `apply` is only planned, and has not happened.
  if (previous === undefined && next.suspended !== undefined) return false;
  return previous === undefined
    ? action === "apply" && appliedRevision === next.revision
    : appliedRevision !== (before?.appliedRevision ?? "");
}

/**
 * Whether to omit a phase change. At the start, ready objects are omitted. A planned step that did
 * not run, for example because of a newer commit, is printed when it runs.
 */
function isPhaseHidden(object: ObjectStatus, { previous, next }: StatusTransition): boolean {
  if (previous === undefined && isSettled(object)) return true;
  const { action, appliedRevision, phase } = object;
  const isWrite = action === "apply" || action === "recreate";
  return isWrite && phase === "ApplyingChanges" && appliedRevision !== next.revision;
}

/**
 * A key for a blocker. It omits the running version, which changes with every pod, so that only a
 * new reason prints a new line.
 */
function blockerKey({ to, gate, reason }: ObjectStatus["blockers"][number]): string {
  return JSON.stringify([to, gate, reason]);
}

function takeOverText({ takesOver = [] }: ObjectStatus): string {
  return takesOver.length === 0 ? "" : `, taken over from ${takesOver.join(", ")}`;
}

/**
 * The word for each phase. `undefined` where the blockers or the "applied" line already describe
 * it.
 */
const PHASE_WORDS: Readonly<Record<Phase, string | undefined>> = {
  Pending: undefined,
  DelayingChanges: undefined,
  ApplyingChanges: "rolling out",
  Ready: "ready",
  Stalled: "stalled",
  Done: "done",
  Skipped: "skipped",
  Pruning: "being pruned",
};

function phaseChanges(
  object: ObjectStatus,
  view: { readonly name: string; readonly isApplied: boolean },
): readonly ObjectChange[] {
  const phaseWord =
    object.notRun === true ? describePhase(object).toLowerCase() : PHASE_WORDS[object.phase];
  if (phaseWord === undefined || (view.isApplied && object.phase === "ApplyingChanges")) return [];
  const version = object.phase === "Ready" ? describeVersion(object) : "";
  const cause = phaseReasonOf(object);
  const versionSuffix = version === "" ? "" : ` (${version})`;
  const text = `is ${phaseWord}${versionSuffix}${cause === undefined ? "" : `, ${cause}`}`;
  const level = object.phase === "Stalled" ? "warn" : "info";
  return [
    { level, name: view.name, text, plural: cause === undefined ? `are ${phaseWord}` : undefined },
  ];
}

/** The cause of a stall, or who skipped the object and until when. */
function phaseReasonOf(object: ObjectStatus): string | undefined {
  if (object.skip !== undefined) return explainSkip(object.skip);
  return object.cause === undefined ? undefined : explainCause(object.cause);
}

/** A line for each check whose state has changed. Its value changes at every run. */
function checkLines({ previous, next, name }: StatusTransition): readonly ProgressLine[] {
  const results = (next.checks ?? []).filter(({ state }) => state !== "waiting");
  return findNew(results, previous?.checks, (each) => `${each.name} ${each.state}`).map((each) => ({
    level: each.state === "failed" ? "warn" : "info",
    text: `metric check: ${explainCheck(each, name)}`,
  }));
}

function orphanLines({ previous, next, name }: StatusTransition): readonly string[] {
  const changes = findNew(next.orphans, previous?.orphans, orphanKey);
  const [firstGone, ...moreGone] = listDeleted(previous, next);
  const groups: readonly OrphanGroup[] = [
    ...(firstGone === undefined ? [] : [["deleted", [firstGone, ...moreGone]] as const]),
    ...groupOrphans({ ...next, orphans: changes }),
  ];
  return groups.map(([text, [first, ...more]]) => {
    const othersSuffix = more.length === 0 ? "" : ` and ${more.length} more`;
    return `prune: ${name(first)}${othersSuffix}: ${text}`;
  });
}

/** The orphans that were being deleted, and are gone. At another commit, they may be back in Git instead. */
function listDeleted(previous: StackStatus | undefined, next: StackStatus): readonly string[] {
  if (previous?.revision !== next.revision || previous.suspended !== undefined) return [];
  const remaining = new Set(next.orphans.map(({ id }) => id));
  return previous.orphans.flatMap(({ action, hook, id }) =>
    action === "prune" && hook !== true && !remaining.has(id) ? id : [],
  );
}

/**
 * A key for an orphan. It omits the reason, which may change often, so that only a new action
 * prints a new line.
 */
export function orphanKey({ id, action }: OrphanStatus): string {
  return JSON.stringify([id, action]);
}

/**
 * The stack's summary, if it has started to wait for something new: for a rollback, window or
 * hot-fix to end, for `lockstep sync`, or for its first unmet health check.
 */
function waitLines({ previous, next }: StatusTransition): readonly string[] {
  const [previousKey, nextKey] = [previous, next].map((each) => each && waitKey(each));
  const advice = findOpenApproval(next) ? `; run: ${approveCommand(next)}` : "";
  return nextKey === undefined || nextKey === previousKey
    ? []
    : [paintLine(summarizeStack(next), PLAIN) + advice];
}

/**
 * A key for what the stack waits for, so that each wait is printed once. `undefined` if it is not
 * waiting.
 */
function waitKey(status: StackStatus): string | undefined {
  if (status.approval !== undefined) return `approval ${status.approval.content}`;
  if (status.suspended?.manual === true) return `sync ${status.revision}`;
  const hold = assess(status).hold;
  return hold === undefined ? status.healthChecks?.[0]?.target : `${hold} ${status.tip}`;
}

function inSyncLines({ previous, next }: StatusTransition): readonly string[] {
  return isNewlyInSync(previous, next) ? [paintLine(summarizeStack(next), PLAIN)] : [];
}

/** A commit that does not change the stack is no news. */
export function isNewlyInSync(previous: StackStatus | undefined, next: StackStatus): boolean {
  return next.inSync && (previous?.inSync !== true || nameChange(previous) !== nameChange(next));
}
