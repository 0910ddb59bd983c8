import { compareUtf16 } from "../../../../src/core/model/base/text.ts";
import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { annotationOf, isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { conditionOf, conditionsOf, findCondition, setCondition } from "../../base/conditions.ts";
import type { StatusError } from "../../base/status-error.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { REPLICA_SETS, REPLICATION_CONTROLLERS } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { claimObjects, createPod, deletePod } from "../pods/pod-control.ts";
import {
  hasLabels,
  isActive,
  isAvailable,
  isReady,
  nodeNameOf,
  requeueWhenAvailable,
  restartsOf,
} from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { controlledObjects, selfOrController } from "../runtime/ownership.ts";
import { omitZero, type Write, warningEvent, writeStatus } from "../runtime/writes.ts";

/** The most pods created or deleted in one reconcile. */
const BURST_MAX = 50;

/**
 * Keeps the desired number of pods for each ReplicaSet.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/replicaset/
 */
export function replicaSetController(): Controller {
  return {
    name: "replicaset-controller",
    userAgent: "kube-controller-manager",
    affectedObjects: (change) =>
      selfOrController(change, { collection: REPLICA_SETS, kind: "ReplicaSet" }),
    reconcile: reconcileReplicaSet,
    reportError,
  };
}

/**
 * Runs the ReplicaSet controller's logic for ReplicationControllers, whose selector is a plain label
 * map.
 */
export function replicationController(): Controller {
  return {
    ...replicaSetController(),
    name: "replication-controller",
    affectedObjects: (change) =>
      selfOrController(change, {
        collection: REPLICATION_CONTROLLERS,
        kind: "ReplicationController",
      }),
  };
}

function reconcileReplicaSet(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const replicaSet = view.get(location);
  if (replicaSet === undefined) return NO_WRITES;
  const ownershipWrites = claimObjects(replicaSet, "Pod", view);
  if (ownershipWrites.length > 0) return { writes: ownershipWrites };
  const pods = activePods(replicaSet, view);
  const minReadySeconds = numberAt(replicaSet, "spec", "minReadySeconds") ?? 0;
  return {
    writes: [
      ...(isTerminating(replicaSet) ? [] : manageReplicas(replicaSet, pods, view)),
      ...writeStatus(replicaSet, statusOf(replicaSet, pods, view.now)),
    ],
    ...requeueWhenAvailable(pods, minReadySeconds, view.now),
  };
}

function activePods(replicaSet: JsonObject, view: ClusterView): readonly JsonObject[] {
  return controlledObjects(replicaSet, "Pod", view).filter(isActive);
}

function manageReplicas(
  replicaSet: JsonObject,
  pods: readonly JsonObject[],
  view: ClusterView,
): readonly Write[] {
  const missingCount = (numberAt(replicaSet, "spec", "replicas") ?? 1) - pods.length;
  if (missingCount > 0) {
    return Array.from({ length: Math.min(missingCount, BURST_MAX) }).flatMap(() =>
      createPod(replicaSet, view),
    );
  }
  return inScaleDownOrder(pods)
    .slice(0, Math.min(-missingCount, BURST_MAX))
    .flatMap((pod) => deletePod(replicaSet, pod));
}

function statusOf(
  replicaSet: JsonObject,
  pods: readonly JsonObject[],
  now: number,
): Parameters<typeof writeStatus>[1] {
  const labels = objectAt(replicaSet, "spec", "template", "metadata", "labels") ?? {};
  const minReadySeconds = numberAt(replicaSet, "spec", "minReadySeconds") ?? 0;
  const hasAllReplicas = pods.length >= (numberAt(replicaSet, "spec", "replicas") ?? 1);
  const conditions = conditionsOf(replicaSet).filter(
    (each) => !hasAllReplicas || textAt(each, "type") !== "ReplicaFailure",
  );
  return {
    replicas: pods.length,
    fullyLabeledReplicas: omitZero(pods.filter((pod) => hasLabels(pod, labels)).length),
    readyReplicas: omitZero(pods.filter(isReady).length),
    availableReplicas: omitZero(
      pods.filter((pod) => isAvailable(pod, minReadySeconds, now)).length,
    ),
    observedGeneration: numberAt(replicaSet, "metadata", "generation"),
    conditions: conditions.length === 0 ? undefined : conditions,
  };
}

/** Reports a rejected pod creation, such as by a quota, in an Event and in the status. */
function reportError(
  location: ObjectLocation,
  view: ClusterView,
  error: StatusError,
): readonly Write[] {
  const replicaSet = view.get(location);
  if (replicaSet === undefined || error.code === 409) return [];
  const oldConditions = conditionsOf(replicaSet);
  const condition = {
    type: "ReplicaFailure",
    status: "True",
    lastTransitionTime: formatTimestamp(view.now),
    reason: "FailedCreate",
    message: error.message,
  };
  const conditions =
    findCondition(oldConditions, "ReplicaFailure") === undefined
      ? setCondition(oldConditions, condition)
      : oldConditions;
  return [
    warningEvent(replicaSet, "FailedCreate", `Error creating: ${error.message}`),
    ...writeStatus(replicaSet, {
      ...statusOf(replicaSet, activePods(replicaSet, view), view.now),
      conditions,
    }),
  ];
}

const PHASE_RANK: ReadonlyMap<string, number> = new Map([
  ["Pending", 0],
  ["Unknown", 1],
  ["Running", 2],
]);

/**
 * Sorts pods in deletion order: unscheduled, pending and unready pods first, then by lowest
 * deletion cost, shortest time ready, most restarts and latest creation.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/replicaset/#scaling-a-replicaset
 */
export function inScaleDownOrder(pods: readonly JsonObject[]): readonly JsonObject[] {
  return pods.toSorted((a, b) => {
    const ranksB = ranksOf(b);
    const rankDifference = ranksOf(a)
      .map((rank, index) => rank - (ranksB[index] ?? 0))
      .find((difference) => difference !== 0);
    return rankDifference ?? compareUtf16(createdAt(b), createdAt(a));
  });
}

/** The sort keys of a pod, by priority. Lower values are deleted first. */
function ranksOf(pod: JsonObject): readonly number[] {
  return [
    nodeNameOf(pod) === "" ? 0 : 1,
    PHASE_RANK.get(textAt(pod, "status", "phase") ?? "") ?? 0,
    isReady(pod) ? 1 : 0,
    Number(annotationOf(pod, "controller.kubernetes.io/pod-deletion-cost") ?? 0) || 0,
    -(Date.parse(readySince(pod)) || 0),
    -restartsOf(pod),
  ];
}

function readySince(pod: JsonObject): string {
  if (!isReady(pod)) return "";
  return textAt(conditionOf(pod, "Ready"), "lastTransitionTime") ?? "";
}

function createdAt(pod: JsonObject): string {
  return textAt(pod, "metadata", "creationTimestamp") ?? "";
}
