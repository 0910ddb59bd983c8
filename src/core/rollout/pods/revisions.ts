import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../model/object/json.ts";
import { ROLLING_KINDS, workloadFamilyOf } from "../../model/object/kind-family.ts";
import {
  annotationOf,
  createdAt,
  idOf,
  isTerminating,
  labelOf,
  podTemplateOf,
  uidOf,
} from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { isGenerationObserved } from "../observed-generation.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { statusCount } from "../status-fields.ts";
import {
  controllerUidOf,
  findAllOwnedPods,
  findLivePods,
  findOwnedReplicaSets,
  isPodFinished,
} from "./owned-pods.ts";

/** A workload's live pods, split by template revision. Both lists include terminating pods. */
export interface PodRevisions {
  readonly updated: readonly JsonObject[];
  readonly old: readonly JsonObject[];
  /** The number of updated pods that are not being deleted. */
  readonly updatedNotTerminating: number;
}

const REVISION_HASH_LABEL = "controller-revision-hash";
const TEMPLATE_GENERATION_LABEL = "pod-template-generation";
const TEMPLATE_GENERATION_ANNOTATION = "deprecated.daemonset.template.generation";

/** Splits a workload's live pods into those of the current template and those of older ones. */
export function findPodRevisions(rollout: RolloutStatus): PodRevisions {
  const pods = findLivePods(rollout);
  const isUpdated = createUpdatedPodCheck(rollout, pods);
  const updated = pods.filter(isUpdated);
  return {
    updated,
    old: pods.filter((pod) => !isUpdated(pod)),
    updatedNotTerminating: updated.filter((pod) => !isTerminating(pod)).length,
  };
}

/** The pods of a workload's current template that have ended. One may be listed twice. */
export function findCurrentFinishedPods(rollout: RolloutStatus): readonly JsonObject[] {
  const { endedPod } = rollout;
  if (endedPod === undefined && !rollout.pods.some(isPodFinished)) return [];
  const pods = [...findAllOwnedPods(rollout), ...(endedPod ? [endedPod] : [])];
  return pods.filter(isPodFinished).filter(createUpdatedPodCheck(rollout, pods));
}

/** A text that changes with a workload's pod template, once its controller has seen the change. */
export function identifyRevision(rollout: RolloutStatus): string {
  const { object } = rollout;
  if (workloadFamilyOf(object) === "Deployment") return idOf(currentReplicaSet(rollout) ?? {}).name;
  return (
    textAt(object, "status", "updateRevision") ??
    annotationOf(object, TEMPLATE_GENERATION_ANNOTATION) ??
    uidOf(object)
  );
}

/**
 * The ReplicaSet whose template equals the Deployment's apart from the hash label. Of several it
 * picks the oldest, as the Deployment controller does.
 *
 * @see
 * https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#pod-template-hash-label
 */
export function currentReplicaSet(rollout: RolloutStatus): JsonObject | undefined {
  const template = podTemplateOf(rollout.object);
  return findOwnedReplicaSets(rollout)
    .filter((each) => isJsonEqual(withoutHash(podTemplateOf(each)), withoutHash(template)))
    .toSorted((a, b) => (createdAt(a) < createdAt(b) ? -1 : 1))[0];
}

function createUpdatedPodCheck(
  rollout: RolloutStatus,
  pods: readonly JsonObject[],
): (pod: JsonObject) => boolean {
  const { object } = rollout;
  const family = workloadFamilyOf(object);
  if (family === "Deployment") {
    const replicaSet = currentReplicaSet(rollout);
    return (pod) => replicaSet !== undefined && controllerUidOf(pod) === uidOf(replicaSet);
  }
  if (family === "StatefulSet") {
    const revision = textAt(object, "status", "updateRevision");
    return (pod) => revision !== undefined && labelOf(pod, REVISION_HASH_LABEL) === revision;
  }
  if (family !== "DaemonSet") return () => true;
  const hash = currentDaemonSetHash(rollout, pods);
  return (pod) => labelOf(pod, REVISION_HASH_LABEL) === hash;
}

/**
 * Infers a DaemonSet's current revision, which its status does not name.
 * - Normally it is the revision of a pod whose template generation matches the DaemonSet's
 * annotation.
 * - If that annotation or the pods' label is missing, it is the newest pod's revision.
 * - A rolled-back template has a new generation but reuses the old revision and its pods, so no pod
 * matches. The counts in the status then show whether the pods are current.
 */
function currentDaemonSetHash(
  rollout: RolloutStatus,
  pods: readonly JsonObject[],
): string | undefined {
  const generation = annotationOf(rollout.object, TEMPLATE_GENERATION_ANNOTATION);
  const hasGenerationLabels = pods.some(
    (pod) => labelOf(pod, TEMPLATE_GENERATION_LABEL) !== undefined,
  );
  if (generation === undefined || !hasGenerationLabels) {
    const newestPod = pods.toSorted((a, b) => (createdAt(a) > createdAt(b) ? -1 : 1))[0];
    return newestPod === undefined ? "" : labelOf(newestPod, REVISION_HASH_LABEL);
  }
  const currentPod = pods.find((pod) => labelOf(pod, TEMPLATE_GENERATION_LABEL) === generation);
  return currentPod === undefined
    ? rolledBackDaemonSetHash(rollout, pods)
    : labelOf(currentPod, REVISION_HASH_LABEL);
}

/**
 * The revision that all pods share, if the controller has observed the template and counts them all
 * as updated. Otherwise empty.
 */
function rolledBackDaemonSetHash(
  rollout: RolloutStatus,
  pods: readonly JsonObject[],
): string | undefined {
  const { object } = rollout;
  const updatedCount = statusCount(object, "updatedNumberScheduled") ?? 0;
  const isFullyUpdated =
    updatedCount > 0 && updatedCount === statusCount(object, "desiredNumberScheduled");
  const nonTerminating = pods.filter((pod) => !isTerminating(pod));
  const [hash, ...otherHashes] = new Set(
    nonTerminating.map((pod) => labelOf(pod, REVISION_HASH_LABEL)),
  );
  return isGenerationObserved(rollout) && isFullyUpdated && otherHashes.length === 0 ? hash : "";
}

function withoutHash(template: JsonObject | undefined): Json {
  const { "pod-template-hash": _, ...labels } = objectAt(template, "metadata", "labels") ?? {};
  const metadata = withoutEmptyFields({ ...objectAt(template, "metadata"), labels });
  return { ...template, metadata };
}

/**
 * Drops nulls and empty maps. The API server sometimes adds `creationTimestamp: null` to templates,
 * which must not count as a difference.
 */
function withoutEmptyFields(body: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(body).filter(
      ([, value]) => value !== null && !(isJsonObject(value) && Object.keys(value).length === 0),
    ),
  );
}

/**
 * Whether pods from an earlier spec of the object may still run, or be started. For kinds without
 * rolling updates, other than Jobs, this is assumed unless the generation is 1.
 */
export function mayRunOlderSpec(rollout: RolloutStatus): boolean {
  const { object } = rollout;
  if (!ROLLING_KINDS.has(kindKey(idOf(object)))) {
    return workloadFamilyOf(object) !== "Job" && numberAt(object, "metadata", "generation") !== 1;
  }
  const currentSet = currentReplicaSet(rollout);
  // A StatefulSet recreates its pods from the old revision until the rollout reaches them.
  const [currentRevision, updateRevision] = ["currentRevision", "updateRevision"].map((key) =>
    textAt(object, "status", key),
  );
  return (
    !isGenerationObserved(rollout) ||
    currentRevision !== updateRevision ||
    findPodRevisions(rollout).old.length > 0 ||
    findOwnedReplicaSets(rollout).some(
      (each) => each !== currentSet && numberAt(each, "spec", "replicas") !== 0,
    )
  );
}
