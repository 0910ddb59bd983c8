import { type Hook, isTestOnly } from "../../manifests/hook-annotations.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isTerminating, refOf, resourceVersionOf, uidOf } from "../../model/object/live-object.ts";
import type { ObjectId, ObjectKey } from "../../model/object/object-id.ts";
import { taskStatusOf } from "../../rollout/hooks/task.ts";
import { because } from "../../rollout/messages/message.ts";
import { listContainers, START_ERRORS } from "../../rollout/pods/containers.ts";
import { conditionStatus } from "../../rollout/status-fields.ts";
import { findFreshQueries } from "../context/endpoints.ts";
import type { PlanContext, Queried } from "../context/plan-context.ts";
import { isOverdue } from "../desired/hook-deadline.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { DELETE_HASH, type OrphanPlan } from "../model/plan.ts";
import { findLive } from "../model/snapshot.ts";
import { findDeleteProtection } from "../policy/keep.ts";

/**
 * Plans the deletes of finished hooks, as their delete policies and TTLs require. These bypass the
 * prune limit, because Git still has the objects.
 */
export function planHookDeletes(context: PlanContext): readonly OrphanPlan[] {
  const { nowMs, staleState } = context.snapshot;
  if (staleState !== undefined) return [];
  return listHooks(context).flatMap((item): OrphanPlan[] => {
    const { ref, live, hook } = item;
    const { refused } = item.history;
    if (live === undefined || (hook?.deleteAtMs ?? Infinity) > nowMs) return [];
    if (!isDeletable(item) || findDeleteProtection(live) !== undefined) return [];
    const plan = { ref, hook: true, blockingStacks: [], requeueAtMs: undefined } as const;
    if (refused?.desiredHash === DELETE_HASH && nowMs < refused.retryAtMs) {
      const hold = because({ code: "DeleteRefused", quote: refused.error.message });
      return [{ ...plan, action: "hold", ...hold, step: undefined }];
    }
    const step = { ref, uid: uidOf(live), resourceVersion: resourceVersionOf(live), after: [] };
    const reason = "the hook has finished, and its delete policy or TTL removes it";
    return [{ ...plan, action: "prune", reason, step: isTerminating(live) ? undefined : step }];
  });
}

function isDeletable({ isMember, mode, skipStatus }: ObjectState): boolean {
  return isMember && mode.mode === "enforce" && skipStatus.skip === undefined;
}

/**
 * Names the hook that pruning waits for, if any. The previous version of the application is in use
 * until all hook Jobs and Pods, other than post hooks, have completed.
 */
export function findPendingHook(context: PlanContext): string | undefined {
  return listHooks(context).find(
    ({ manifest: { hook }, jobOutcome }) =>
      hook?.isTask === true && hook.phase !== "post" && jobOutcome !== "complete",
  )?.key;
}

export function listHooks(context: PlanContext): readonly ObjectState[] {
  return [...context.select(selectHook).keys()].flatMap((key) => context.states.get(key) ?? []);
}

function selectHook(key: ObjectKey, { states }: PlanContext): Hook | undefined {
  return states.get(key)?.manifest.hook;
}

/**
 * Returns the object's id if it is a running Job or Pod, which a delete would interrupt. It stops
 * counting as running once a fresh read confirms that none of its pods can start. A test may always
 * be interrupted.
 */
export function findActiveTask(
  key: ObjectKey,
  context: PlanContext,
): Queried<ObjectId> | undefined {
  const object = findLive(key, context.snapshot);
  if (object === undefined || taskStatusOf(object) !== "running") return undefined;
  if (isTestOnly(object, context.snapshot.rules.profile)) return undefined;
  const ref = refOf(object);
  const allPods =
    ref.id.kind === "Pod" ? [object] : (context.snapshot.rollouts.get(key)?.pods ?? []);
  // A Job keeps the pods of its failed attempts.
  const pods = allPods.filter((pod) => taskStatusOf(pod) !== "failed");
  if (pods.length === 0 || !pods.every(cannotStart)) return { value: ref.id, queries: [] };
  const queries = findFreshQueries(context, [ref]);
  return queries.length === 0 ? undefined : { value: ref.id, queries };
}

/** Like `findActiveTask`, but a hook also stops counting once a fresh read confirms that it is overdue. */
export function findAwaitedHook(
  key: ObjectKey,
  context: PlanContext,
): Queried<ObjectId> | undefined {
  const object = findLive(key, context.snapshot);
  const task = findActiveTask(key, context);
  if (object === undefined || !isOverdue(object, context.snapshot)) return task;
  const queries = findFreshQueries(context, [refOf(object)]);
  return task === undefined || queries.length === 0 ? undefined : { ...task, queries };
}

/**
 * Whether a pod cannot start and runs no container, so that deleting it interrupts nothing. A
 * sidecar only serves the others, so it may run. If it keeps crashing, they do not start.
 */
function cannotStart(pod: JsonObject): boolean {
  if (conditionStatus(pod, "PodScheduled") === "False") return true;
  const containers = listContainers(pod);
  return (
    containers.some(
      ({ role, state }) =>
        START_ERRORS.has(state) || (role === "sidecar" && state === "CrashLoopBackOff"),
    ) && containers.every(({ role, state }) => role === "sidecar" || state !== "Running")
  );
}
