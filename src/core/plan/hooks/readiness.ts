import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Condition } from "../model/plan.ts";

/** How long a workload may make no progress before the post hooks of an install start without it. */
const NO_PROGRESS_WAIT_MS = 30_000;

/**
 * Lets a Helm post hook start before the chart's other objects are ready: at once with
 * `helm.wait: false`, and during an install once those objects stop making progress. Helm does not
 * wait by default, so a chart's pods may become ready only after the hook has run. The hook still
 * waits until the objects are applied.
 */
export function withoutReadinessWaits(
  item: ObjectState,
  edges: readonly Edge[],
  context: PlanContext,
): readonly Edge[] {
  if (!isHelmPostHook(item)) return edges;
  const { nowMs, rules } = context.snapshot;
  return edges.map((edge) => {
    if (!waitsForMainObject(edge.origin, edge.target, context)) return edge;
    const stuckAtMs =
      item.hook?.isInstall === true ? findStuckTime(edge.target, context) : undefined;
    const isWaitOver = rules.startsPostHooksAtOnce === true || nowMs >= (stuckAtMs ?? Infinity);
    return isWaitOver ? { ...edge, gate: { kind: "exists" } } : edge;
  });
}

/**
 * Explains a Helm post hook's wait for unready objects. During an install, `untilMs` is when the
 * first of them counts as stuck.
 */
export function describeReadinessWait(
  item: ObjectState,
  blockers: readonly Blocker[],
  context: PlanContext,
): { readonly condition: Condition; readonly untilMs?: number } | undefined {
  if (!isHelmPostHook(item)) return undefined;
  const stuckTimesMs = blockers
    .filter(({ origin, to, gate }) => gate !== "exists" && waitsForMainObject(origin, to, context))
    .flatMap(({ to }) => findStuckTime(to, context) ?? []);
  if (stuckTimesMs.length === 0) return undefined;
  if (item.hook?.isInstall !== true) {
    const message =
      "it starts when the workloads are ready; if they need it first, set helm.wait: false";
    return { condition: { type: "Hook", message } };
  }
  const message = `it starts when the workloads are ready or have made no progress for ${NO_PROGRESS_WAIT_MS / 1_000} seconds`;
  return { condition: { type: "Waiting", message }, untilMs: Math.min(...stuckTimesMs) };
}

function isHelmPostHook({ manifest: { hook } }: ObjectState): boolean {
  return hook?.tool === "helm" && hook.phase === "post" && !hook.isTest;
}

function waitsForMainObject(origin: string, target: ObjectId, { states }: PlanContext): boolean {
  return origin === "hook:post" && states.get(objectKey(target))?.manifest.hook === undefined;
}

/**
 * The time at which an applied object that is not ready counts as stuck. `undefined` if the object is ready or
 * not applied.
 */
function findStuckTime(id: ObjectId, { decided }: PlanContext): number | undefined {
  const progress = decided.get(objectKey(id))?.nextHistory.progress;
  return progress && progress.sinceMs + NO_PROGRESS_WAIT_MS;
}
