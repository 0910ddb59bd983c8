import { groupBy } from "../../../model/base/group-by.ts";
import { isBuiltInKind, ROLLING_KINDS } from "../../../model/object/kind-family.ts";
import { kindKey, type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import { declaredVersion } from "../../../rollout/graph/declared-version.ts";
import { type Edge, unmergeEdge } from "../../../rollout/graph/model/edge.ts";
import { mayRunOlderSpec } from "../../../rollout/pods/revisions.ts";
import { reasonInfo } from "../../../rollout/reasons.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { findFreshQueries, waitsForRollback } from "../../context/endpoints.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import { hasChange } from "../../desired/hook-runs.ts";
import { isObservedOrSkipped } from "../../desired/live-match.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import type { ObjectPlan } from "../../model/plan.ts";
import { NOTHING_DECIDED } from "../../result/decision.ts";
import { choosePhase, phaseOfRollout } from "../../result/phase.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";

/**
 * In a rollback, holds a workload until its dependent workloads have rolled back or are stuck.
 * Meanwhile they do not wait for it (see `isDowngradeHeld`), because that would deadlock.
 */
export function checkDependentsRolledBack(subject: GateSubject): ApplyCheck {
  const { item, edges, context } = subject;
  // `checkVersionSkew` already holds the write for a dependent.
  if (edges.skew.blockers.some(({ reason }) => reason === "VersionAhead")) return PASS;
  const blocker = mayWaitForDependents(subject)
    ? context.computeOncePerPlan(findRollingBackDependents).get(item.key)
    : undefined;
  return blockWith(blocker === undefined ? [] : [blocker], "event");
}

/** Confirms with fresh reads that the direct dependents have been rolled back. */
export function recheckDependentsRolledBack(subject: GateSubject): ApplyCheck {
  if (!mayWaitForDependents(subject)) return PASS;
  const { item, context } = subject;
  const edges =
    context.snapshot.memos.call(indexReversibleEdges, context.gatedEdges).get(item.key) ?? [];
  const refs = edges.flatMap(({ dependent }) => {
    const each = context.states.get(objectKey(dependent));
    return each !== undefined && isWorkload(each, context) ? each.ref : [];
  });
  return needs(findFreshQueries(context, refs));
}

/**
 * Whether the write may have to wait for its dependents to roll back. A stalled workload does not
 * wait, because its dependents may need it to become ready.
 */
function mayWaitForDependents(subject: GateSubject): boolean {
  const { item, write, context } = subject;
  if (context.snapshot.isRollback !== true || write.kind !== "change") return false;
  const rollout = context.snapshot.rollouts.get(item.key);
  if (rollout === undefined || !isWorkload(item, context)) return false;
  if (isRestartOnlyWrite(subject)) return false;
  return phaseOfRollout(item, rollout, context).phase !== "Stalled";
}

/**
 * Whether a rollback reverses the order for this object. Other objects, such as a ConfigMap or a
 * SealedSecret, keep the normal order, because the rolled-back pods need the rolled-back content.
 */
function isWorkload({ key, live, manifest }: ObjectState, { snapshot }: PlanContext): boolean {
  if (live === undefined || manifest.hook !== undefined) return false;
  if (isBuiltInKind(live)) return ROLLING_KINDS.has(kindKey(manifest.id));
  const ownsPods = (snapshot.rollouts.get(key)?.owned?.objects.length ?? 0) > 0;
  return ownsPods || declaredVersion(live, snapshot.rules.versionPaths) !== undefined;
}

/**
 * The gates whose order a rollback reverses. A `lockstep` gate usually orders downgrades by
 * comparing versions, but cannot if the dependent's current image tag is not a version number.
 */
const REVERSED_GATES: ReadonlySet<string> = new Set(["rolled-out", "lockstep"]);

/** The edges that a rollback reverses, by target. */
function indexReversibleEdges(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return groupBy(
    edges
      .flatMap(unmergeEdge)
      .filter(({ gate, origin }) => REVERSED_GATES.has(gate.kind) && !origin.startsWith("hook:")),
    ({ target }) => objectKey(target),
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
 * Describes a workload's unfinished rollback. `undefined` if it has rolled back, or if waiting
 * would not help.
 */
function describeUnfinishedRollback(item: ObjectState, context: PlanContext): string | undefined {
  const { memos, rollouts } = context.snapshot;
  if (!isWorkload(item, context) || isObservedOrSkipped(item)) return undefined;
  if (hasChange(item, memos)) {
    return item.history.isRollbackStuck === true ? undefined : "it is not applied yet";
  }
  const rollout = rollouts.get(item.key);
  const isRollingOut =
    rollout !== undefined &&
    (rollout.servedBy !== undefined || mayRunOlderSpec(rollout)) &&
    choosePhase(item, NOTHING_DECIDED, context).phase === "ApplyingChanges";
  return isRollingOut ? "it is rolling out" : undefined;
}

/**
 * Records in the object's history whether its rollback is stuck: held by something that may not end
 * by itself. Its targets then stop waiting for it, because one of them may be the cause. They are
 * planned before it, so they see the record only in the next pass.
 */
export function withRollbackProgress(
  plan: ObjectPlan,
  item: ObjectState,
  context: PlanContext,
): ObjectPlan {
  const wasStuck = item.history.isRollbackStuck === true;
  const isStuck =
    item.isPending && context.snapshot.isRollback === true && isHeldIndefinitely(plan, context);
  if (isStuck === wasStuck) return plan;
  const { isRollbackStuck: _, ...nextHistory } = plan.nextHistory;
  return isStuck
    ? { ...plan, waitsForNextPass: true, nextHistory: { ...nextHistory, isRollbackStuck: true } }
    : { ...plan, nextHistory };
}

function isHeldIndefinitely(plan: ObjectPlan, context: PlanContext): boolean {
  if (plan.error !== undefined || plan.action === "skip") return true;
  if (plan.step !== undefined) return false;
  if (plan.blockers.length === 0) return !plan.waitsForNextPass && plan.action !== "restart";
  return plan.blockers.some((blocker) => mayNeverOpen(blocker, context));
}

function mayNeverOpen({ to, reason, note }: Blocker, { decided, states }: PlanContext): boolean {
  if (reason === "DependentFirst" || reasonInfo(reason).endsBy === "progress") return false;
  const [item, plan] = [states.get(objectKey(to)), decided.get(objectKey(to))];
  // A blocker has a `note` if Lockstep does not change its target, such as a skipped one.
  if (item === undefined || note !== undefined) return true;
  const isStuck = (plan?.nextHistory ?? item.history).isRollbackStuck === true;
  if (reason === "VersionAhead") return isStuck;
  if (reason !== "TargetNotApplied") return true;
  return isStuck || plan === undefined || waitsForRollback(plan);
}
