import { countText } from "../../model/base/text.ts";
import { type JsonObject, numberAt, textAt, valueAt } from "../../model/object/json.ts";
import { isTerminating } from "../../model/object/live-object.ts";
import { findPodRevisions, identifyRevision, type PodRevisions } from "../pods/revisions.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import {
  conditionOf,
  conditionStatus,
  formatCondition,
  requireCondition,
  statusCount,
} from "../status-fields.ts";
import { failed, firstNotOk, OK, type ReasonCode, type Verdict, waiting } from "../verdict.ts";

/**
 * The `spec.progressDeadlineSeconds` value that disables the deadline and the Progressing
 * condition.
 */
const NO_DEADLINE = 2_147_483_647;

/**
 * A Deployment is rolled out when all replicas are updated and available, and no old pod remains,
 * not even a terminating one. A pause matters only while something is left to roll out.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#deployment-status
 */
export function assessDeployment(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  const desiredCount = numberAt(object, "spec", "replicas") ?? 1;
  const requireCount = createCountCheck(object, desiredCount);
  const pods = findPodRevisions(rollout);
  const surgeCount = (statusCount(object, "replicas") ?? 0) - desiredCount;
  const surgeText = `${countText(surgeCount, "pod")} more than the desired ${desiredCount}`;
  const isPaused = valueAt(object, "spec", "paused") === true;
  const verdict = firstNotOk([
    isOverdue(rollout) ? failed(formatCondition(object, "Progressing")) : OK,
    assessRevisions(pods, desiredCount),
    requireCount("replicas", "created", "RollingOut"),
    requireCount("updatedReplicas", "updated", "RollingOut"),
    surgeCount > 0 ? waiting("RollingOut", surgeText) : OK,
    requireCount("availableReplicas", "available", "NotReady"),
    requireCount("readyReplicas", "ready", "NotReady"),
    // A pause leaves the condition Progressing unknown.
    isPaused ? requireCondition(object, "Available") : assessDeploymentConditions(object),
    assessPodReadiness(pods, desiredCount),
  ]);
  return isPaused && verdict.kind !== "ok" ? PAUSED : verdict;
}

/**
 * After an undo, the controller keeps the condition until it sees progress. Only the message tells which ReplicaSet
 * it is about.
 * @see https://github.com/kubernetes/kubernetes/issues/49637
 */
function isOverdue(rollout: RolloutStatus): boolean {
  const condition = conditionOf(rollout.object, "Progressing");
  if (textAt(condition, "reason") !== "ProgressDeadlineExceeded") return false;
  const [, named] = /^ReplicaSet "([^"]+)"/.exec(textAt(condition, "message") ?? "") ?? [];
  return named === undefined || ["", named].includes(identifyRevision(rollout));
}

const PAUSED: Verdict = {
  kind: "waiting",
  reason: "RollingOut",
  message: "it is paused (spec.paused)",
  codes: ["Paused"],
};

function assessDeploymentConditions(body: JsonObject): Verdict {
  const deadline = numberAt(body, "spec", "progressDeadlineSeconds") ?? NO_DEADLINE;
  const isDoneOrHasNoDeadline =
    deadline === NO_DEADLINE ||
    (conditionStatus(body, "Progressing") === "True" &&
      textAt(conditionOf(body, "Progressing"), "reason") === "NewReplicaSetAvailable");
  if (!isDoneOrHasNoDeadline) return waiting("RollingOut", formatCondition(body, "Progressing"));
  return requireCondition(body, "Available");
}

/**
 * A StatefulSet is rolled out when every pod has the update revision and is available. If a
 * partition or OnDelete leaves old pods in place, it is not rolled out, and the message names the
 * strategy.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#update-strategies
 */
export function assessStatefulSet(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  const desiredCount = numberAt(object, "spec", "replicas") ?? 1;
  const requireCount = createCountCheck(object, desiredCount);
  const pods = findPodRevisions(rollout);
  return firstNotOk([
    textAt(object, "status", "updateRevision") === undefined
      ? waiting("NotObserved", "its status has no update revision")
      : OK,
    withStrategyNote(object, assessRevisions(pods, desiredCount)),
    requireCount("replicas", "created", "RollingOut"),
    withStrategyNote(object, requireCount("updatedReplicas", "updated", "RollingOut")),
    // Count the pods themselves too: just after `spec.ordinals` changes, `status.replicas` does not
    // include the pod with the new ordinal yet.
    assessSurplus(object, desiredCount, pods.updated.length + pods.old.length),
    requireCount("readyReplicas", "ready", "NotReady"),
    requireCount("availableReplicas", "available", "NotReady"),
    assessPodReadiness(pods, desiredCount),
  ]);
}

/**
 * A DaemonSet is rolled out when every eligible node has an available pod of the current revision,
 * and no old pod remains.
 *
 * @see https://kubernetes.io/docs/tasks/manage-daemon/update-daemon-set/
 */
export function assessDaemonSet(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  const desiredCount = statusCount(object, "desiredNumberScheduled");
  if (desiredCount === undefined) return waiting("NotObserved", "its status has no node count yet");
  const requireCount = createCountCheck(object, desiredCount);
  const pods = findPodRevisions(rollout);
  return firstNotOk([
    requireCount("currentNumberScheduled", "created", "RollingOut"),
    withStrategyNote(object, assessRevisions(pods, desiredCount)),
    withStrategyNote(object, requireCount("updatedNumberScheduled", "updated", "RollingOut")),
    requireCount("numberAvailable", "available", "NotReady"),
    requireCount("numberReady", "ready", "NotReady"),
    assessPodReadiness(pods, desiredCount),
  ]);
}

/**
 * A ReplicaSet or ReplicationController is ready when the desired number of pods is available. It
 * does not replace or relabel pods after a template change, so only version checks detect outdated pods.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/replicaset/
 */
export function assessReplicaSet(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  const desiredCount = numberAt(object, "spec", "replicas") ?? 1;
  const requireCount = createCountCheck(object, desiredCount);
  return firstNotOk([
    conditionStatus(object, "ReplicaFailure") === "True"
      ? waiting("NotReady", formatCondition(object, "ReplicaFailure"))
      : OK,
    requireCount("availableReplicas", "available", "NotReady"),
    requireCount("readyReplicas", "ready", "NotReady"),
    assessSurplus(object, desiredCount),
    assessPodReadiness(findPodRevisions(rollout), desiredCount),
  ]);
}

/**
 * Returns a check that waits while a status count is below `desiredCount`: `2 of 3 pods ready`. A
 * missing count is zero.
 */
function createCountCheck(
  body: JsonObject,
  desiredCount: number,
): (field: string, stateName: string, reason: ReasonCode) => Verdict {
  return (field, stateName, reason) => {
    const actualCount = statusCount(body, field) ?? 0;
    return actualCount >= desiredCount
      ? OK
      : waiting(reason, `${actualCount} of ${desiredCount} pods ${stateName}`);
  };
}

function assessSurplus(body: JsonObject, desiredCount: number, podCount = 0): Verdict {
  const actualCount = Math.max(statusCount(body, "replicas") ?? 0, podCount);
  return actualCount > desiredCount
    ? waiting("RollingOut", `${actualCount} pods, ${desiredCount} wanted`)
    : OK;
}

/**
 * Waits while old pods remain or there are too few updated ones. It counts the pods themselves,
 * because the status omits terminating pods.
 */
function assessRevisions(
  { old, updatedNotTerminating }: PodRevisions,
  desiredCount: number,
): Verdict {
  if (old.length === 0 && updatedNotTerminating >= desiredCount) return OK;
  const updatedText = `${Math.min(updatedNotTerminating, desiredCount)} of ${desiredCount} pods updated`;
  const oldText = old.length === 0 ? "" : `, ${countText(old.length, "old pod")} remaining`;
  return waiting("RollingOut", updatedText + oldText);
}

/** After a crash or an eviction, the pods show that they are not ready before their workload's status does. */
function assessPodReadiness(
  { updated, updatedNotTerminating }: PodRevisions,
  desiredCount: number,
): Verdict {
  const unready = updated.filter(
    (pod) =>
      !isTerminating(pod) &&
      (conditionStatus(pod, "Ready") === "False" || textAt(pod, "status", "phase") === "Pending"),
  );
  const readyCount = updatedNotTerminating - unready.length;
  return unready.length === 0 || readyCount >= desiredCount
    ? OK
    : waiting("NotReady", `${readyCount} of ${desiredCount} pods ready`);
}

/**
 * Whether the controller replaces no more pods without user action: the workload is paused, uses
 * OnDelete, or has updated all pods that its partition allows.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#update-strategies
 */
export function isPausedByStrategy(body: JsonObject): boolean {
  if (valueAt(body, "spec", "paused") === true) return true;
  if (textAt(body, "spec", "updateStrategy", "type") === "OnDelete") return true;
  return isPausedByPartition(body);
}

/** Whether a StatefulSet has updated all pods that its partition allows, and all its pods are ready. */
export function isPausedByPartition(body: JsonObject): boolean {
  const partition = numberAt(body, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0;
  if (partition <= 0) return false;
  const desiredCount = numberAt(body, "spec", "replicas") ?? 1;
  const observedGeneration = numberAt(body, "status", "observedGeneration") ?? 0;
  return (
    observedGeneration >= (numberAt(body, "metadata", "generation") ?? 0) &&
    (statusCount(body, "updatedReplicas") ?? 0) >= desiredCount - partition &&
    (statusCount(body, "readyReplicas") ?? 0) >= desiredCount
  );
}

/**
 * Adds the partition or OnDelete strategy to a waiting verdict, since either can make it wait
 * forever.
 */
function withStrategyNote(body: JsonObject, verdict: Verdict): Verdict {
  if (verdict.kind !== "waiting") return verdict;
  const partition = numberAt(body, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0;
  if (textAt(body, "spec", "updateStrategy", "type") === "OnDelete") {
    return { ...verdict, message: `${verdict.message} (update strategy OnDelete)` };
  }
  return partition === 0
    ? verdict
    : { ...verdict, message: `${verdict.message} (partition ${partition})` };
}
