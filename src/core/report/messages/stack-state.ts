import { countText, shortCommit } from "../../model/base/text.ts";
import { explainUpgradeHold } from "../../rollout/reasons.ts";
import { countOnHold, findHold, findOwnHold, waitsForOtherWindow } from "../documents/holds.ts";
import type { ObjectStatus, StackStatus } from "../documents/status-document.ts";
import {
  hasUpgradeHold,
  isDeadlocked,
  isOpenDrift,
  isSettled,
  isStackOff,
  isTipRejected,
  withoutReady,
} from "../documents/status-predicates.ts";
import { explainFailedRequests } from "./errors.ts";
import {
  explainRollback,
  explainWindow,
  hotfixCountText,
  onHoldCountsSuffix,
} from "./incidents.ts";
import { createObjectNamer } from "./objects.ts";

export interface StateSummary {
  readonly text: string;
  readonly tone: "good" | "bad" | "wait";
}

/** Summarizes a stack in one sentence, without its name. The most severe state wins. */
export function describeState(stack: StackStatus): StateSummary {
  const severeState = findSevereState(stack);
  const { hotfixes = [], rollback, suspended, window } = stack;
  const { text, tone } = severeState ?? withMode(summarizeProgress(stack), stack);
  // Unlike `summarizeProgress`, the severe states do not mention a rollback, so add it here.
  const rollbackText =
    severeState && rollback && explainRollback(rollback, isRollbackFinished(stack));
  const parts = [
    ...(isRollbackInOutage(stack) ? [rollbackText, text] : [text, rollbackText]),
    window && explainWindow(window, stack),
    hotfixes.length === 0 ? undefined : `${hotfixCountText(hotfixes.length)} live`,
    suspended?.manual === true ? suspended.reason : undefined,
  ];
  return { text: parts.filter((part) => part !== undefined).join("; "), tone };
}

function findSevereState(stack: StackStatus): StateSummary | undefined {
  return (
    findOutage(stack) ??
    findSuspension(stack) ??
    findRejectedTip(stack) ??
    findGitSuspension(stack) ??
    findStall(stack) ??
    findErrors(stack) ??
    findUnmetHealthCheck(stack) ??
    findManualRepair(stack) ??
    findUpgradeHold(stack)
  );
}

function findUpgradeHold(stack: StackStatus): StateSummary | undefined {
  const { heldAfterUpgrade, objects, revision, tip } = stack;
  const count = withoutReady(objects).filter(hasUpgradeHold).length;
  if (heldAfterUpgrade !== true && count === 0) return undefined;
  const action = heldAfterUpgrade
    ? `move it to ${shortCommit(tip)}`
    : `apply ${countText(count, "object")} differently`;
  return {
    text: `on hold at ${shortCommit(revision)}: ${explainUpgradeHold(action)}`,
    tone: "wait",
  };
}

/**
 * Whether the stack still enforces a rollback despite a stack-wide error. The rollback is then
 * mentioned before the failed requests.
 */
function isRollbackInOutage({ notEnforcing, refusals, revision, rollback }: StackStatus): boolean {
  // An error with an empty id affects the whole stack.
  const hasStackError = refusals.some(({ id }) => id === "");
  return hasStackError && notEnforcing === undefined && revision === rollback?.to;
}

function isRollbackFinished({ children, healthChecks, objects }: StackStatus): boolean {
  return (
    withoutReady(objects).every(isSettled) &&
    healthChecks === undefined &&
    children?.rolledOut === children?.total
  );
}

export function explainManualRepair(name: string): string {
  return `${name} was changed by hand during the rollout; commit the fix, or roll back`;
}

function findManualRepair(stack: StackStatus): StateSummary | undefined {
  const [first] = stack.manualRepairs ?? [];
  if (first === undefined || !withoutReady(stack.objects).every(isSettled)) return undefined;
  return {
    text: `${shortCommit(stack.revision)} has not succeeded: ${explainManualRepair(createObjectNamer(stack)(first))}`,
    tone: findHold(stack) === undefined ? "bad" : "wait",
  };
}

function findUnmetHealthCheck({
  healthChecks = [],
  revision,
}: StackStatus): StateSummary | undefined {
  const first = healthChecks.find(({ isProgressing }) => !isProgressing) ?? healthChecks[0];
  if (first === undefined) return undefined;
  return {
    text: `${shortCommit(revision)} waits for the health check of ${first.target}: ${first.message}`,
    tone: first.isProgressing ? "wait" : "bad",
  };
}

/**
 * Describes an outage: a stack-wide error, or `notEnforcing`. A suspension is mentioned too,
 * because it will still apply when the outage ends.
 */
function findOutage(stack: StackStatus): StateSummary | undefined {
  const { notEnforcing, refusals, revision } = stack;
  const failureText = explainFailedRequests(refusals);
  if (notEnforcing === undefined && failureText === "") return undefined;
  const shouldNameRevision =
    notEnforcing === undefined && revision !== "" && !isRollbackInOutage(stack);
  const revisionText = shouldNameRevision ? `the active revision is ${shortCommit(revision)}` : "";
  const parts = [
    notEnforcing === undefined ? "" : explainNotEnforcing(notEnforcing),
    failureText || (findRejectedTip(stack)?.text ?? ""),
    findSuspension(stack)?.text ?? revisionText,
  ];
  return { text: parts.filter((part) => part !== "").join("; "), tone: "bad" };
}

export function explainNotEnforcing({
  lastSeenAt,
}: NonNullable<StackStatus["notEnforcing"]>): string {
  return `not enforcing; last seen at ${lastSeenAt || "an unknown time"}`;
}

function findSuspension({ suspended, revision }: StackStatus): StateSummary | undefined {
  // A `manual` suspension only means that the stack waits for `lockstep sync` (`apply.manual`).
  if (suspended === undefined || suspended.manual === true) return undefined;
  const { reason, until } = suspended;
  const why = reason === "" ? "" : `: ${reason}`;
  const end = until === "" ? "until resumed" : `until ${until}`;
  return {
    text: `suspended ${end} at revision ${shortCommit(revision)}, no changes are applied${why}`,
    tone: "wait",
  };
}

function findGitSuspension(stack: StackStatus): StateSummary | undefined {
  const { inSync, revision, suspendedInGit } = stack;
  if (suspendedInGit === undefined) return undefined;
  const text = `${inSync ? "in" : "out of"} sync at ${shortCommit(revision)}; suspended in Git: ${suspendedInGit}`;
  return { text, tone: inSync ? "good" : "wait" };
}

function findRejectedTip(stack: StackStatus): StateSummary | undefined {
  const { problems, revision, tip } = stack;
  if (!isTipRejected(stack)) return undefined;
  const count = countText(problems.length, "validation error");
  // Without a newest commit (`tip`), the errors are in the arguments or the configuration.
  if (tip === "") return { text: `not synced: ${count}`, tone: "bad" };
  const revisionText =
    revision === ""
      ? "no active revision yet"
      : `the active revision is still ${shortCommit(revision)}`;
  return {
    text: `${shortCommit(tip)} is not applied, it has ${count}; ${revisionText}`,
    tone: "bad",
  };
}

function findStall(stack: StackStatus): StateSummary | undefined {
  const [first, ...more] = withoutReady(stack.objects).filter(({ phase }) => phase === "Stalled");
  if (first === undefined) return undefined;
  const name = createObjectNamer(stack)(first.id);
  const subject =
    more.length === 0 ? `${name} is making` : `${name} and ${more.length} more are making`;
  return { text: `stalled at ${shortCommit(stack.revision)}, ${subject} no progress`, tone: "bad" };
}

function findErrors(stack: StackStatus): StateSummary | undefined {
  const { children, refusals, problems, revision } = stack;
  const rejectedCount = children?.rejected.length ?? 0;
  const parts = [
    ...(refusals.length === 0 ? [] : [countText(refusals.length, "error")]),
    ...(problems.length === 0 ? [] : [countText(problems.length, "validation error")]),
    ...(rejectedCount === 0 ? [] : [countText(rejectedCount, "rejected declaration")]),
  ];
  if (parts.length === 0) return undefined;
  return { text: `${shortCommit(revision)} is active with ${parts.join(" and ")}`, tone: "bad" };
}

/**
 * Appends a stack-wide mode, which the output omits for each object. If Flux or Argo CD may still
 * manage the stack, it says that instead.
 */
function withMode(state: StateSummary, { objects, otherAgent }: StackStatus): StateSummary {
  if (otherAgent !== undefined) {
    return { ...state, text: `${state.text}; only observed: ${otherAgent.message}` };
  }
  const mode = objects.find(({ modeFrom }) => modeFrom === "stack")?.mode;
  if (mode === "observe") {
    return { ...state, text: `${state.text}; mode: observe, no changes are applied` };
  }
  if (mode === "create-only") {
    return { ...state, text: `${state.text}; mode: create-only, existing objects are not updated` };
  }
  return state;
}

function summarizeProgress(stack: StackStatus): StateSummary {
  const { objects, inSync, revision } = stack;
  if (revision === "") return { text: "no active revision yet", tone: "wait" };
  const commit = shortCommit(revision);
  const skippedNote = skippedText(objects);
  if (isStackOff(stack)) {
    return {
      text: "off (mode: off in the configuration), not checked or synced",
      tone: "wait",
    };
  }
  if (inSync) {
    return {
      text: `in sync at ${commit} (${countText(objects.length, "object")}${skippedNote})`,
      tone: "good",
    };
  }
  const unsettledObjects = objects.filter((each) => !isSettled(each));
  if (unsettledObjects.length > 0 && unsettledObjects.every(isOnlyObserved)) {
    const count = countText(unsettledObjects.length, "object");
    return { text: `out of sync at ${commit}, ${count} only observed${skippedNote}`, tone: "bad" };
  }
  if (unsettledObjects.length > 0) {
    const heldCount = objects.filter(({ blockers }) => blockers.length > 0).length;
    const heldText = heldCount === 0 ? "" : `, ${heldCount} held`;
    const readyCount = objects.filter((each) => isSettled(each) && each.phase !== "Skipped").length;
    const counts = `${readyCount} of ${countText(objects.length, "object")} ready${heldText}${skippedNote}`;
    return { text: `${describeUnfinished(stack)}, ${counts}`, tone: "wait" };
  }
  return findOnHold(stack) ?? findUnsyncedChildren(stack) ?? summarizeSettledObjects(stack);
}

function describeUnfinished(stack: StackStatus): string {
  const commit = shortCommit(stack.revision);
  if (stack.rollback !== undefined) return explainRollback(stack.rollback, false);
  if (withoutReady(stack.objects).some(isDeadlocked)) return `${commit} is blocked`;
  if (waitsForOtherWindow(stack)) return `${commit} waits for the window of a dependency`;
  const areUnsettledOnlyObserved = withoutReady(stack.objects).every(
    (each) => isSettled(each) || (each.mode === "observe" && each.phase !== "ApplyingChanges"),
  );
  const isIdle = areUnsettledOnlyObserved || stack.suspended?.manual === true;
  return `${commit} ${isIdle ? "is not rolled out" : "is rolling out"}`;
}

/**
 * Describes a stack that is out of sync only because of its own rollback, deployment window or
 * hot-fix.
 */
function findOnHold(stack: StackStatus): StateSummary | undefined {
  if (findOwnHold(stack) === undefined || findHold(stack) === undefined) return undefined;
  const { children, revision, rollback } = stack;
  if (rollback !== undefined) return { text: explainRollback(rollback, true), tone: "wait" };
  const childHolds = children === undefined ? "" : onHoldCountsSuffix(children);
  const suffix = childHolds === "" ? "" : `; children: ${childHolds.slice(", ".length)}`;
  // Only a change that waits for a window is shown as "on hold". A hot-fix is "out of sync".
  const state = stack.window === undefined ? "out of sync" : "on hold";
  return { text: `${state} at ${shortCommit(revision)}${suffix}`, tone: "wait" };
}

function findUnsyncedChildren(stack: StackStatus): StateSummary | undefined {
  const { children, revision, rollback } = stack;
  if (children === undefined || !waitsOnlyForChildren(stack)) return undefined;
  const { inSync, progressing, total } = children;
  const onHoldCount = countOnHold(children);
  const state = findHold(stack) === "window" ? "on hold" : "out of sync";
  const text =
    rollback === undefined
      ? `${state} at ${shortCommit(revision)}, ${inSync} of ${total} children in sync${onHoldCountsSuffix(children)}`
      : `${explainRollback(rollback, false)}, ${inSync + onHoldCount} of ${total} children done`;
  return { text, tone: inSync + progressing + onHoldCount === total ? "wait" : "bad" };
}

/**
 * Describes a stack that is out of sync although none of its objects has work left (`isSettled`).
 */
function summarizeSettledObjects(stack: StackStatus): StateSummary {
  const { objects, drift, reconciling, revision, rollback } = stack;
  const openDriftCount = drift.filter(isOpenDrift).length;
  const why =
    openDriftCount === 0 ? "" : ` with ${countText(openDriftCount, "unresolved difference")}`;
  const tone = reconciling === true && openDriftCount === 0 ? "wait" : "bad";
  if (rollback !== undefined) {
    // Without open drift, the stack is out of sync because the rollback's prunes are pending.
    const isFinished = openDriftCount > 0;
    return { text: explainRollback(rollback, isFinished) + why, tone: isFinished ? "bad" : "wait" };
  }
  return { text: `out of sync at ${shortCommit(revision)}${why}${skippedText(objects)}`, tone };
}

/** Whether a child is out of sync, while the parent's own objects have nothing left to do. */
export function waitsOnlyForChildren({ children, objects, drift, orphans }: StackStatus): boolean {
  return (
    children !== undefined &&
    children.inSync < children.total &&
    withoutReady(objects).every(isSettled) &&
    !drift.some(isOpenDrift) &&
    orphans.every(({ action }) => action === "keep")
  );
}

/** `, 2 skipped, 1 off`. Empty if no object is skipped. */
function skippedText(objects: readonly ObjectStatus[]): string {
  const skippedObjects = withoutReady(objects).filter(({ phase }) => phase === "Skipped");
  const offCount = skippedObjects.filter(({ mode }) => mode === "off").length;
  const skippedCount = skippedObjects.length - offCount;
  return `${skippedCount === 0 ? "" : `, ${skippedCount} skipped`}${offCount === 0 ? "" : `, ${offCount} off`}`;
}

/** Whether the object has a pending change that `observe` mode will never apply. */
function isOnlyObserved({ mode, phase }: ObjectStatus): boolean {
  return mode === "observe" && phase === "Pending";
}

/**
 * Explains why a standby agent writes nothing.
 *
 * @param holder Omit it if the holder is shown next to the sentence.
 */
export function explainStandby(holder?: string): string {
  const other = holder === undefined ? "another agent" : `another agent (${holder})`;
  return `${other} holds the stack's Lease: this agent is on standby and takes over when the leader stops`;
}

const MODE_TEXTS = {
  enforce: "it is kept in sync with Git",
  observe: "drift is reported, but no changes are applied",
  "create-only": "it is created if missing and never updated",
  off: "it is not checked or synced",
} as const;

/**
 * Explains a mode that is set on the object or for its kind: `mode observe (set by annotation): …`.
 */
export function explainMode({ mode, modeFrom, modeSetBy }: ObjectStatus): string | undefined {
  if (mode === undefined || modeFrom === undefined || modeFrom === "stack") return undefined;
  const origin = modeFrom === "object" ? `set by ${modeSetBy ?? "annotation"}` : "set for its kind";
  return `mode ${mode} (${origin}): ${MODE_TEXTS[mode]}`;
}
