import { isBuiltInKind, ROLLING_KINDS } from "../../../model/object/kind-family.ts";
import { kindKey, objectKey } from "../../../model/object/object-id.ts";
import { declaredVersion } from "../../../rollout/graph/declared-version.ts";
import { isReversible } from "../../../rollout/graph/model/edge.ts";
import { isInferred } from "../../../rollout/graph/model/origin.ts";
import { describeManualWait } from "../../../rollout/health/manual-wait.ts";
import { mayRunOlderSpec } from "../../../rollout/pods/revisions.ts";
import { reasonInfo } from "../../../rollout/reasons.ts";
import type { RolloutStatus } from "../../../rollout/rollout-status.ts";
import { type Blocker, STACK_ORIGIN } from "../../../rollout/verdict.ts";
import { assessLiveRollout, waitsForRollback } from "../../context/endpoints.ts";
import { findNeighbours } from "../../context/neighbours.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import { hasChange } from "../../desired/hook-runs.ts";
import { isObservedOrSkipped } from "../../desired/live-match.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import { hasLaterSpec, isReturning, runsLaterImages } from "../../images/change.ts";
import type { ObjectPlan } from "../../model/plan.ts";
import { NOTHING_DECIDED } from "../../result/decision.ts";
import { choosePhase } from "../../result/phase.ts";

/** Whether a rollback, or a commit that returns to earlier images, takes the object back. */
export function isTakenBack(item: ObjectState, { snapshot }: PlanContext): boolean {
  return snapshot.isRollback === true || isReturning(item, snapshot);
}

/** Whether a change from Git, or the revert of a manual edit, is still to take the object back. */
function awaitsWriteBack(item: ObjectState, context: PlanContext): boolean {
  const { snapshot } = context;
  return (
    (hasChange(item, snapshot.memos) && isTakenBack(item, context)) || hasLaterSpec(item, snapshot)
  );
}

/** A CronJob has no rollout to wait with, but its next Job must not start at the later version. */
export function isAwaitable(item: ObjectState, context: PlanContext): boolean {
  return isWorkload(item, context) || (item.live !== undefined && isCronJob(item));
}

function isCronJob({ manifest }: ObjectState): boolean {
  return kindKey(manifest.id) === "CronJob.batch";
}

/**
 * Whether going back reverses the order for this object. Other objects, such as a ConfigMap or a
 * SealedSecret, keep the normal order, because the rolled-back pods need the rolled-back content.
 */
export function isWorkload(
  { key, live, manifest }: ObjectState,
  { snapshot }: PlanContext,
): boolean {
  if (live === undefined || manifest.hook !== undefined) return false;
  if (isBuiltInKind(live)) return ROLLING_KINDS.has(kindKey(manifest.id));
  const ownsPods = (snapshot.rollouts.get(key)?.owned?.objects.length ?? 0) > 0;
  return ownsPods || declaredVersion(live, snapshot.rules.versionPaths) !== undefined;
}

/**
 * Describes a workload's unfinished way back. `undefined` if it is back or does not go back, or if
 * waiting would not help.
 */
export function describeUnfinishedRollback(
  item: ObjectState,
  context: PlanContext,
): string | undefined {
  const { isRollback, rollouts } = context.snapshot;
  if (!isAwaitable(item, context) || isObservedOrSkipped(item)) return undefined;
  if (awaitsWriteBack(item, context)) {
    return item.history.isRollbackStuck === true ? undefined : "it is not applied yet";
  }
  const rollout = rollouts.get(item.key);
  if (rollout === undefined) return undefined;
  if (isCronJob(item)) return describeLaterJobs(item, rollout, context);
  const isRollingBack =
    describeManualWait(rollout.object, assessLiveRollout(item.manifest.id, context)) ===
      undefined &&
    (rollout.servedBy !== undefined || mayRunOlderSpec(rollout)) &&
    (isRollback === true || runsLaterImages(item, rollout, context.snapshot)) &&
    choosePhase({ ...item, isPending: false }, NOTHING_DECIDED, context).phase ===
      "ApplyingChanges";
  return isRollingBack ? "it is rolling out" : undefined;
}

/** Only a `lockstep` gate waits for running Jobs. A rollback is urgent, and does not. */
function describeLaterJobs(
  item: ObjectState,
  rollout: RolloutStatus,
  { edgesFrom, snapshot }: PlanContext,
): string | undefined {
  const isGated = edgesFrom.get(item.key)?.some(({ gate }) => gate.kind === "lockstep");
  const waits = isGated && snapshot.isRollback !== true && runsLaterImages(item, rollout, snapshot);
  return waits ? "a Job of the later version still runs" : undefined;
}

/**
 * Records in the object's history whether its way back is stuck: held by something that may not end
 * by itself. Its targets then stop waiting for it, because one of them may be the cause. They are
 * planned before it, so they see the record only in the next pass.
 */
export function withRollbackProgress(
  plan: ObjectPlan,
  item: ObjectState,
  context: PlanContext,
): ObjectPlan {
  const wasStuck = item.history.isRollbackStuck === true;
  const isStuck = awaitsWriteBack(item, context) && isHeldIndefinitely(plan, context);
  const { isRollbackStuck: _, ...otherHistory } = plan.nextHistory;
  const nextHistory = isStuck ? { ...otherHistory, isRollbackStuck: isStuck } : otherHistory;
  const isGoingBack =
    context.snapshot.isRollback !== true &&
    nextHistory.images !== undefined &&
    describeUnfinishedRollback({ ...item, history: nextHistory }, context) !== undefined;
  if (isStuck === wasStuck && !isGoingBack) return plan;
  return {
    ...plan,
    ...(isGoingBack && { isGoingBack }),
    ...(isStuck && !wasStuck && { waitsForNextPass: true }),
    nextHistory,
  };
}

export function isHeldIndefinitely(plan: ObjectPlan, context: PlanContext): boolean {
  if (plan.error !== undefined) return !isWorthRetrying(plan);
  if (plan.action === "skip") return true;
  if (plan.step !== undefined) return false;
  if (plan.blockers.length === 0) return !plan.waitsForNextPass && plan.action !== "restart";
  // What holds a target too, such as a failed hook, is no reason for that target to go first.
  const key = objectKey(plan.ref.id);
  const shared = [...(context.edgesFrom.get(key) ?? []), ...findNeighbours(key, context).toCallees]
    .filter(isReversible)
    .flatMap(({ target }) => context.decided.get(objectKey(target))?.blockers ?? [])
    .filter(({ reason }) => reason !== "DependentFirst" && reason !== "VersionAhead")
    .map(({ to }) => objectKey(to));
  return plan.blockers
    .filter((each) => !shared.includes(objectKey(each.to)) && !awaitsForeignCallee(each, context))
    .some((each) => mayNeverOpen(each, context));
}

/** A callee in another stack gives another reason once it is stuck. */
function awaitsForeignCallee(blocker: Blocker, { states }: PlanContext): boolean {
  const { reason, to } = blocker;
  return reason === "TargetNotApplied" && isInferred(blocker) && !states.has(objectKey(to));
}

/** The attempts of a write that fails for a passing reason. With their backoff, they take a minute. */
const ATTEMPTS_MAX = 7;

function isWorthRetrying({ error, nextHistory }: ObjectPlan): boolean {
  return error?.retry === "after-wait" && (nextHistory.refused?.attempts ?? 0) < ATTEMPTS_MAX;
}

function mayNeverOpen(
  { to, origin, reason, note }: Blocker,
  { decided, states }: PlanContext,
): boolean {
  if (reason === "DependentFirst" || reasonInfo(reason).endsBy === "progress") return false;
  // Such a wait holds the whole stack, and the stacks that wait for this one have their own deadline.
  if (origin === STACK_ORIGIN) return false;
  const [item, plan] = [states.get(objectKey(to)), decided.get(objectKey(to))];
  // A blocker has a `note` if Lockstep does not change its target, such as a skipped one.
  if (item === undefined || note !== undefined) return true;
  if (reason === "NotReady" && plan?.phase === "ApplyingChanges") return false;
  const isStuck = (plan?.nextHistory ?? item.history).isRollbackStuck === true;
  if (reason === "VersionAhead") return isStuck;
  if (reason !== "TargetNotApplied") return true;
  return isStuck || plan === undefined || waitsForRollback(plan);
}
