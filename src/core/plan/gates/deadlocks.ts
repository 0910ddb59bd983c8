import { mapValues } from "../../model/base/collections.ts";
import { compareText } from "../../model/base/text.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { findStronglyConnectedComponents } from "../../rollout/graph/order/components.ts";
import { findCycles } from "../../rollout/graph/order/cycles.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import { isLiveRolledOut } from "../context/endpoints.ts";
import { findLockstepEdgesTo } from "../context/live-edges.ts";
import { type PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { isBlocked, isTolerated, type ObjectPlan, type OrphanPlan } from "../model/plan.ts";
import { findOutageDeadlocks } from "../webhooks/deadlocks.ts";
import { explainDeadlock, type PermanentWait } from "./deadlock-advice.ts";
import { findInvalidVersionHolds } from "./invalid-versions.ts";

/** For each deadlocked object, a message that describes the cycle and how to break it. */
export type Deadlocks = ReadonlyMap<ObjectKey, string>;

const NO_DEADLOCKS: Deadlocks = new Map();

/**
 * Finds the waits that only a user can end: cycles of held objects, targets without a valid
 * version, and admission webhooks whose outage blocks their own repair.
 */
export function findDeadlocks(context: PlanContext, orphans: readonly OrphanPlan[]): Deadlocks {
  if (context.snapshot.isSuspended === true || context.queries.size > 0) return NO_DEADLOCKS;
  return new Map([
    ...findWaitCycles(context, orphans),
    ...findInvalidVersionHolds(context),
    ...findOutageDeadlocks(context, orphans),
  ]);
}

/**
 * Finds objects that wait for themselves through others, so that no order of writes satisfies them
 * all. A cycle in Git is rejected earlier. The cycles found here need a wait that comes from live
 * state: a downgrade that waits for its dependents, or an orphan that waits for its users. A cycle
 * is not reported while any of its objects may still make progress.
 */
function findWaitCycles(context: PlanContext, orphans: readonly OrphanPlan[]): Deadlocks {
  // Every cycle requires a held downgrade. All other waits follow Git's acyclic edges, or start at
  // an orphan.
  if (context.findPlans(waitsForDependent).length === 0) return NO_DEADLOCKS;
  const waits = filterStuck(findPermanentWaits(context, orphans), context);
  const successors = mapValues(waits, (each) => each.map(({ target }) => objectKey(target)));
  const components = findStronglyConnectedComponents(successors).filter(({ length }) => length > 1);
  return new Map(components.flatMap((component) => describeComponent(component, waits)));
}

function waitsForDependent({ blockers }: ObjectPlan): boolean {
  return blockers.some(({ reason }) => reason === "VersionAhead");
}

/**
 * Keeps the stuck objects: those that wait for another stuck object. The map lists targets before
 * their dependents, so a chain that is not stuck is removed in one iteration.
 */
function filterStuck(candidateWaits: Waits, context: PlanContext): Waits {
  const stuck = new Map(candidateWaits);
  for (let size = -1; size !== stuck.size;) {
    size = stuck.size;
    for (const [key, objectWaits] of candidateWaits) {
      if (!objectWaits.some(isStuckWait)) stuck.delete(key);
    }
  }
  return mapValues(stuck, (objectWaits) => objectWaits.filter(isStuckWait).toSorted(byTarget));

  function isStuckWait({ reason, target }: PermanentWait): boolean {
    const key = objectKey(target);
    return stuck.has(key) && !(reason === "TargetNotApplied" && mayBeBypassed(key, stuck, context));
  }
}

/**
 * Pairs each object of a strongly connected component with the message of a cycle that it is on, or
 * else of the first cycle.
 */
function describeComponent(
  component: readonly ObjectKey[],
  waits: Waits,
): readonly (readonly [ObjectKey, string])[] {
  const keys = component.toSorted(compareText);
  const cycles = findCycles(keys, (key) => waits.get(key) ?? []).map((cycle) => ({
    keys: new Set(cycle.map(({ dependent }) => objectKey(dependent))),
    text: explainDeadlock(cycle),
  }));
  return keys.flatMap((key) => {
    const cycle = cycles.find((each) => each.keys.has(key)) ?? cycles[0];
    return cycle === undefined ? [] : [[key, cycle.text] as const];
  });
}

function byTarget(a: PermanentWait, b: PermanentWait): number {
  return compareText(objectKey(a.target), objectKey(b.target));
}

/** For each object, the waits that only a write of another object can end. */
type Waits = ReadonlyMap<ObjectKey, readonly PermanentWait[]>;

/** The waits of the held objects and orphans that cannot progress by themselves. */
function findPermanentWaits(context: PlanContext, orphans: readonly OrphanPlan[]): Waits {
  const heldObjectWaits = context.findPlans(isBlocked).map((plan) => {
    const key = objectKey(plan.ref.id);
    return [key, waitsOf(key, plan, context)] as const;
  });
  const orphanIds = new Map(orphans.map(({ ref }) => [objectKey(ref.id), ref.id] as const));
  const orphanWaits = orphans.map(
    (orphan) => [objectKey(orphan.ref.id), waitsOfOrphan(orphan, orphanIds, context)] as const,
  );
  return new Map([...heldObjectWaits, ...orphanWaits].filter(([, waits]) => waits.length > 0));
}

function waitsOf(key: ObjectKey, plan: ObjectPlan, context: PlanContext): readonly PermanentWait[] {
  const item = context.states.get(key);
  if (item === undefined || !isHeldWithoutRevert(plan) || !isAbsentOrRolledOut(item, context)) {
    return [];
  }
  const { id } = plan.ref;
  const otherGateCount = plan.blockers.length - 1;
  // A blocker has a `note` if Lockstep does not update its target, so no write would end that wait.
  return plan.blockers
    .filter(({ note, reason }) => note === undefined && reasonInfo(reason).endsBy === "write")
    .map(({ to, gate, origin, reason }) => {
      const isReverse = reason === "VersionAhead";
      return { dependent: id, target: to, gate, origin, reason, isReverse, otherGateCount };
    });
}

function isHeldWithoutRevert(plan: ObjectPlan): boolean {
  const isHeld = plan.phase === "DelayingChanges" && plan.action === "hold";
  const mayNeedRevert = plan.isDriftUnknown || !plan.drifts.every(isTolerated);
  return isHeld && !mayNeedRevert;
}

/** Whether the object is absent or rolled out, so that only a write can change its version. */
function isAbsentOrRolledOut({ key, manifest }: ObjectState, context: PlanContext): boolean {
  const isAbsent = context.snapshot.observations.get(key)?.kind === "absent";
  return isAbsent || isLiveRolledOut(manifest.id, context);
}

/**
 * An orphan waits for each object that still refers to it. Returns the waits that a write can end:
 * those where the reference is no longer in Git.
 */
function waitsOfOrphan(
  { action, requeueAtMs, ref, waits = [] }: OrphanPlan,
  orphanIds: ReadonlyMap<ObjectKey, ObjectId>,
  context: PlanContext,
): readonly PermanentWait[] {
  if (action !== "hold" || requeueAtMs !== undefined || !isLiveRolledOut(ref.id, context)) {
    return [];
  }
  return waits.flatMap((dependentKey): readonly PermanentWait[] => {
    const target = orphanIds.get(dependentKey) ?? context.states.get(dependentKey)?.manifest.id;
    if (target === undefined || isNeededInGit(ref.id, dependentKey, context)) return [];
    const wait = { gate: "its deletion", origin: "", reason: undefined, isReverse: true };
    return [{ dependent: ref.id, target, ...wait, otherGateCount: waits.length - 1 }];
  });
}

/** Whether the dependent's manifest refers to the orphan. Only a new commit ends that wait. */
function isNeededInGit(id: ObjectId, dependentKey: ObjectKey, { edgesFrom }: PlanContext): boolean {
  return (edgesFrom.get(dependentKey) ?? []).some(
    ({ target }) => objectKey(target) === objectKey(id),
  );
}

/**
 * Whether a gate may open before this target's change is applied. Gates do not wait for a held
 * downgrade, and the change can become one only if a dependent of the target can still change.
 *
 * @param stuck Objects for which no write is expected.
 */
function mayBeBypassed(
  key: ObjectKey,
  stuck: ReadonlyMap<ObjectKey, unknown>,
  context: PlanContext,
): boolean {
  if (context.states.get(key)?.live === undefined) return false;
  const dependents = findLockstepEdgesTo(context, key).map(({ dependent }) => objectKey(dependent));
  return dependents.some((each) => !stuck.has(each) && mayChange(each, context));
}

function mayChange(key: ObjectKey, { states, decided }: PlanContext): boolean {
  const plan = decided.get(key);
  return plan === undefined || plan.step !== undefined || states.get(key)?.isPending !== false;
}
