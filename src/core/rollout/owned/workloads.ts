import { rolloutFactsOf } from "../../catalogue/rollouts.ts";
import { countText } from "../../model/base/text.ts";
import {
  canonicalText,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { annotationOf, generationOf, idOf, uidOf } from "../../model/object/live-object.ts";
import { controllerUidOf, findLivePods, isPodFinished } from "../pods/owned-pods.ts";
import type { KindFacts, RolloutStatus } from "../rollout-status.ts";
import { OK, type Verdict, waiting } from "../verdict.ts";

const WORKLOAD_FACTS: KindFacts = { hasStatusSubresource: true, declaresObservedGeneration: true };

/**
 * The rollout status of each workload and standalone pod of a custom resource. It omits pods that
 * run to completion, ReplicaSets that are scaled to zero and have no pods, and ReplicaSets that the
 * operator keeps for its own rollback.
 */
export function findOwnedWorkloads(rollout: RolloutStatus): readonly RolloutStatus[] {
  const { owned, object, readAtMs, freshness } = rollout;
  if (owned === undefined) return [];
  const pods = owned.objects.filter((each) => workloadFamilyOf(each) === "Pod");
  const replicaSets = owned.objects.filter((each) => workloadFamilyOf(each) === "ReplicaSet");
  const sharedFields = { pods, replicaSets, facts: WORKLOAD_FACTS, readAtMs, freshness };
  const workloads = owned.objects.filter((each) => workloadFamilyOf(each) !== undefined);
  const workloadUids = new Set(workloads.map(uidOf).filter((uid) => uid !== ""));
  const { rollbackAnnotation = "" } = rolloutFactsOf(object);
  // If listing workloads failed and none was found, assess the pods that the kind's `podLabel`
  // selects instead.
  const labelledPods = owned.isPartial && workloads.length === 0 ? rollout.pods : [];
  return [...workloads.filter((each) => !workloadUids.has(controllerUidOf(each))), ...labelledPods]
    .map((each): RolloutStatus => ({ ...sharedFields, object: each }))
    .filter(
      (each) =>
        annotationOf(each.object, rollbackAnnotation) === undefined && isRelevantToRollout(each),
    );
}

/**
 * The pods of an earlier revision that an operator keeps for its own rollback, and removes after a
 * delay.
 */
export function findRollbackPods({ object, owned }: RolloutStatus): readonly JsonObject[] {
  if (owned === undefined) return [];
  const { rollbackAnnotation = "" } = rolloutFactsOf(object);
  const rollbackReplicaSets = owned.objects.filter(
    (each) => annotationOf(each, rollbackAnnotation) !== undefined,
  );
  return rollbackReplicaSets.flatMap((replicaSet) =>
    owned.objects.filter((pod) => controllerUidOf(pod) === uidOf(replicaSet)),
  );
}

function isRelevantToRollout(rollout: RolloutStatus): boolean {
  const { object } = rollout;
  const family = workloadFamilyOf(object);
  if (family !== "Pod") return !isOldReplicaSet(rollout) || findLivePods(rollout).length > 0;
  return (
    !isPodFinished(object) && (textAt(object, "spec", "restartPolicy") ?? "Always") === "Always"
  );
}

/**
 * Whether this is a ReplicaSet scaled to zero. Its pods only have to terminate, so their health
 * does not matter.
 */
export function isOldReplicaSet({ object }: RolloutStatus): boolean {
  return workloadFamilyOf(object) === "ReplicaSet" && numberAt(object, "spec", "replicas") === 0;
}

/**
 * Checks the ReplicaSets that an operator manages directly. They are rolled out when the pods of
 * those scaled to zero are gone, and no two of the others are revisions of one workload.
 */
export function assessReplicaSetCutover(workloads: readonly RolloutStatus[]): Verdict {
  const replicaSets = workloads.filter(({ object }) => workloadFamilyOf(object) === "ReplicaSet");
  const oldReplicaSet = replicaSets.find(isOldReplicaSet);
  if (oldReplicaSet !== undefined) {
    const { name } = idOf(oldReplicaSet.object);
    const oldPodsText = countText(findLivePods(oldReplicaSet).length, "old pod");
    return waiting("RollingOut", `ReplicaSet ${name}: ${oldPodsText} remaining`);
  }
  const sameSelectorSets = [...Map.groupBy(replicaSets, replicaSetGroupKeyOf).values()].find(
    ({ length }) => length > 1,
  );
  const names = sameSelectorSets?.map(({ object }) => idOf(object).name).join(", ");
  return names === undefined
    ? OK
    : waiting("RollingOut", `pods of several templates are running (ReplicaSets ${names})`);
}

/**
 * A key that ReplicaSets share if they are revisions of one workload. It consists of their owner
 * and selector, without the label that differs between templates, such as `pod-template-hash`.
 */
function replicaSetGroupKeyOf({ object }: RolloutStatus): string {
  const labels = Object.entries(objectAt(object, "spec", "selector", "matchLabels") ?? {});
  const sharedLabels = labels.filter(([key]) => !/(?:hash|revision)$/i.test(key));
  return canonicalText([controllerUidOf(object), Object.fromEntries(sharedLabels)]);
}

/**
 * A string that changes when the operator creates or deletes a workload, or changes its spec. Empty
 * if there are no workloads.
 */
export function fingerprintWorkloads(rollout: RolloutStatus): string {
  return findOwnedWorkloads(rollout)
    .map(({ object }) => `${uidOf(object)} ${generationOf(object)}`)
    .join();
}
