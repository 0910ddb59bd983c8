import type { Mode } from "../../model/base/mode.ts";
import { compareUtf16, countText, truncate } from "../../model/base/text.ts";
import { STACK_ORIGIN } from "../../rollout/verdict.ts";
import { findHold, findOwnHold } from "../documents/holds.ts";
import type { ObjectStatus, StackStatus } from "../documents/status-document.ts";
import {
  isOpenDrift,
  isSettled,
  isStackOff,
  isTipRejected,
  withoutReady,
} from "../documents/status-predicates.ts";
import { explainCause, explainHeld } from "./blockers.ts";
import { explainDriftWithValues } from "./drift.ts";
import { describeApiError, describeValidationError } from "./errors.ts";
import { createObjectNamer, type ObjectNamer, PHASE_NAMES } from "./objects.ts";
import { explainOrphan } from "./outcomes.ts";
import { explainPromotion } from "./promotion.ts";
import { describeState, type StateSummary, waitsOnlyForChildren } from "./stack-state.ts";

/** With more stacks than this, the status page and `lockstep status` show an overview. */
export const DETAILED_STACKS_MAX = 8;

/**
 * The groups of an overview, the most urgent first. Each stack is in exactly one. A parent is
 * `waiting` if only its children keep it out of sync, so that their problems count once.
 */
export const STACK_GROUPS = [
  "failing",
  "progressing",
  "waiting",
  "observed",
  "on-hold",
  "paused",
  "in-sync",
] as const;
export type StackGroup = (typeof STACK_GROUPS)[number];

export const GROUP_NAMES: Readonly<Record<StackGroup, string>> = {
  failing: "failing",
  progressing: "in progress",
  waiting: "waiting for children",
  observed: "only observed",
  "on-hold": "on hold",
  paused: "suspended or off",
  "in-sync": "in sync",
};

/** A stack as an overview shows it. */
export interface StackAssessment {
  readonly group: StackGroup;
  /** The stack's state in a sentence. */
  readonly state: string;
  /** The most severe finding, in one line. Empty if `state` says all that is known. */
  readonly cause: string;
}

/** Long enough for a finding that ends with a command and a full commit id. */
const CAUSE_LENGTH_MAX = 400;

/** A status, and the configured mode if it is known. */
interface ListedStack {
  readonly status: StackStatus;
  readonly mode?: Mode;
}

/** Assigns a stack to a group of the overview, and finds the cause of its state. */
export function assessStack(listedStack: ListedStack): StackAssessment {
  const stack = listedStack.status;
  const { text: state, tone } = describeState(stack);
  if (isPaused(listedStack, tone)) return { group: "paused", state, cause: "" };
  const nameOf = createObjectNamer(stack);
  const fault = findFault(stack, nameOf);
  const groupWithoutCause = fault === undefined ? findGroupWithoutCause(stack, tone) : undefined;
  if (groupWithoutCause !== undefined) return { group: groupWithoutCause, state, cause: "" };
  // With `notEnforcing`, the agent cannot compare the cluster with Git. The statuses of the objects
  // may then be out of date, so they are not used as the cause.
  const cause = fault ?? (stack.notEnforcing === undefined ? findDelay(stack, nameOf) : "") ?? "";
  return {
    group: fault === undefined ? groupOfUnsyncedStack(stack, tone) : "failing",
    state,
    cause: truncate(cause.replaceAll(/\s+/g, " "), CAUSE_LENGTH_MAX),
  };
}

/** For a stack without faults: its group, if that is one of the groups that show no `cause`. */
function findGroupWithoutCause(
  stack: StackStatus,
  tone: StateSummary["tone"],
): StackGroup | undefined {
  if (tone === "good") return "in-sync";
  if (findOwnHold(stack) !== undefined && findHold(stack) !== undefined) return "on-hold";
  return stack.notEnforcing === undefined && waitsOnlyForChildren(stack) ? "waiting" : undefined;
}

function groupOfUnsyncedStack(stack: StackStatus, tone: StateSummary["tone"]): StackGroup {
  if (isOnlyObserved(stack)) return "observed";
  return tone === "wait" ? "progressing" : "failing";
}

/** Whether the stack differs from Git, and only in ways that Lockstep is told not to correct. */
function isOnlyObserved(stack: StackStatus): boolean {
  const { drift, healthChecks, manualRepairs, notEnforcing, objects, orphans } = stack;
  const unsettled = withoutReady(objects).filter((each) => !isSettled(each));
  const openDrift = drift.filter(isOpenDrift);
  const pendingPrunes = orphans.filter(({ action }) => action !== "keep");
  const isLeftToOtherAgent = (stack.otherAgent ?? stack.suspendedInGit) !== undefined;
  return (
    (healthChecks ?? manualRepairs ?? notEnforcing) === undefined &&
    unsettled.length + openDrift.length + pendingPrunes.length > 0 &&
    unsettled.every(({ mode, phase }) => mode === "observe" && phase !== "ApplyingChanges") &&
    openDrift.every(({ action }) => action === "observed") &&
    (pendingPrunes.length === 0 || isLeftToOtherAgent)
  );
}

function isPaused({ status, mode }: ListedStack, tone: StateSummary["tone"]): boolean {
  // Use the configured mode: a status has modes only on its objects, and a parent may have none.
  if (tone === "good") return mode === "off" || status.suspendedInGit !== undefined;
  const isSuspended = (status.suspended ?? status.suspendedInGit) !== undefined;
  return tone === "wait" && (isSuspended || isStackOff(status));
}

/** The stacks of each group, sorted by name. */
export function groupStacks<Stack extends ListedStack>(
  stacks: readonly Stack[],
): Readonly<Record<StackGroup, readonly Stack[]>> {
  const groups: Record<StackGroup, Stack[]> = {
    failing: [],
    progressing: [],
    waiting: [],
    observed: [],
    "on-hold": [],
    paused: [],
    "in-sync": [],
  };
  for (const stack of stacks.toSorted((a, b) => compareUtf16(a.status.name, b.status.name))) {
    groups[assessStack(stack).group].push(stack);
  }
  return groups;
}

/** The size of a cluster: `200 stacks, 4000 objects`. */
export function describeSize(stacks: readonly StackStatus[]): string {
  const objectCount = stacks.reduce((sum, { objects }) => sum + objects.length, 0);
  return `${countText(stacks.length, "stack")}, ${countText(objectCount, "object")}`;
}

/** Describes the most severe fault: an error, stall, deadlock or other failure. */
function findFault(stack: StackStatus, nameOf: ObjectNamer): string | undefined {
  const { refusals, problems, cycles, promotion, notEnforcing } = stack;
  // An error with an empty id affects the whole stack.
  const stackWideError = refusals.find(({ id }) => id === "");
  if (stackWideError !== undefined) return describeApiError(stackWideError);
  const [problem] = problems;
  if (problem !== undefined && isTipRejected(stack)) return describeValidationError(problem);
  const [apiError] = refusals;
  if (apiError !== undefined) return describeApiError(apiError);
  const objectFault = notEnforcing === undefined ? findObjectFault(stack, nameOf) : undefined;
  if (objectFault !== undefined) return objectFault;
  const validationError = problem ?? stack.children?.rejected[0];
  if (validationError !== undefined) return describeValidationError(validationError);
  const [cycle] = cycles;
  if (cycle !== undefined) return [...cycle, ...cycle.slice(0, 1)].map(nameOf).join(" waits for ");
  return promotion?.state === "failed" ? explainPromotion(promotion) : undefined;
}

function findObjectFault({ objects }: StackStatus, nameOf: ObjectNamer): string | undefined {
  const unready = withoutReady(objects);
  const stalled = unready.filter(({ phase }) => phase === "Stalled");
  const stalledObject = stalled.find(({ cause }) => cause !== undefined) ?? stalled[0];
  if (stalledObject !== undefined) return describeObject(stalledObject, nameOf);
  for (const { id, blockers, conditions } of unready) {
    const invalidDependency = blockers.find(
      ({ origin, reason }) =>
        origin === STACK_ORIGIN && (reason === "Cycle" || reason === "TargetNotFound"),
    );
    if (invalidDependency !== undefined) {
      return `${nameOf(id)} ${explainHeld(invalidDependency, nameOf)}`;
    }
    const requiredAction = conditions.find(
      ({ type }) => type === "ActionRequired" || type === "Deadlock",
    );
    if (requiredAction !== undefined) return `${nameOf(id)}: ${requiredAction.message}`;
  }
  return undefined;
}

/**
 * Describes what keeps a stack without faults out of sync. It picks the unsettled object in the
 * lowest tier, because higher tiers may be waiting for it.
 */
function findDelay(stack: StackStatus, nameOf: ObjectNamer): string | undefined {
  const [object] = withoutReady(stack.objects)
    .filter((each) => !isSettled(each))
    .toSorted((a, b) => a.tier - b.tier);
  if (object !== undefined) return describeObject(object, nameOf);
  const drift = stack.drift.find(isOpenDrift);
  if (drift !== undefined) return `${nameOf(drift.id)}: ${explainDriftWithValues(drift)}`;
  const orphan = stack.orphans.find(({ action }) => action !== "keep") ?? stack.orphans[0];
  return orphan && `${nameOf(orphan.id)}: ${explainOrphan(orphan, stack)}`;
}

function describeObject(object: ObjectStatus, nameOf: ObjectNamer): string {
  const { id, phase, cause, blockers, conditions } = object;
  if (cause !== undefined) return `${nameOf(id)}: ${explainCause(cause)}`;
  const [blocker] = blockers;
  if (blocker !== undefined) return `${nameOf(id)} ${explainHeld(blocker, nameOf)}`;
  if (phase === "Pending" && object.mode === "observe") {
    return `${nameOf(id)}: differs from Git, and is only observed`;
  }
  // A `Hook` condition only names the hook's phase. The next one says what the hook waits for.
  const [first, second] = conditions.filter(({ message }) => message !== "");
  const detail = ((first?.type === "Hook" ? second : undefined) ?? first)?.message;
  return `${nameOf(id)}: ${PHASE_NAMES[phase].toLowerCase()}${detail === undefined ? "" : `; ${detail}`}`;
}
