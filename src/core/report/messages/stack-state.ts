import { joinSentences } from "../../model/base/sentences.ts";
import { countText, shortCommit } from "../../model/base/text.ts";
import { timeText } from "../../model/base/time.ts";
import { explainUpgradeHold, REASONS } from "../../rollout/reasons.ts";
import { isSelfBlocker } from "../../rollout/verdict.ts";
import { countOnHold } from "../../state/status/children-status.ts";
import { nameChange, nameFailingChange, nameOwnChange } from "../../state/status/named-commit.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import {
  findCondition,
  findContestedId,
  hasSkippedChange,
  hasUpgradeHold,
  isOpenDrift,
  isPruneHeldByUpgrade,
  isSettled,
  isStackOff,
  isTipRejected,
  withoutReady,
} from "../../state/status/status-predicates.ts";
import { assess, type StackVerdict } from "../../state/verdict/assessment.ts";
import { EFFECTS } from "../../state/verdict/effects.ts";
import { isRecovering, isStalled } from "../../state/verdict/stuck-objects.ts";
import { explainCheck, findFailedCheck, findHoldingCheck } from "../../state/wording/checks.ts";
import { createObjectNamer } from "../../state/wording/objects.ts";
import { nameFailure } from "../../state/wording/stalls.ts";
import { findState, STATE_NAMES } from "../../state/wording/state-names.ts";
import { explainFailedRequests } from "./errors.ts";
import {
  explainApproval,
  explainRollback,
  explainWindow,
  hotfixCountText,
  onHoldCountsSuffix,
} from "./incidents.ts";

export interface StateSummary {
  readonly text: string;
  readonly tone: StackVerdict["tone"];
}

/** Puts a stack's verdict into words, without its name. */
export function describeState(stack: StackStatus, verdict = assess(stack)): StateSummary {
  const severeState = explainSevereState(stack, verdict);
  const { approval, hotfixes = [], rollback, window } = stack;
  const approvalText = approval && `${nameChange(stack)} ${explainApproval(approval)}`;
  const text = severeState ?? withMode(approvalText ?? explainProgress(stack, verdict), stack);
  // Unlike `explainProgress`, the severe states do not mention a rollback, so add it here.
  const rollbackText =
    severeState && rollback && explainRollback(rollback, isRollbackFinished(stack));
  const parts = [
    ...(isRollbackInOutage(stack) ? [rollbackText, text] : [text, rollbackText]),
    window && explainWindow(window, stack),
    hotfixes.length === 0 ? undefined : `${hotfixCountText(hotfixes.length)} live`,
    severeState && approvalText,
    explainManualSync(stack),
  ];
  return { text: joinSentences(parts), tone: verdict.tone };
}

function explainManualSync(stack: StackStatus): string | undefined {
  const hasStall = withoutReady(stack.objects).some(isStalled);
  if (stack.approval !== undefined || isTipRejected(stack) || hasStall) return undefined;
  return stack.suspended?.manual === true ? stack.suspended.reason : undefined;
}

function explainSevereState(stack: StackStatus, verdict: StackVerdict): string | undefined {
  return (
    explainOutage(stack) ??
    explainSuspension(stack) ??
    explainRejectedTip(stack) ??
    explainGitSuspension(stack, verdict) ??
    explainFailedCheck(stack) ??
    explainStall(stack) ??
    explainErrors(stack) ??
    explainUnmetHealthCheck(stack) ??
    explainHoldingCheck(stack) ??
    explainRepairedRollout(stack) ??
    explainHoldAfterUpgrade(stack) ??
    explainSkippedChange(stack, verdict)
  );
}

function explainSkippedChange(stack: StackStatus, { group }: StackVerdict): string | undefined {
  const [first, ...more] = withoutReady(stack.objects).filter(hasSkippedChange);
  if (first === undefined || group !== "on-hold") return undefined;
  const others = more.length === 0 ? "" : ` (and ${more.length} more)`;
  return `held at ${nameChange(stack)}: ${createObjectNamer(stack)(first.id)} is skipped, and lacks Git's last change${others}`;
}

function explainHoldAfterUpgrade(stack: StackStatus): string | undefined {
  const count = withoutReady(stack.objects).filter(hasUpgradeHold).length;
  const pruneCount = stack.orphans.filter(isPruneHeldByUpgrade).length;
  if (count + pruneCount === 0) return undefined;
  const action = [
    ...(count > 0 ? [`apply ${countText(count, "object")} differently`] : []),
    ...(pruneCount > 0 ? [`prune ${countText(pruneCount, "object")}`] : []),
  ].join(" and ");
  return `held at ${nameChange(stack)}: ${explainUpgradeHold(action)}`;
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
    withoutReady(objects).every((each) => isSettled(each) || hasUpgradeHold(each)) &&
    !withoutReady(objects).some(hasSkippedChange) &&
    healthChecks === undefined &&
    children?.rolledOut === children?.total
  );
}

export function explainManualRepair(name: string): string {
  return `${name} was changed by hand during the rollout. Commit the fix, or roll back`;
}

function explainRepairedRollout(stack: StackStatus): string | undefined {
  const [first] = stack.manualRepairs ?? [];
  if (first === undefined || !withoutReady(stack.objects).every(isSettled)) return undefined;
  return `${nameOwnChange(stack)} has not succeeded: ${explainManualRepair(createObjectNamer(stack)(first))}`;
}

function explainFailedCheck(stack: StackStatus): string | undefined {
  const check = findFailedCheck(stack);
  return (
    check &&
    `failed at ${nameFailingChange(stack)} because the metric check ${explainCheck(check, createObjectNamer(stack))}`
  );
}

function explainHoldingCheck(stack: StackStatus): string | undefined {
  const check = findHoldingCheck(stack);
  return (
    check &&
    `${nameChange(stack)} has not rolled out because the metric check ${explainCheck(check, createObjectNamer(stack))}`
  );
}

function explainUnmetHealthCheck(stack: StackStatus): string | undefined {
  const { healthChecks = [] } = stack;
  const first = healthChecks.find(({ isProgressing }) => !isProgressing) ?? healthChecks[0];
  if (first === undefined) return undefined;
  return `${nameChange(stack)} waits for the health check of ${first.target}: ${first.message}`;
}

/**
 * Describes an outage: a stack-wide error, or `notEnforcing`. A suspension is mentioned too,
 * because it will still apply when the outage ends.
 */
function explainOutage(stack: StackStatus): string | undefined {
  const { notEnforcing, refusals, revision } = stack;
  const failureText = explainFailedRequests(refusals);
  if (notEnforcing === undefined && failureText === "") return undefined;
  const shouldNameRevision =
    notEnforcing === undefined && revision !== "" && !isRollbackInOutage(stack);
  const revisionText = shouldNameRevision ? explainLastGood(stack) : "";
  const parts = [
    notEnforcing === undefined ? "" : explainNotEnforcing(notEnforcing),
    failureText || (explainRejectedTip(stack) ?? ""),
    explainSuspension(stack) ?? revisionText,
  ];
  return joinSentences(parts);
}

export function explainNotEnforcing({
  lastSeenAt,
}: NonNullable<StackStatus["notEnforcing"]>): string {
  return `not syncing or reverting drift${lastSeenAt === "" ? "" : ` since ${timeText(lastSeenAt)}`}`;
}

function explainSuspension(stack: StackStatus): string | undefined {
  const { suspended } = stack;
  // A `manual` suspension only means that the stack waits for `lockstep sync` (`apply.manual`).
  if (suspended === undefined || suspended.manual === true) return undefined;
  const { reason, until } = suspended;
  const why = reason === "" ? "" : ` (${reason})`;
  const end = until === "" ? "until resumed" : `until ${timeText(until)}`;
  // The revision follows Git during a suspension, so it may never have been applied.
  const gap =
    stack.inSync || stack.revision === ""
      ? ""
      : `, so the cluster may differ from ${nameChange(stack)}`;
  return `suspended ${end}${why}. No changes are applied${gap}`;
}

function explainGitSuspension(stack: StackStatus, { reasons }: StackVerdict): string | undefined {
  const { suspendedInGit } = stack;
  if (suspendedInGit === undefined) return undefined;
  return `${reasons.length === 0 ? "in" : "out of"} sync at ${nameChange(stack)}. Suspended in Git: ${suspendedInGit}`;
}

function explainRejectedTip(stack: StackStatus): string | undefined {
  const { problems, revision, tip } = stack;
  if (!isTipRejected(stack)) return undefined;
  const count = countText(problems.length, "validation error");
  // Without a newest commit (`tip`), the errors are in the arguments or the configuration.
  if (tip === "") return `not synced: ${count}`;
  const revisionText = revision === "" ? "nothing is deployed yet" : explainLastGood(stack);
  // If an input from the cluster caused the errors, the last change in Git is the one that runs.
  const change = nameChange(stack, tip);
  const rejected = change === nameChange(stack) ? shortCommit(tip) : change;
  return joinSentences([`${rejected} is not applied because it has ${count}`, revisionText]);
}

/** The last valid revision may never have run. Empty if it waits for approval, which has its own sentence. */
function explainLastGood(stack: StackStatus): string {
  if (stack.approval !== undefined) return "";
  const hasUnappliedChange = withoutReady(stack.objects).some(
    ({ action, phase }) => action === "hold" || phase === "Pending",
  );
  return hasUnappliedChange
    ? `${nameChange(stack)} has changes that are not applied`
    : `the stack stays at ${nameChange(stack)}`;
}

function explainStall(stack: StackStatus): string | undefined {
  const [first, ...more] = withoutReady(stack.objects).filter(isStalled);
  if (first === undefined) return undefined;
  const others = more.length === 0 ? "" : ` (and ${more.length} more stalled)`;
  const failure = nameFailure(first, createObjectNamer(stack));
  return withMode(`stalled at ${nameFailingChange(stack)} because ${failure}${others}`, stack);
}

function explainErrors(stack: StackStatus): string | undefined {
  const { children, refusals, problems } = stack;
  const counts = {
    error: refusals.length,
    "validation error": problems.length,
    "rejected declaration": children?.rejected.length ?? 0,
  };
  const parts = Object.entries(counts).flatMap(([noun, n]) => (n === 0 ? [] : countText(n, noun)));
  if (parts.length === 0) return undefined;
  return withMode(`${nameChange(stack)} is being synced, but has ${parts.join(" and ")}`, stack);
}

/**
 * Appends a stack-wide mode, which the output omits for each object. If Flux or Argo CD may still
 * manage the stack, it says that instead.
 */
function withMode(text: string, { objects, otherAgent }: StackStatus): string {
  if (otherAgent !== undefined) return `${text}. Only observed: ${otherAgent.message}`;
  const mode = objects.find(({ modeFrom }) => modeFrom === "stack")?.mode;
  if (mode === "observe") return `${text}. No changes are applied (mode: observe)`;
  if (mode === "create-only") {
    return `${text}. Existing objects are not updated (mode: create-only)`;
  }
  return text;
}

function explainProgress(stack: StackStatus, verdict: StackVerdict): string {
  const { children, drift, objects, revision, rollback } = stack;
  const [reason] = verdict.reasons;
  if (revision === "") return "nothing is deployed yet";
  if (isStackOff(stack)) return "off (mode: off in the configuration), not checked or synced";
  const commit = nameChange(stack);
  if (reason === undefined) {
    return `in sync at ${commit} (${countText(objects.length, "object")}${skippedText(objects)})`;
  }
  if (reason === "Unobserved") return `unobserved at ${commit}: no running agent has checked it`;
  if (!withoutReady(objects).every(isSettled)) return explainUnfinishedObjects(stack, verdict);
  const { group } = EFFECTS[reason];
  if (group === "on-hold" && verdict.hold !== undefined) return explainOwnHold(stack, verdict);
  if (group === "waiting" && children !== undefined) {
    return explainChildren(stack, children, verdict);
  }
  const openDriftCount = drift.filter(isOpenDrift).length;
  const why =
    openDriftCount === 0
      ? ""
      : ` with ${countText(openDriftCount, "difference")} from Git${fightText(stack)}`;
  // Without open drift, a rollback is out of sync because its prunes are pending.
  return rollback === undefined
    ? `out of sync at ${commit}${why || skewText(stack) || heldPrunesText(stack)}${skippedText(objects)}`
    : explainRollback(rollback, openDriftCount > 0) + why;
}

function explainChildren(
  stack: StackStatus,
  children: NonNullable<StackStatus["children"]>,
  { hold }: StackVerdict,
): string {
  const { inSync, progressing, rollingBack = 0, total } = children;
  const counts = `${inSync} of ${total} children in sync${onHoldCountsSuffix(children)}`;
  if (stack.rollback === undefined) {
    return `${nameHold(hold)} at ${nameChange(stack)}, ${counts}`;
  }
  // A child that the rollback leaves as it is may be out of sync for good.
  return progressing + rollingBack === 0
    ? `${explainRollback(stack.rollback, true)}, ${counts}`
    : `${explainRollback(stack.rollback, false)}, ${inSync + countOnHold(children)} of ${total} children done`;
}

function fightText(stack: StackStatus): string {
  const id = findContestedId(stack);
  return id === undefined
    ? ""
    : `, and another client keeps changing ${createObjectNamer(stack)(id)}`;
}

function skewText({ objects }: StackStatus): string {
  const hasSkew = withoutReady(objects).some((each) => findCondition(each, "VersionSkew"));
  return hasSkew ? " with a version skew" : "";
}

function heldPrunesText({ orphans }: StackStatus): string {
  const count = orphans.filter(({ action }) => action === "hold").length;
  return count === 0 ? "" : ` with ${countText(count, "object")} still to delete`;
}

function explainUnfinishedObjects(stack: StackStatus, verdict: StackVerdict): string {
  const { objects } = stack;
  const unsettled = withoutReady(objects).filter((each) => !isSettled(each));
  if (verdict.reasons.includes("ChangeObserved")) {
    return `out of sync at ${nameChange(stack)}, ${countText(unsettled.length, "object")} only observed${skippedText(objects)}`;
  }
  const heldCount = unsettled.filter(({ blockers }) => blockers.length > 0).length;
  const heldText = heldCount === 0 ? "" : `, ${heldCount} held`;
  const readyCount = objects.filter((each) => isSettled(each) && each.phase !== "Skipped").length;
  return `${describeUnfinished(stack, verdict)}, ${readyCount} of ${countText(objects.length, "object")} ready${heldText}${skippedText(objects)}`;
}

function describeUnfinished(stack: StackStatus, verdict: StackVerdict): string {
  const { reasons } = verdict;
  const commit = nameChange(stack);
  if (stack.rollback !== undefined) return explainRollback(stack.rollback, false);
  const state = findState({ status: stack }, verdict);
  if (state === "blocked") return `${commit} is ${STATE_NAMES[state]}`;
  if (state === "ActionRequired") return `${commit} ${STATE_NAMES[state]}`;
  if (reasons.includes("HeldByDependencyWindow")) {
    return `${commit} waits for the window of a dependency`;
  }
  const recovering = withoutReady(stack.objects).find(isRecovering);
  if (recovering !== undefined) {
    return `${commit} waits for ${createObjectNamer(stack)(recovering.id)} to recover`;
  }
  const isIdle = reasons.includes("HeldChangeObserved") || stack.suspended?.manual === true;
  if (isIdle) return `${commit} is not rolled out`;
  if (state !== "held") {
    return `${commit} is ${state === "RollingOut" ? STATE_NAMES[state] : "not rolled out"}`;
  }
  const unserved = withoutReady(stack.objects).find(({ blockers }) =>
    blockers.some((each) => each.reason === "NotServed" && isSelfBlocker(each)),
  );
  return unserved === undefined
    ? `${commit} is held`
    : `${commit} is held because ${createObjectNamer(stack)(unserved.id)} ${REASONS.NotServed.label}`;
}

function explainOwnHold(stack: StackStatus, { hold }: StackVerdict): string {
  const { children, rollback, window } = stack;
  if (rollback !== undefined) return explainRollback(rollback, true);
  const childHolds = children === undefined ? "" : onHoldCountsSuffix(children);
  const suffix = childHolds === "" ? "" : `. Children: ${childHolds.slice(", ".length)}`;
  const state = window === undefined ? nameHold(hold) : "held";
  return `${state} at ${nameChange(stack)}${skippedText(stack.objects)}${suffix}`;
}

/** What waits for a window or a skip is "deferred". A hot-fix is "out of sync". */
function nameHold(hold: StackVerdict["hold"]): string {
  return hold === "window" || hold === "skip" || hold === "unenforced" ? "held" : "out of sync";
}

/** `, 2 skipped, 1 off`. Empty if no object is skipped. */
function skippedText(objects: readonly ObjectStatus[]): string {
  const skippedObjects = withoutReady(objects).filter(({ phase }) => phase === "Skipped");
  const offCount = skippedObjects.filter(({ mode }) => mode === "off").length;
  const skippedCount = skippedObjects.length - offCount;
  return `${skippedCount === 0 ? "" : `, ${skippedCount} skipped`}${offCount === 0 ? "" : `, ${offCount} off`}`;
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
