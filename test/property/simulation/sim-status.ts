import {
  isJsonEqual,
  type JsonObject,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { generationOf } from "../../../src/core/model/object/live-object.ts";
import { withStatus } from "../../support/agent/server-side-apply.ts";
import { hasHiddenPods, type LiveSpec, readSpec, versionText } from "./desired-spec.ts";
import { podsMatchSpec, podsOf, type SimObject, type SimPod } from "./sim-object.ts";

/**
 * Writes the status from the operator's view, which may be stale. With
 * `updatesObservedGenerationEarly`, the status has the new generation and the old health, so only
 * its old version shows that the rollout is unfinished.
 * @returns The live object with that status.
 */
export function writeStatus(
  object: SimObject,
  { live, observed }: { readonly live: JsonObject; readonly observed: JsonObject },
): JsonObject {
  const spec = readSpec(observed);
  const oldStatus = objectAt(live, "status") ?? {};
  const observedGeneration = generationOf(observed) ?? 0;
  const status = {
    ...(keepsOldStatus(object, oldStatus, spec) ? oldStatus : statusOf(object, spec)),
    observedGeneration,
  };
  return isJsonEqual(status, oldStatus) ? live : withStatus(live, status);
}

/**
 * Whether the operator keeps its old status. This applies only to kinds whose pods are not visible,
 * while the reported version is the lowest running one and differs from the new one.
 */
function keepsOldStatus(object: SimObject, oldStatus: JsonObject, { version }: LiveSpec): boolean {
  if (!object.updatesObservedGenerationEarly || !hasHiddenPods(object.identity)) return false;
  const lowest = lowestVersionOf(podsOf(object));
  return lowest !== version && textAt(oldStatus, "version") === versionText(lowest);
}

function lowestVersionOf(pods: readonly SimPod[]): number {
  return Math.min(...pods.map((pod) => pod.version));
}

function statusOf(object: SimObject, spec: LiveSpec): JsonObject {
  const pods = podsOf(object);
  return hasHiddenPods(object.identity) ? elasticStatus(pods, spec) : workloadStatus(pods, spec);
}

/** The status of an Elasticsearch or Kibana resource, whose pods the API does not show. */
function elasticStatus(pods: readonly SimPod[], spec: LiveSpec): JsonObject {
  const isReady = podsMatchSpec(spec, pods);
  return {
    phase: isReady ? "Ready" : "ApplyingChanges",
    health: isReady ? "green" : "yellow",
    availableNodes: pods.length,
    ...(pods.length === 0 ? {} : { version: versionText(lowestVersionOf(pods)) }),
  };
}

function workloadStatus(pods: readonly SimPod[], spec: LiveSpec): JsonObject {
  const activePods = pods.filter((pod) => !pod.isTerminating);
  const readyCount = activePods.filter((pod) => pod.isReady).length;
  return {
    updateRevision: spec.revision,
    replicas: activePods.length,
    updatedReplicas: activePods.filter((pod) => pod.revision === spec.revision).length,
    readyReplicas: readyCount,
    availableReplicas: readyCount,
    conditions: [{ type: "Available", status: readyCount >= spec.replicas ? "True" : "False" }],
  };
}
