import type { JsonObject } from "../../object/json.ts";
import { isBuiltInKind, workloadFamilyOf } from "../../object/kind-family.ts";
import { type ObjectKey, objectKey } from "../../object/object-id.ts";
import { mayRunOlderSpec } from "../../rollout/pods/revisions.ts";
import { isSameVersion } from "../../rollout/versions/version.ts";
import { isFresh, restsAsItIs, type World } from "../context/world.ts";
import type { ObjectPlan } from "../model/plan.ts";
import { isBlocked } from "../model/plan.ts";
import { mayUseOrphan } from "./unready-resources.ts";

/**
 * A workload or custom object whose change is not rolled out may still use what Git dropped together with the reference to it:
 * its live object no longer tells, its pods may. The cache may say so; of what this commit changed, only a fresh read denies it. Those
 * are asked for in one round, once the cache knows of nothing any more.
 *
 * @param waiting Objects whose change waits for a delete, and so cannot hold it.
 * @returns what an orphan waits for.
 */
export function findUnsettled(
  world: World,
  waiting: ReadonlySet<ObjectPlan>,
): (orphan: JsonObject) => string | undefined {
  const running = world
    .findPlans(runsSomething)
    .filter((plan) => isOurs(plan, world) && !waiting.has(plan));
  const moving = running.find((plan) => !isAtRest(plan, world));
  const changed = running.filter((plan) => isOnlyUnready(plan, world) && mayBeBehind(plan, world));
  let unread: readonly ObjectPlan[] | undefined;
  return (orphan) => {
    // Not `find`: all resources ask their queries in one round.
    let holders: readonly ObjectPlan[] =
      moving === undefined ? changed.filter((plan) => mayUseOrphan(plan, orphan, world)) : [moving];
    if (holders.length === 0) {
      unread ??= findUnread(running, world);
      holders = unread;
    }
    const [holder] = holders;
    return (
      holder &&
      `waits for ${objectKey(holder.ref.id)}, which may use it until its rollout completes`
    );
  };
}

/** What is not there, or belongs to somebody else, has no pods of ours; what is made again as an earlier commit had it will have. */
function isOurs({ ref, step }: ObjectPlan, { cases, look }: World): boolean {
  const item = cases.get(objectKey(ref.id));
  if (item === undefined || item.isOwnedByOther) return false;
  return item.live !== undefined || (step !== undefined && step.revision !== look.desired.revision);
}

/** The objects that are held behind one of the targets, directly or not. */
export function findHeldBehind(
  world: World,
  targets: Iterable<ObjectKey>,
): ReadonlySet<ObjectPlan> {
  const keys = new Set<ObjectKey>(targets);
  const held = new Set<ObjectPlan>();
  const blocked = world.findPlans(isBlocked);
  for (let size = -1; size < held.size; ) {
    size = held.size;
    for (const plan of blocked) {
      if (!plan.blockers.some(({ to }) => keys.has(objectKey(to)))) continue;
      keys.add(objectKey(plan.ref.id));
      held.add(plan);
    }
  }
  return held;
}

function runsSomething({ ref }: ObjectPlan): boolean {
  const { group, kind } = ref.id;
  const body = { apiVersion: `${group}/v1`, kind };
  return workloadFamilyOf(body) !== undefined || !isBuiltInKind(body);
}

function isAtRest(plan: ObjectPlan, world: World): boolean {
  if (isOnlyObserved(plan)) return restsAsItIs(plan.ref.id, world);
  if (plan.step !== undefined) return false;
  return ["Ready", "Done", "Skipped"].includes(plan.phase) || isOnlyUnready(plan, world);
}

function mayBeBehind({ ref }: ObjectPlan, { look }: World): boolean {
  const reading = look.readings.get(objectKey(ref.id));
  return reading !== undefined && mayRunOlderSpec(reading);
}

/** Applied and unhealthy, with nothing older known to run. For a custom resource, `mayUseOrphan` looks closer. */
function isOnlyUnready({ ref, phase, refusal, version }: ObjectPlan, { look }: World): boolean {
  if ((phase !== "ApplyingChanges" && phase !== "Stalled") || refusal !== undefined) return false;
  const reading = look.readings.get(objectKey(ref.id));
  return (
    reading !== undefined &&
    (!isBuiltInKind(reading.object) || !mayRunOlderSpec(reading)) &&
    version.running.every((each) => isSameVersion(each, version.declared ?? each))
  );
}

/** What this commit changed and nobody has read for this decision; asks for all of it. */
function findUnread(resting: readonly ObjectPlan[], world: World): readonly ObjectPlan[] {
  const { revision } = world.look.desired;
  return resting
    .filter(
      (plan) =>
        (plan.appliedRevision === revision && plan.phase === "Ready") || isOnlyUnready(plan, world),
    )
    .filter((plan) => !isOnlyObserved(plan) && !isFresh(world, [plan.ref]));
}

/** Its change never comes: what it uses is what its live object says. */
function isOnlyObserved({ mode, step }: ObjectPlan): boolean {
  return mode.mode === "observe" && step === undefined;
}
