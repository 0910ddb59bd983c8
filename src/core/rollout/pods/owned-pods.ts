import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { podTemplateOrPodOf, workloadFamilyOf } from "../../model/object/kind-family.ts";
import { matchesLabelSelector } from "../../model/object/label-index.ts";
import { idOf, labelOf, uidOf } from "../../model/object/live-object.ts";
import { type VersionPaths, versionRuleOf } from "../graph/declared-version.ts";
import type { RolloutStatus } from "../rollout-status.ts";

/**
 * A workload's unfinished pods, sorted by name. Terminating pods count, because they may still
 * serve. A pod must match the selector and be owned by the workload, or by a Deployment's
 * ReplicaSet. A custom resource's pods are found by the label that holds its name (`podLabel` in
 * its version rule), or else by owner references.
 */
export function findLivePods(rollout: RolloutStatus, paths?: VersionPaths): readonly JsonObject[] {
  return findAllOwnedPods(rollout, paths)
    .filter((pod) => !isPodFinished(pod))
    .toSorted((a, b) => (idOf(a).name < idOf(b).name ? -1 : 1));
}

/** The ReplicaSets whose controller is the Deployment. */
export function findOwnedReplicaSets(rollout: RolloutStatus): readonly JsonObject[] {
  return rollout.replicaSets.filter((each) => controllerUidOf(each) === uidOf(rollout.object));
}

/** The uid of the controller that owns an object; empty when there is none. */
export function controllerUidOf(body: JsonObject): string {
  return textAt(controllerOf(body), "uid") ?? "";
}

/** Like `findLivePods`, but with the finished pods, and unsorted. */
export function findAllOwnedPods(
  rollout: RolloutStatus,
  paths?: VersionPaths,
): readonly JsonObject[] {
  const { object, pods } = rollout;
  switch (workloadFamilyOf(object)) {
    case "Pod":
      return [object];
    case "CronJob":
      return pods.filter((pod) => belongsToCronJob(pod, rollout));
    case "Deployment":
      return selectedPods(rollout).filter((pod) => isOwnedThroughReplicaSet(pod, rollout));
    case "StatefulSet":
    case "DaemonSet":
    case "ReplicaSet":
    case "Job":
      return selectedPods(rollout).filter((pod) => controllerUidOf(pod) === uidOf(object));
    case undefined:
      return podsOfCustomKind(rollout, paths);
  }
}

/** The pods that match the workload's selector. Without a selector there are none. */
function selectedPods(rollout: RolloutStatus): readonly JsonObject[] {
  const selector = objectAt(rollout.object, "spec", "selector");
  if (selector === undefined) return [];
  return rollout.pods.filter((pod) =>
    matchesLabelSelector(objectAt(pod, "metadata", "labels"), selector),
  );
}

function podsOfCustomKind(
  { object, pods, related }: RolloutStatus,
  paths?: VersionPaths,
): readonly JsonObject[] {
  const { podLabel } = versionRuleOf(object, paths);
  if (podLabel !== undefined) {
    return pods.filter((pod) => labelOf(pod, podLabel) === idOf(object).name);
  }
  // For a custom resource, `related` holds the pods that it owns at any depth, if they were read.
  return related ?? pods.filter((pod) => controllerUidOf(pod) === uidOf(object));
}

/**
 * Whether a pod belongs to the Deployment. With a short revision history, a ReplicaSet can be
 * deleted while its last pods still terminate. Such pods are matched by the ReplicaSet's name.
 */
function isOwnedThroughReplicaSet(pod: JsonObject, rollout: RolloutStatus): boolean {
  const owner = controllerOf(pod);
  const uid = textAt(owner, "uid");
  const replicaSet = rollout.replicaSets.find((each) => uidOf(each) === uid);
  if (replicaSet !== undefined) return controllerUidOf(replicaSet) === uidOf(rollout.object);
  const name = textAt(owner, "name") ?? "";
  return (
    textAt(owner, "kind") === "ReplicaSet" &&
    name.slice(0, name.lastIndexOf("-")) === idOf(rollout.object).name
  );
}

/**
 * Whether the CronJob owns the pod's Job, as it does one from `kubectl create job --from`.
 *
 * That Job may be unknown: it was deleted while its pods terminate, or Jobs are not or cannot be
 * listed. Then a scheduled Job is recognized by the active list or its name. A manual one is never
 * in that list and has any name, so only its pods' containers can show where it came from.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/#job-name
 * @see https://github.com/kubernetes/kubectl/blob/v0.33.4/pkg/cmd/create/create_job.go
 */
function belongsToCronJob(pod: JsonObject, rollout: RolloutStatus): boolean {
  const { object: cronJob, related: jobs } = rollout;
  const owner = controllerOf(pod);
  if (textAt(owner, "kind") !== "Job") return false;
  const [uid, name = ""] = [textAt(owner, "uid"), textAt(owner, "name")];
  const cronJobName = idOf(cronJob).name;
  const job = jobs?.find((each) => uidOf(each) === uid);
  if (job !== undefined) {
    return listAt(job, "metadata", "ownerReferences").some(
      (each) => textAt(each, "kind") === "CronJob" && textAt(each, "name") === cronJobName,
    );
  }
  if (listAt(cronJob, "status", "active").some((each) => textAt(each, "uid") === uid)) return true;
  if (SCHEDULE_SUFFIX.test(name)) return name.replace(SCHEDULE_SUFFIX, "") === cronJobName;
  return jobs !== undefined && hasContainersOf(pod, cronJob);
}

/** Tags are not compared, because the template may have changed since the pod started. */
function hasContainersOf(pod: JsonObject, cronJob: JsonObject): boolean {
  const containers = listAt(pod, "spec", "containers");
  return listAt(podTemplateOrPodOf(cronJob), "spec", "containers").every((wanted) =>
    containers.some(
      (each) =>
        textAt(each, "name") === textAt(wanted, "name") &&
        imageRepositoryOf(each) === imageRepositoryOf(wanted),
    ),
  );
}

/** A container's image without its tag and digest. */
export function imageRepositoryOf(container: Json): string | undefined {
  return textAt(container, "image")
    ?.split("@")[0]
    ?.replace(/:[^:/]*$/, "");
}

/**
 * The suffix that the CronJob controller appends to each Job's name: the scheduled time in minutes
 * since 1970. It does not match what people append: a date such as 20250104, or a time in seconds.
 */
const SCHEDULE_SUFFIX = /-(?!20)\d{8}$/;

export function controllerOf(body: JsonObject): Json | undefined {
  return listAt(body, "metadata", "ownerReferences").find(
    (each) => valueAt(each, "controller") === true,
  );
}

export function isPodFinished(pod: JsonObject): boolean {
  const phase = textAt(pod, "status", "phase");
  return phase === "Succeeded" || phase === "Failed";
}
