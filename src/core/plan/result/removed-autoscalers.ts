import { indexAutoscalers, isAutoscaler } from "../../drift/unmanaged/autoscalers.ts";
import { findUnmanaged } from "../../drift/unmanaged/unmanaged-path.ts";
import { formatLocation, type Warning } from "../../manifests/manifest.ts";
import { valueAt } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { OrphanPlan } from "../model/plan.ts";
import { findLive } from "../model/snapshot.ts";

/**
 * Warns about workloads whose replicas return to Git's value when their autoscaler is pruned. The plan
 * has no step for that, because the autoscaler still exists.
 */
export function warnOfRemovedAutoscalers(
  orphans: readonly OrphanPlan[],
  { snapshot, states }: PlanContext,
): readonly Warning[] {
  const removed = orphans
    .filter(({ action, ref }) => action !== "keep" && isAutoscaler(ref.id))
    .map(({ ref }) => findLive(objectKey(ref.id), snapshot))
    .filter((live) => live !== undefined);
  return [...indexAutoscalers(removed)].flatMap(([key, scalers]) => {
    const state = states.get(key);
    if (state?.mode.mode !== "enforce") return [];
    const remaining = state.unmanaged.paths.filter(
      ({ controllerOrRule }) => !scalers.some((each) => each === controllerOrRule),
    );
    if (findUnmanaged(remaining, "/spec/replicas") !== undefined) return [];
    const live = valueAt(state.live, "spec", "replicas");
    const inGit = valueAt(state.manifest.body, "spec", "replicas");
    if (typeof live !== "number" || typeof inGit !== "number" || live === inGit) return [];
    return {
      where: formatLocation(state.manifest.location),
      what: `spec.replicas of ${key} goes from ${live} to ${inGit} once its autoscaler is deleted; to keep the count, set it to ${live} in the same commit`,
    };
  });
}
