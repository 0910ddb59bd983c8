import { cannotStart, statusOf } from "../../hooks/task.ts";
import { type Hook, isHookTask } from "../../manifest/hook-annotations.ts";
import { textAt } from "../../object/json.ts";
import { idOf, isTerminating, resourceVersionOf, uidOf } from "../../object/live-object.ts";
import type { ObjectId, ObjectKey } from "../../object/object-id.ts";
import { findFreshQueries, type Queried, type World } from "../context/world.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { findLive } from "../model/look.ts";
import { DELETE_HASH, type OrphanPlan } from "../model/plan.ts";
import { findKeepingMark } from "../policy/keep.ts";

/** The deletes that delete policies and TTLs ask for. They bypass the prune limit, because Git still has the objects. */
export function planHookDeletes(world: World): readonly OrphanPlan[] {
  const { nowMs } = world.look;
  return listHooks(world).flatMap((item): OrphanPlan[] => {
    const { ref, live, hook } = item;
    const { refused } = item.memory;
    if (live === undefined || (hook?.deleteAtMs ?? Infinity) > nowMs) return [];
    if (!isDeletable(item) || findKeepingMark(live) !== undefined) return [];
    const plan = {
      ref,
      hook: true,
      behind: [],
      lookAgainAtMs: undefined,
      step: undefined,
    } as const;
    if (refused?.intentHash === DELETE_HASH && nowMs < refused.retryAtMs) {
      return [{ ...plan, action: "hold", reason: refused.refusal.message }];
    }
    const step = { ref, uid: uidOf(live), resourceVersion: resourceVersionOf(live), after: [] };
    const reason = "the hook has finished, and its delete policy or TTL removes it";
    return [{ ...plan, action: "prune", reason, step: isTerminating(live) ? undefined : step }];
  });
}

function isDeletable({ isMember, mode, skipping }: ObjectCase): boolean {
  return isMember && mode.mode === "enforce" && skipping.skip === undefined;
}

/** Why no orphan may be pruned yet: the previous version is in use until the hooks before the rollout have completed. */
export function findHookHold(world: World): string | undefined {
  const open = listHooks(world).find(
    ({ manifest: { hook }, ended }) =>
      hook?.isTask === true && hook.phase !== "post" && ended !== "complete",
  );
  return open && `waits for the hook ${open.key} to complete`;
}

function listHooks(world: World): readonly ObjectCase[] {
  return [...world.select(selectHook).keys()].flatMap((key) => world.cases.get(key) ?? []);
}

function selectHook(key: ObjectKey, { cases }: World): Hook | undefined {
  return cases.get(key)?.manifest.hook;
}

/** The id of a live task that must not be deleted yet. Only a fresh read can show that its pods are unable to start. */
export function findActiveTask(key: ObjectKey, world: World): Queried<ObjectId> | undefined {
  const object = findLive(key, world.look);
  if (object === undefined) return undefined;
  if ((!world.cases.has(key) && !isHookTask(object)) || statusOf(object) !== "running") {
    return undefined;
  }
  const ref = { id: idOf(object), apiVersion: textAt(object, "apiVersion") ?? "" };
  const pods = ref.id.kind === "Pod" ? [object] : (world.look.readings.get(key)?.pods ?? []);
  if (pods.length === 0 || !pods.every(cannotStart)) return { value: ref.id, queries: [] };
  const queries = findFreshQueries(world, [ref]);
  return queries.length === 0 ? undefined : { value: ref.id, queries };
}
