import type { Memos } from "../../model/base/memoize.ts";
import { parseObjectId } from "../../model/object/object-id.ts";
import type { VersionPaths } from "../../rollout/graph/declared-version.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { groupPods } from "../inspection.ts";

/** Their pods come and go, and a failed one stays, so they say nothing about what is serving. */
const BATCH_KINDS: ReadonlySet<string | undefined> = new Set(["Job", "CronJob"]);

export function isBatch({ conditions, id, phase }: ObjectStatus): boolean {
  const runsOnce = phase === "Done" || conditions.some(({ type }) => type === "Hook");
  return runsOnce || BATCH_KINDS.has(parseObjectId(id)?.kind);
}

function listActivePods(rollout: RolloutStatus, paths: VersionPaths): readonly [string, string][] {
  return groupPods(rollout, paths, String)
    .flatMap(({ pods }) => pods)
    .filter(({ condition }) => condition !== "completed")
    .map(({ condition, name, namespace }) => [`${namespace}/${name}`, condition]);
}

/** The pods of a stack's workloads. The field is absent if there are none. */
export function countPods(
  objects: readonly ObjectStatus[],
  rollouts: ReadonlyMap<string, RolloutStatus>,
  paths: VersionPaths,
  memos: Memos,
): Pick<StackStatus, "pods"> {
  // An operator's resource and its workload may both be in the stack.
  const conditions = new Map<string, string>();
  for (const object of objects) {
    const rollout = rollouts.get(object.id);
    if (!(rollout?.pods.length || rollout?.owned) || isBatch(object)) continue;
    const pods = memos.call(listActivePods, rollout, paths);
    for (const [pod, condition] of pods) conditions.set(pod, condition);
  }
  const ready = [...conditions.values()].filter((each) => each === "ready").length;
  return conditions.size === 0 ? {} : { pods: { ready, total: conditions.size } };
}
