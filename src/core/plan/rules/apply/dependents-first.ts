import { groupBy } from "../../../model/base/group-by.ts";
import { isBuiltInKind, ROLLING_KINDS } from "../../../model/object/kind-family.ts";
import { kindKey, type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import { declaredVersion } from "../../../rollout/graph/declared-version.ts";
import { type Edge, isReversible, unmergeEdge } from "../../../rollout/graph/model/edge.ts";
import { isPausedByPartition } from "../../../rollout/health/workloads.ts";
import { mayRunOlderSpec } from "../../../rollout/pods/revisions.ts";
import { reasonInfo } from "../../../rollout/reasons.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { findFreshQueries, waitsForRollback } from "../../context/endpoints.ts";
import { findLiveOnlyEdges } from "../../context/live-edges.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import { hasChange } from "../../desired/hook-runs.ts";
import { isObservedOrSkipped } from "../../desired/live-match.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import { hasLaterSpec, isReturning, runsLaterImages } from "../../images/change.ts";
import type { ObjectPlan } from "../../model/plan.ts";
import { NOTHING_DECIDED } from "../../result/decision.ts";
import { choosePhase, phaseOfRollout } from "../../result/phase.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";

/** How often a wait for another stack is checked. No event says that it has ended. */
const STACK_POLL_MS = 1_000;

/**
 * Holds a workload that goes back, in a rollback or a revert in Git, until its dependent workloads have gone
 * back or are stuck. Meanwhile they do not wait for it (see `isDowngradeHeld`), because that would deadlock.
 */
export function checkDependentsRolledBack(subject: GateSubject): ApplyCheck {
  const { item, edges, context } = subject;
  // `checkVersionSkew` already holds the write for a dependent.
  if (edges.skew.blockers.some(({ reason }) => reason === "VersionAhead")) return PASS;
  if (!mayWaitForDependents(subject)) return PASS;
  const blocker = context.computeOncePerPlan(findRollingBackDependents).get(item.key);
  return blocker === undefined ? checkOtherStacks(item, context) : blockWith([blocker], "event");
}

/** A commit may take the dependents in other stacks back too. A rollback orders its stacks itself. */
function checkOtherStacks({ key, ref }: ObjectState, context: PlanContext): ApplyCheck {
  const { foreign, isRollback, nowMs, stackChecks } = context.snapshot;
  if (isRollback === true || foreign === undefined) return PASS;
  const dependents = context
    .computeOncePerPlan(findLiveOnlyEdges)
    .filter((edge) => objectKey(edge.target) === key && isReversible(edge))
    .map(({ dependent }) => objectKey(dependent));
  const blockers = foreign.findReturnWaits?.(dependents);
  if (blockers === undefined) return PASS;
  // The other stacks may not have fetched the commit yet.
  if (!stackChecks.has(key)) return needs([{ type: "other-stacks", ref }]);
  return blockWith(blockers, nowMs + STACK_POLL_MS);
}

/** Confirms with fresh reads that the direct dependents have gone back. */
export function recheckDependentsRolledBack(subject: GateSubject): ApplyCheck {
  if (!mayWaitForDependents(subject)) return PASS;
  const { item, context } = subject;
  const edges =
    context.snapshot.memos.call(indexReversibleEdges, context.gatedEdges).get(item.key) ?? [];
  const refs = edges.flatMap(({ dependent }) => {
    const each = context.states.get(objectKey(dependent));
    return each !== undefined && isAwaitable(each, context) ? each.ref : [];
  });
  return needs(findFreshQueries(context, refs));
}

/**
 * Whether the write may have to wait for its dependents to go back. A stalled workload does not
 * wait, because its dependents may need it to become ready.
 */
function mayWaitForDependents(subject: GateSubject): boolean {
  const { item, write, context } = subject;
  if (write.kind !== "change" || !isTakenBack(item, context)) return false;
  const rollout = context.snapshot.rollouts.get(item.key);
  if (rollout === undefined || !isWorkload(item, context)) return false;
  if (isRestartOnlyWrite(subject)) return false;
  return phaseOfRollout(item, rollout, context).phase !== "Stalled";
}

function isTakenBack(item: ObjectState, { snapshot }: PlanContext): boolean {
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
function isAwaitable(item: ObjectState, context: PlanContext): boolean {
  return isWorkload(item, context) || (item.live !== undefined && isCronJob(item));
}

function isCronJob({ manifest }: ObjectState): boolean {
  return kindKey(manifest.id) === "CronJob.batch";
}

/**
 * Whether going back reverses the order for this object. Other objects, such as a ConfigMap or a
 * SealedSecret, keep the normal order, because the rolled-back pods need the rolled-back content.
 */
function isWorkload({ key, live, manifest }: ObjectState, { snapshot }: PlanContext): boolean {
  if (live === undefined || manifest.hook !== undefined) return false;
  if (isBuiltInKind(live)) return ROLLING_KINDS.has(kindKey(manifest.id));
  const ownsPods = (snapshot.rollouts.get(key)?.owned?.objects.length ?? 0) > 0;
  return ownsPods || declaredVersion(live, snapshot.rules.versionPaths) !== undefined;
}

/** The edges whose order is reversed, by target. */
function indexReversibleEdges(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return groupBy(edges.flatMap(unmergeEdge).filter(isReversible), ({ target }) =>
    objectKey(target),
  );
}

/**
 * For each target, a blocker that names a dependent that is still rolling back. Indirect dependents
 * count too, because edges join only neighbouring sync waves.
 */
function findRollingBackDependents(context: PlanContext): ReadonlyMap<ObjectKey, Blocker> {
  const edgesTo = context.snapshot.memos.call(indexReversibleEdges, context.gatedEdges);
  const dependentKeys = [...edgesTo.values()].flat().map(({ dependent }) => objectKey(dependent));
  const rollingBack = [...new Set(dependentKeys)].flatMap((key) => {
    const item = context.states.get(key);
    const progressText = item && describeUnfinishedRollback(item, context);
    return item && progressText ? [{ key, to: item.manifest.id, have: progressText }] : [];
  });
  const edgesFrom = groupBy([...edgesTo.values()].flat(), ({ dependent }) => objectKey(dependent));
  const blockers = new Map<ObjectKey, Blocker>();
  // The loop appends to the list that it iterates over, so the search is breadth-first and names
  // the nearest dependent.
  for (const { key, to, have } of rollingBack) {
    for (const { target, gate, origin } of edgesFrom.get(key) ?? []) {
      const targetKey = objectKey(target);
      if (blockers.has(targetKey)) continue;
      const wait = { gate: gate.kind, reason: "DependentFirst", want: "rolled back" } as const;
      blockers.set(targetKey, { ...wait, to, origin, have });
      rollingBack.push({ key: targetKey, to, have });
    }
  }
  return blockers;
}

/**
 * Describes a workload's unfinished way back. `undefined` if it is back or does not go back, or if
 * waiting would not help.
 */
function describeUnfinishedRollback(item: ObjectState, context: PlanContext): string | undefined {
  const { isRollback, rollouts } = context.snapshot;
  if (!isAwaitable(item, context) || isObservedOrSkipped(item)) return undefined;
  if (awaitsWriteBack(item, context)) {
    return item.history.isRollbackStuck === true ? undefined : "it is not applied yet";
  }
  const rollout = rollouts.get(item.key);
  if (rollout === undefined) return undefined;
  if (isCronJob(item)) {
    // The other gates do not wait for Jobs on the way forward either, and a rollback is urgent.
    const isGated = context.edgesFrom.get(item.key)?.some(({ gate }) => gate.kind === "lockstep");
    const waits =
      isGated && isRollback !== true && runsLaterImages(item, rollout, context.snapshot);
    return waits ? "a Job of the later version still runs" : undefined;
  }
  const isRollingBack =
    !isPausedByPartition(rollout.object) &&
    (rollout.servedBy !== undefined || mayRunOlderSpec(rollout)) &&
    (isRollback === true || runsLaterImages(item, rollout, context.snapshot)) &&
    choosePhase({ ...item, isPending: false }, NOTHING_DECIDED, context).phase ===
      "ApplyingChanges";
  return isRollingBack ? "it is rolling out" : undefined;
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

function isHeldIndefinitely(plan: ObjectPlan, context: PlanContext): boolean {
  if (plan.error !== undefined) return !isWorthRetrying(plan);
  if (plan.action === "skip") return true;
  if (plan.step !== undefined) return false;
  if (plan.blockers.length === 0) return !plan.waitsForNextPass && plan.action !== "restart";
  // What holds a target too, such as a failed hook, is no reason for that target to go first.
  const shared = (context.edgesFrom.get(objectKey(plan.ref.id)) ?? [])
    .filter(isReversible)
    .flatMap(({ target }) => context.decided.get(objectKey(target))?.blockers ?? [])
    .filter(({ reason }) => reason !== "DependentFirst" && reason !== "VersionAhead")
    .map(({ to }) => objectKey(to));
  return plan.blockers.some(
    (blocker) => !shared.includes(objectKey(blocker.to)) && mayNeverOpen(blocker, context),
  );
}

/** The attempts of a write that fails for a passing reason. With their backoff, they take a minute. */
const ATTEMPTS_MAX = 7;

function isWorthRetrying({ error, nextHistory }: ObjectPlan): boolean {
  return error?.retry === "after-wait" && (nextHistory.refused?.attempts ?? 0) < ATTEMPTS_MAX;
}

function mayNeverOpen({ to, reason, note }: Blocker, { decided, states }: PlanContext): boolean {
  if (reason === "DependentFirst" || reasonInfo(reason).endsBy === "progress") return false;
  const [item, plan] = [states.get(objectKey(to)), decided.get(objectKey(to))];
  // A blocker has a `note` if Lockstep does not change its target, such as a skipped one.
  if (item === undefined || note !== undefined) return true;
  if (reason === "NotReady" && plan?.phase === "ApplyingChanges") return false;
  const isStuck = (plan?.nextHistory ?? item.history).isRollbackStuck === true;
  if (reason === "VersionAhead") return isStuck;
  if (reason !== "TargetNotApplied") return true;
  return isStuck || plan === undefined || waitsForRollback(plan);
}
