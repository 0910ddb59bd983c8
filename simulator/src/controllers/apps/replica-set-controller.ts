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
import { timeText } from "../../base/time-text.ts";
import { REPLICA_SETS, REPLICATION_CONTROLLERS } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { claimObjects, createPod, deletePod } from "../pods/pod-control.ts";
import {
  hasLabels,
  isActive,
  isAvailable,
  isReady,
  nodeOf,
  restartsOf,
  untilAvailable,
} from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import { controlledObjects, selfOrController } from "../runtime/ownership.ts";
import { omitZero, type Write, warningEvent, writeStatus } from "../runtime/writes.ts";

/** The most pods created or deleted in one reconcile. */
const BURST = 50;

/**
 * Keeps the desired number of pods for each ReplicaSet.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/replicaset/
 */
export function replicaSetController(): Controller {
  return {
    name: "replicaset-controller",
    userAgent: "kube-controller-manager",
    concerns: (change) =>
      selfOrController(change, { collection: REPLICA_SETS, kind: "ReplicaSet" }),
    decide: decideReplicas,
    reportError,
  };
}

/** The same controller for ReplicationControllers, whose selector is a plain label map. */
export function replicationController(): Controller {
  return {
    ...replicaSetController(),
    name: "replication-controller",
    concerns: (change) =>
      selfOrController(change, {
        collection: REPLICATION_CONTROLLERS,
        kind: "ReplicationController",
      }),
  };
}

function decideReplicas(location: ObjectLocation, view: ClusterView): Decision {
  const set = view.get(location);
  if (set === undefined) return NO_WRITES;
  const claims = claimObjects(set, "Pod", view);
  if (claims.length > 0) return { writes: claims };
  const pods = podsOf(set, view);
  const minReadySeconds = numberAt(set, "spec", "minReadySeconds") ?? 0;
  return {
    writes: [
      ...(isTerminating(set) ? [] : scale(set, pods, view)),
      ...writeStatus(set, statusOf(set, pods, view.now)),
    ],
    ...untilAvailable(pods, minReadySeconds, view.now),
  };
}

function podsOf(set: JsonObject, view: ClusterView): readonly JsonObject[] {
  return controlledObjects(set, "Pod", view).filter(isActive);
}

function scale(set: JsonObject, pods: readonly JsonObject[], view: ClusterView): readonly Write[] {
  const missing = (numberAt(set, "spec", "replicas") ?? 1) - pods.length;
  if (missing > 0) {
    return Array.from({ length: Math.min(missing, BURST) }).flatMap(() => createPod(set, view));
  }
  return inScaleDownOrder(pods)
    .slice(0, Math.min(-missing, BURST))
    .flatMap((pod) => deletePod(set, pod));
}

function statusOf(
  set: JsonObject,
  pods: readonly JsonObject[],
  now: number,
): Parameters<typeof writeStatus>[1] {
  const labels = objectAt(set, "spec", "template", "metadata", "labels") ?? {};
  const minReadySeconds = numberAt(set, "spec", "minReadySeconds") ?? 0;
  const hasAll = pods.length >= (numberAt(set, "spec", "replicas") ?? 1);
  const conditions = conditionsOf(set).filter(
    (each) => !hasAll || textAt(each, "type") !== "ReplicaFailure",
  );
  return {
    replicas: pods.length,
    fullyLabeledReplicas: omitZero(pods.filter((pod) => hasLabels(pod, labels)).length),
    readyReplicas: omitZero(pods.filter(isReady).length),
    availableReplicas: omitZero(
      pods.filter((pod) => isAvailable(pod, minReadySeconds, now)).length,
    ),
    observedGeneration: numberAt(set, "metadata", "generation"),
    conditions: conditions.length === 0 ? undefined : conditions,
  };
}

/** Reports a rejected pod creation, such as by a quota, in an Event and in the status. */
function reportError(
  location: ObjectLocation,
  view: ClusterView,
  error: StatusError,
): readonly Write[] {
  const set = view.get(location);
  if (set === undefined || error.code === 409) return [];
  const old = conditionsOf(set);
  const condition = {
    type: "ReplicaFailure",
    status: "True",
    lastTransitionTime: timeText(view.now),
    reason: "FailedCreate",
    message: error.message,
  };
  const conditions =
    findCondition(old, "ReplicaFailure") === undefined ? setCondition(old, condition) : old;
  return [
    warningEvent(set, "FailedCreate", `Error creating: ${error.message}`),
    ...writeStatus(set, { ...statusOf(set, podsOf(set, view), view.now), conditions }),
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
    const found = ranksOf(a)
      .map((rank, index) => rank - (ranksB[index] ?? 0))
      .find((difference) => difference !== 0);
    return found ?? compareUtf16(createdAt(b), createdAt(a));
  });
}

/** The sort keys of a pod, by priority. Lower values are deleted first. */
function ranksOf(pod: JsonObject): readonly number[] {
  return [
    nodeOf(pod) === "" ? 0 : 1,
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
