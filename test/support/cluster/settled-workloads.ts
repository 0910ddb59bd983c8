import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { admin } from "./real-cluster.ts";

/**
 * Whether all workloads in a namespace have settled. Pods that never become ready count as settled.
 */
export async function isSettled(namespace: string): Promise<boolean> {
  const [pods = [], deployments = [], statefulSets = [], jobs = []] = await Promise.all(
    [
      { apiVersion: "v1", kind: "Pod" },
      { apiVersion: "apps/v1", kind: "Deployment" },
      { apiVersion: "apps/v1", kind: "StatefulSet" },
      { apiVersion: "batch/v1", kind: "Job" },
    ].map(async (kind) => admin().list({ ...kind, namespace })),
  );
  const workloads = [...deployments, ...statefulSets, ...jobs];
  const workloadNames = new Set(workloads.map(nameOf));
  const arePodsSettled = pods.every((pod) => workloadNames.has(appOf(pod)) && isPodSettled(pod));
  return (
    arePodsSettled &&
    [...deployments, ...statefulSets].every((each) => isRolledOut(each, podsOf(each, pods))) &&
    jobs.every((each) => isJobSettled(each, podsOf(each, pods)))
  );
}

function podsOf(workload: JsonObject, pods: readonly JsonObject[]): readonly JsonObject[] {
  return pods.filter((pod) => appOf(pod) === nameOf(workload));
}

function isPodSettled(pod: JsonObject): boolean {
  if (textAt(pod, "metadata", "deletionTimestamp") !== undefined) return false;
  const phase = textAt(pod, "status", "phase") ?? "";
  if (phase === "Succeeded" || phase === "Failed") return true;
  const isJobPod = textAt(pod, "metadata", "ownerReferences", 0, "kind") === "Job";
  return phase === "Running" && (isMarkedNeverReady(pod) || (isReady(pod) && !isJobPod));
}

/** Whether the workload's status matches its pods, and its controller has nothing left to do. */
function isRolledOut(workload: JsonObject, pods: readonly JsonObject[]): boolean {
  if (textAt(workload, "metadata", "deletionTimestamp") !== undefined) return true;
  const desiredReplicas = numberAt(workload, "spec", "replicas");
  const doesStatusMatchPods =
    numberAt(workload, "status", "observedGeneration") ===
      numberAt(workload, "metadata", "generation") &&
    countAt(workload, "replicas") === pods.length &&
    countAt(workload, "readyReplicas") === pods.filter(isReady).length;
  // A StatefulSet does not replace a pod that never got ready.
  const isReplacementDone =
    isStatefulSet(workload) || countAt(workload, "updatedReplicas") === desiredReplicas;
  if (pods.some(isMarkedNeverReady)) return doesStatusMatchPods && isReplacementDone;
  const countFields = ["replicas", "readyReplicas", "updatedReplicas", "availableReplicas"];
  const isOnUpdateRevision =
    textAt(workload, "status", "currentRevision") === textAt(workload, "status", "updateRevision");
  return (
    doesStatusMatchPods &&
    isOnUpdateRevision &&
    countFields.every((field) => countAt(workload, field) === desiredReplicas)
  );
}

/** Whether the workload is a StatefulSet. It checks the spec, because list items have no `kind`. */
function isStatefulSet({ spec }: JsonObject): boolean {
  return textAt(spec, "serviceName") !== undefined;
}

function isJobSettled(job: JsonObject, pods: readonly JsonObject[]): boolean {
  const hasFinished = listAt(job, "status", "conditions").some(
    (each) => ["Complete", "Failed"].includes(textAt(each, "type") ?? "") && isTrue(each),
  );
  return hasFinished || (pods.some(isMarkedNeverReady) && countAt(job, "active") === pods.length);
}

function countAt(workload: JsonObject, field: string): number {
  return numberAt(workload, "status", field) ?? 0;
}

function isReady(pod: JsonObject): boolean {
  return listAt(pod, "status", "conditions").some(
    (each) => textAt(each, "type") === "Ready" && isTrue(each),
  );
}

function isTrue(condition: Json): boolean {
  return textAt(condition, "status") === "True";
}

function isMarkedNeverReady(pod: JsonObject): boolean {
  return textAt(pod, "metadata", "annotations", "test.lockstep.dev/ready") === "never";
}

function appOf(pod: JsonObject): string {
  return textAt(pod, "metadata", "labels", "app") ?? "";
}

function nameOf(object: JsonObject): string {
  return textAt(object, "metadata", "name") ?? "";
}
