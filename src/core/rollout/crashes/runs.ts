import { hashOf } from "../../model/base/text.ts";
import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, numberAt, textAt } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { createdAt, idOf, isTerminating, uidOf } from "../../model/object/live-object.ts";
import { findServingWorkload } from "../owned/primary.ts";
import { findOwnedWorkloads, isOldReplicaSet } from "../owned/workloads.ts";
import { type ContainerState, listContainers } from "../pods/containers.ts";
import { findPodRevisions, identifyRevision } from "../pods/revisions.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { conditionOf, conditionStatus } from "../status-fields.ts";

/** What a pod's status says about the runs of a container that should keep running. Times are the node's. */
export interface ContainerRuns
  extends Pick<
    ContainerState,
    "image" | "size" | "restarts" | "lastExit" | "lastRun" | "runningSinceMs"
  > {
  readonly pod: string;
  readonly podUid: string;
  readonly podCreatedAtMs: number;
  readonly container: string;
  /** How many runs have ended. The kubelet counts a restart only when it creates the next run. */
  readonly exits: number;
  readonly isPodReady: boolean;
  /** The pod's Ready condition shows that it was true at some time before the last run ended. */
  readonly wasPodReady: boolean;
}

/** The containers and sidecars of an object's current pods. */
export function listRuns(rollout: RolloutStatus): readonly ContainerRuns[] {
  return listCurrentPods(rollout).flatMap((pod) =>
    listContainers(pod)
      .filter(({ role }) => role !== "init")
      .map((each) => readRuns(pod, each)),
  );
}

/**
 * An object's pods, also those that a custom resource owns. Pods that run to completion, have an
 * old template or are being stopped are left out.
 */
export function listCurrentPods(rollout: RolloutStatus): readonly JsonObject[] {
  return listWorkloads(rollout)
    .flatMap((each) => findPodRevisions(each).updated)
    .filter(
      (pod) =>
        isLongRunning(pod) &&
        !isTerminating(pod) &&
        conditionStatus(pod, "DisruptionTarget") !== "True",
    );
}

/** When the last of an object's ready pods became ready. */
export function findLastReadyTime(rollout: RolloutStatus): number | undefined {
  const timesMs = listCurrentPods(rollout)
    .filter((pod) => conditionStatus(pod, "Ready") === "True")
    .flatMap((pod) => readinessChangeMsOf(pod) ?? []);
  return timesMs.length === 0 ? undefined : Math.max(...timesMs);
}

/** When the oldest of an object's pods was created, if all are ready and no container has exited. */
export function findUntroubledStart(rollout: RolloutStatus | undefined): number | undefined {
  const runs = rollout !== undefined && hasPods(rollout) ? listRuns(rollout) : [];
  const isUntroubled = runs.length > 0 && runs.every((each) => each.isPodReady && each.exits === 0);
  return isUntroubled ? Math.min(...runs.map((each) => each.podCreatedAtMs)) : undefined;
}

/** A short text that changes with the template of any of an object's workloads. */
export function identifyTemplate(rollout: RolloutStatus): string {
  return hashOf(listWorkloads(rollout).map(identifyRevision).toSorted().join()).toString(36);
}

/** A workload or a Pod with any primary that serves in its place, or else the workloads that the object owns. */
export function listWorkloads(rollout: RolloutStatus): readonly RolloutStatus[] {
  if (workloadFamilyOf(rollout.object) !== undefined) {
    return [rollout, findServingWorkload(rollout)].filter((each) => each !== undefined);
  }
  return findOwnedWorkloads(rollout).filter((each) => !isOldReplicaSet(each));
}

/** A workload for which a primary or a custom resource runs the pods is not, whatever its own count. */
export function isScaledToZero(rollout: RolloutStatus | undefined): boolean {
  if (rollout === undefined || rollout.servedBy !== undefined) return false;
  const workloads =
    numberAt(rollout.object, "spec", "replicas") === 0 ? [rollout] : listWorkloads(rollout);
  return (
    workloads.length > 0 &&
    workloads.every(({ object }) => numberAt(object, "spec", "replicas") === 0)
  );
}

/** A quick check that spares most objects the search for their pods. */
export function hasPods({ object, pods, owned, servedBy }: RolloutStatus): boolean {
  return pods.length > 0 || (owned ?? servedBy) !== undefined || object["kind"] === "Pod";
}

export function isLongRunning(pod: JsonObject): boolean {
  return (textAt(pod, "spec", "restartPolicy") ?? "Always") === "Always";
}

/** When the pod last became ready or unready, or got its first status. */
export function readinessChangeMsOf(pod: JsonObject): number | undefined {
  return parseTime(textAt(conditionOf(pod, "Ready"), "lastTransitionTime") ?? "");
}

function readRuns(pod: JsonObject, state: ContainerState): ContainerRuns {
  const { name, image, size, restarts, lastExit, lastRun, runningSinceMs, isCreated } = state;
  const isBetweenRuns = runningSinceMs === undefined && lastRun !== undefined && !isCreated;
  const isPodReady = conditionStatus(pod, "Ready") === "True";
  const changedAtMs = readinessChangeMsOf(pod);
  return {
    pod: idOf(pod).name,
    podUid: uidOf(pod),
    podCreatedAtMs: parseTime(createdAt(pod)) ?? 0,
    container: name,
    image,
    size,
    restarts,
    exits: restarts + Number(isBetweenRuns),
    lastExit,
    lastRun,
    runningSinceMs,
    isPodReady,
    // The condition of a pod that has never been ready is older than all runs of its containers.
    wasPodReady:
      lastRun !== undefined &&
      changedAtMs !== undefined &&
      (isPodReady ? changedAtMs < lastRun.toMs : changedAtMs > lastRun.fromMs),
  };
}
