import { compareText } from "../../base/text.ts";
import { findComponents } from "../../graph/order/components.ts";
import { findCycles } from "../../graph/order/cycles.ts";
import { explainDeadlock, type FirmWait } from "../../messages/blockers.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../object/object-id.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import { findLockstepInto, restsAsItIs, type World } from "../context/world.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import type { ObjectPlan, OrphanPlan } from "../model/plan.ts";
import { isBlocked } from "../model/plan.ts";
import { findOutageDeadlocks } from "../webhooks/deadlocks.ts";

/** By member, what is to be known: the circle, and how a person ends it. */
export type Deadlocks = ReadonlyMap<ObjectKey, string>;

const NONE: Deadlocks = new Map();

/** The waits that only a person can end: cycles of held objects, and repairs that the outage itself prevents. */
export function findDeadlocks(world: World, orphans: readonly OrphanPlan[]): Deadlocks {
  if (world.look.isSuspended === true || world.questions.size > 0) return NONE;
  return new Map([...findWaitCycles(world, orphans), ...findOutageDeadlocks(world, orphans)]);
}

/**
 * Objects each of which waits, by whatever way, for itself, so that no order of writes satisfies all of them. Git refuses a cycle of
 * its edges; this one is closed by what runs: a target that waits for its dependents under rule (L), or an orphan for those who
 * still use it.
 *
 * Never told of a circle in which anything may still move by itself.
 */
function findWaitCycles(world: World, orphans: readonly OrphanPlan[]): Deadlocks {
  if (!mayBeClosed(world)) return NONE;
  const waits = keepStuck(findFirmWaits(world, orphans), world);
  const successors = new Map(
    [...waits].map(([key, all]) => [key, all.map(({ target }) => objectKey(target))]),
  );
  const knots = findComponents(successors).filter(({ length }) => length > 1);
  return new Map(knots.flatMap((members) => nameKnot(members, waits)));
}

/** Where nobody waits under rule (L), all waits are edges of Git, and orphans wait for others only. */
function mayBeClosed(world: World): boolean {
  return world.findPlans(waitsForDependent).length > 0;
}

function waitsForDependent({ blockers }: ObjectPlan): boolean {
  return blockers.some(({ reason }) => reason === "VersionAhead");
}

/** Those that stay held whatever the others may do: each waits for another of them. Targets come first, so a chain ends in one round. */
function keepStuck(found: Waits, world: World): Waits {
  const stuck = new Map(found);
  for (let size = -1; size !== stuck.size; ) {
    size = stuck.size;
    for (const [key, all] of found) if (!all.some(isFirm)) stuck.delete(key);
  }
  return new Map([...stuck].map(([key, all]) => [key, all.filter(isFirm).toSorted(byTarget)]));

  function isFirm({ reason, target }: FirmWait): boolean {
    const key = objectKey(target);
    return stuck.has(key) && !(reason === "TargetNotApplied" && mayBePassed(key, stuck, world));
  }
}

/** Each member with a circle that it is on, or with the first where it is on none that is named. */
function nameKnot(
  members: readonly ObjectKey[],
  waits: Waits,
): readonly (readonly [ObjectKey, string])[] {
  const keys = members.toSorted(compareText);
  const circles = findCycles(keys, (key) => waits.get(key) ?? []).map((circle) => ({
    keys: new Set(circle.map(({ dependent }) => objectKey(dependent))),
    text: explainDeadlock(circle),
  }));
  return keys.flatMap((key) => {
    const circle = circles.find((each) => each.keys.has(key)) ?? circles[0];
    return circle === undefined ? [] : [[key, circle.text] as const];
  });
}

function byTarget(a: FirmWait, b: FirmWait): number {
  return compareText(objectKey(a.target), objectKey(b.target));
}

/** By object. */
type Waits = ReadonlyMap<ObjectKey, readonly FirmWait[]>;

/**
 * Of each object that is held and of which nothing moves by itself: the waits that end with a write of another such object,
 * and with nothing else that is to be expected.
 */
function findFirmWaits(world: World, orphans: readonly OrphanPlan[]): Waits {
  const held = world.findPlans(isBlocked).map((plan) => {
    const key = objectKey(plan.ref.id);
    return [key, waitsOf(key, plan, world)] as const;
  });
  const ids = new Map(orphans.map(({ ref }) => [objectKey(ref.id), ref.id] as const));
  const going = orphans.map(
    (orphan) => [objectKey(orphan.ref.id), waitsOfOrphan(orphan, ids, world)] as const,
  );
  return new Map([...held, ...going].filter(([, waits]) => waits.length > 0));
}

function waitsOf(key: ObjectKey, plan: ObjectPlan, world: World): readonly FirmWait[] {
  const item = world.cases.get(key);
  if (item === undefined || !isHeldFirmly(plan) || !isStill(item, world)) return [];
  const { id } = plan.ref;
  const others = plan.blockers.length - 1;
  return plan.blockers
    .filter(({ note, reason }) => note === undefined && reasonInfo(reason).endsBy === "write")
    .map(({ to, gate, origin, reason }) => {
      const isOfTarget = reason === "VersionAhead";
      return { dependent: id, target: to, gate, origin, reason, isOfTarget, others };
    });
}

/** It is held, and no write of it, its change or another one, goes now or is to come. */
function isHeldFirmly(plan: ObjectPlan): boolean {
  const isHeld = plan.phase === "DelayingChanges" && plan.action === "hold";
  const isToRevert = plan.isUnsettled || plan.drifts.some(({ action }) => action !== "ignored");
  return isHeld && !isToRevert;
}

/** Nothing of it is there, or all of it is rolled out: what it runs changes with its next write only. */
function isStill({ key, manifest }: ObjectCase, world: World): boolean {
  const isAbsent = world.look.sightings.get(key)?.kind === "absent";
  return isAbsent || restsAsItIs(manifest.id, world);
}

/** An orphan goes once those are written that Git still has and that only in the cluster say that they need it. */
function waitsOfOrphan(
  { action, lookAgainAtMs, ref, waits = [] }: OrphanPlan,
  ids: ReadonlyMap<ObjectKey, ObjectId>,
  world: World,
): readonly FirmWait[] {
  if (action !== "hold" || lookAgainAtMs !== undefined || !restsAsItIs(ref.id, world)) return [];
  return waits.flatMap((by): readonly FirmWait[] => {
    const target = ids.get(by) ?? world.cases.get(by)?.manifest.id;
    if (target === undefined || isNeededInGit(ref.id, by, world)) return [];
    const wait = { gate: "its deletion", origin: "", reason: undefined, isOfTarget: true };
    return [{ dependent: ref.id, target, ...wait, others: waits.length - 1 }];
  });
}

/** Only another commit ends that. */
function isNeededInGit(id: ObjectId, by: ObjectKey, { edgesFrom }: World): boolean {
  return (edgesFrom.get(by) ?? []).some(({ target }) => objectKey(target) === objectKey(id));
}

/**
 * Whether the gates that wait for a target's own change may let their dependents by: they do once that change itself waits for a
 * dependent under rule (L). That comes about by dependents that move, now or later.
 *
 * @param stuck Objects of which no write is to be expected.
 */
function mayBePassed(
  key: ObjectKey,
  stuck: ReadonlyMap<ObjectKey, unknown>,
  world: World,
): boolean {
  if (world.cases.get(key)?.live === undefined) return false;
  const dependents = findLockstepInto(world, key).map(({ dependent }) => objectKey(dependent));
  return dependents.some((each) => !stuck.has(each) && mayMove(each, world));
}

function mayMove(key: ObjectKey, { cases, decided }: World): boolean {
  const plan = decided.get(key);
  return plan === undefined || plan.step !== undefined || cases.get(key)?.isPending !== false;
}
