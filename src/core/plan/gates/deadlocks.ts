import { compareText } from "../../model/base/text.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { explainDeadlock, type PermanentWait } from "../../report/messages/blockers.ts";
import { findComponents } from "../../rollout/graph/order/components.ts";
import { findCycles } from "../../rollout/graph/order/cycles.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import { findLockstepEdgesTo, isLiveRolledOut, type PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { ObjectPlan, OrphanPlan } from "../model/plan.ts";
import { isBlocked } from "../model/plan.ts";
import { findOutageDeadlocks } from "../webhooks/deadlocks.ts";

/** By member, what is to be known: the circle, and how a person ends it. */
export type Deadlocks = ReadonlyMap<ObjectKey, string>;

const NONE: Deadlocks = new Map();

/** The waits that only a person can end: cycles of held objects, and repairs that the outage itself prevents. */
export function findDeadlocks(context: PlanContext, orphans: readonly OrphanPlan[]): Deadlocks {
  if (context.snapshot.isSuspended === true || context.queries.size > 0) return NONE;
  return new Map([...findWaitCycles(context, orphans), ...findOutageDeadlocks(context, orphans)]);
}

/**
 * Objects each of which waits, by whatever way, for itself, so that no order of writes satisfies all of them. Git refuses a cycle of
 * its edges; this one is closed by what runs: a target that waits for its dependents under rule (L), or an orphan for those who
 * still use it.
 *
 * Never told of a circle in which anything may still move by itself.
 */
function findWaitCycles(context: PlanContext, orphans: readonly OrphanPlan[]): Deadlocks {
  if (!mayHaveCycle(context)) return NONE;
  const waits = filterStuck(findPermanentWaits(context, orphans), context);
  const successors = new Map(
    [...waits].map(([key, all]) => [key, all.map(({ target }) => objectKey(target))]),
  );
  const cycles = findComponents(successors).filter(({ length }) => length > 1);
  return new Map(cycles.flatMap((members) => describeComponent(members, waits)));
}

/** Where nobody waits under rule (L), all waits are edges of Git, and orphans wait for others only. */
function mayHaveCycle(context: PlanContext): boolean {
  return context.findPlans(waitsForDependent).length > 0;
}

function waitsForDependent({ blockers }: ObjectPlan): boolean {
  return blockers.some(({ reason }) => reason === "VersionAhead");
}

/** Those that stay held whatever the others may do: each waits for another of them. Targets come first, so a chain ends in one round. */
function filterStuck(found: Waits, context: PlanContext): Waits {
  const stuck = new Map(found);
  for (let size = -1; size !== stuck.size; ) {
    size = stuck.size;
    for (const [key, all] of found) if (!all.some(isPermanent)) stuck.delete(key);
  }
  return new Map([...stuck].map(([key, all]) => [key, all.filter(isPermanent).toSorted(byTarget)]));

  function isPermanent({ reason, target }: PermanentWait): boolean {
    const key = objectKey(target);
    return stuck.has(key) && !(reason === "TargetNotApplied" && mayBeBypassed(key, stuck, context));
  }
}

/** Each member with a circle that it is on, or with the first where it is on none that is named. */
function describeComponent(
  members: readonly ObjectKey[],
  waits: Waits,
): readonly (readonly [ObjectKey, string])[] {
  const keys = members.toSorted(compareText);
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

/** By object. */
type Waits = ReadonlyMap<ObjectKey, readonly PermanentWait[]>;

/**
 * Of each object that is held and of which nothing moves by itself: the waits that end with a write of another such object,
 * and with nothing else that is to be expected.
 */
function findPermanentWaits(context: PlanContext, orphans: readonly OrphanPlan[]): Waits {
  const held = context.findPlans(isBlocked).map((plan) => {
    const key = objectKey(plan.ref.id);
    return [key, waitsOf(key, plan, context)] as const;
  });
  const ids = new Map(orphans.map(({ ref }) => [objectKey(ref.id), ref.id] as const));
  const prunable = orphans.map(
    (orphan) => [objectKey(orphan.ref.id), waitsOfOrphan(orphan, ids, context)] as const,
  );
  return new Map([...held, ...prunable].filter(([, waits]) => waits.length > 0));
}

function waitsOf(key: ObjectKey, plan: ObjectPlan, context: PlanContext): readonly PermanentWait[] {
  const item = context.states.get(key);
  if (item === undefined || !isHeldPermanently(plan) || !isStable(item, context)) return [];
  const { id } = plan.ref;
  const others = plan.blockers.length - 1;
  return plan.blockers
    .filter(({ note, reason }) => note === undefined && reasonInfo(reason).endsBy === "write")
    .map(({ to, gate, origin, reason }) => {
      const isOfTarget = reason === "VersionAhead";
      return { dependent: id, target: to, gate, origin, reason, isReverse: isOfTarget, others };
    });
}

/** It is held, and no write of it, its change or another one, goes now or is to come. */
function isHeldPermanently(plan: ObjectPlan): boolean {
  const isHeld = plan.phase === "DelayingChanges" && plan.action === "hold";
  const isToRevert = plan.isDriftUnknown || plan.drifts.some(({ action }) => action !== "ignored");
  return isHeld && !isToRevert;
}

/** Nothing of it is there, or all of it is rolled out: what it runs changes with its next write only. */
function isStable({ key, manifest }: ObjectState, context: PlanContext): boolean {
  const isAbsent = context.snapshot.observations.get(key)?.kind === "absent";
  return isAbsent || isLiveRolledOut(manifest.id, context);
}

/** An orphan goes once those are written that Git still has and that only in the cluster say that they need it. */
function waitsOfOrphan(
  { action, requeueAtMs, ref, waits = [] }: OrphanPlan,
  ids: ReadonlyMap<ObjectKey, ObjectId>,
  context: PlanContext,
): readonly PermanentWait[] {
  if (action !== "hold" || requeueAtMs !== undefined || !isLiveRolledOut(ref.id, context))
    return [];
  return waits.flatMap((by): readonly PermanentWait[] => {
    const target = ids.get(by) ?? context.states.get(by)?.manifest.id;
    if (target === undefined || isNeededInGit(ref.id, by, context)) return [];
    const wait = { gate: "its deletion", origin: "", reason: undefined, isReverse: true };
    return [{ dependent: ref.id, target, ...wait, others: waits.length - 1 }];
  });
}

/** Only another commit ends that. */
function isNeededInGit(id: ObjectId, by: ObjectKey, { edgesFrom }: PlanContext): boolean {
  return (edgesFrom.get(by) ?? []).some(({ target }) => objectKey(target) === objectKey(id));
}

/**
 * Whether the gates that wait for a target's own change may let their dependents by: they do once that change itself waits for a
 * dependent under rule (L). That comes about by dependents that move, now or later.
 *
 * @param stuck Objects of which no write is to be expected.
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
