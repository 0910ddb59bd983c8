import { type JsonObject, numberAt, textAt, valueAt } from "../../model/object/json.ts";
import { generationOf, idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { statusCount } from "../status-fields.ts";
import type { Verdict } from "../verdict.ts";
import { isPausedByPartition } from "./workloads.ts";

/**
 * What a person must do for a waiting built-in object, if by its own spec no controller takes the
 * next step. No deadline applies to such a wait.
 */
export function describeManualWait(object: JsonObject, verdict: Verdict): string | undefined {
  if (verdict.kind !== "waiting") return undefined;
  switch (kindKey(idOf(object))) {
    case "Deployment.apps":
      return valueAt(object, "spec", "paused") === true
        ? "to continue the rollout, remove spec.paused in Git"
        : undefined;
    case "StatefulSet.apps":
    case "DaemonSet.apps":
      if (isPausedByPartition(object)) return "lower the partition in Git to update the other pods";
      return awaitsPodDeletion(object) ? DELETE_PODS : undefined;
    case "ReplicaSet.apps":
    case "ReplicationController":
      return ["VersionBehind", "VersionAhead"].includes(verdict.reason) ? DELETE_PODS : undefined;
    case "Job.batch":
      return describeHeldJob(object);
    case "PersistentVolume":
      return isRetained(object)
        ? "to offer it to a new claim, remove its spec.claimRef"
        : undefined;
    default:
      return undefined;
  }
}

const DELETE_PODS = "delete the old pods to update them";

/** Whether only old pods under `OnDelete` are left to wait for. An unready pod keeps the deadline. */
function awaitsPodDeletion(object: JsonObject): boolean {
  if (textAt(object, "spec", "updateStrategy", "type") !== "OnDelete") return false;
  const [desiredCount = 1, readyCount = 0, updatedCount = 0] =
    idOf(object).kind === "DaemonSet"
      ? ["desiredNumberScheduled", "numberReady", "updatedNumberScheduled"].map((field) =>
          statusCount(object, field),
        )
      : [
          numberAt(object, "spec", "replicas"),
          statusCount(object, "readyReplicas"),
          statusCount(object, "updatedReplicas"),
        ];
  const isObserved =
    (statusCount(object, "observedGeneration") ?? 0) >= (generationOf(object) ?? 0);
  return isObserved && readyCount >= desiredCount && updatedCount < desiredCount;
}

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#controlling-parallelism */
function describeHeldJob(job: JsonObject): string | undefined {
  if (valueAt(job, "spec", "suspend") === true) return "to run it, remove spec.suspend in Git";
  return numberAt(job, "spec", "parallelism") === 0
    ? "to run it, raise spec.parallelism in Git"
    : undefined;
}

/** @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#retain */
function isRetained(volume: JsonObject): boolean {
  return (
    textAt(volume, "status", "phase") === "Released" &&
    textAt(volume, "spec", "persistentVolumeReclaimPolicy") === "Retain"
  );
}
