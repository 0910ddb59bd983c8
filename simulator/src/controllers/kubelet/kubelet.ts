import { type JsonObject, listAt, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, isTerminating } from "../../../../src/core/model/object/live-object.ts";
import {
  CONFIG_MAPS,
  isInCollection,
  NODES,
  PODS,
  SECRETS,
} from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { isFinished, nodeNameOf } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import type { Timings } from "../runtime/timings.ts";
import { normalEvent, writeStatus } from "../runtime/writes.ts";
import { imageBehaviour } from "./container-start.ts";
import { createPodSyncStates, type PodSync } from "./kubelet-state.ts";
import { isStarted, startPod, stopPod, syncRunningPod } from "./pod-lifecycle.ts";
import { containersOf, podStatus, waitingStatus } from "./pod-status.ts";

/**
 * Simulates the pod lifecycle on all nodes. No container really runs.
 * @see https://kubernetes.io/docs/reference/command-line-tools-reference/kubelet/
 */
export function kubelet(timings: Timings): Controller {
  const syncStates = createPodSyncStates(timings.podStartMs);
  const pulledImages = new Set<string>();
  return {
    name: "kubelet",
    userAgent: "kubelet",
    affectedObjects,
    reconcile: (location, view) => {
      const pod = view.get(location);
      if (pod === undefined) {
        syncStates.forget(location);
        return NO_WRITES;
      }
      const syncState = syncStates.getOrCreate(pod, view.now);
      return syncPod({ pod, view, timings, pulledImages, syncState, hostIp: hostIpOf(pod, view) });
    },
  };
}

/**
 * Queues a changed pod if it is scheduled, terminating or deleted. A created or updated ConfigMap or
 * Secret requeues the scheduled, pending pods of its namespace, which may be waiting for it.
 */
function affectedObjects(
  { location, kind, object }: Change,
  view: ClusterView,
): readonly ObjectLocation[] {
  if (isInCollection(location, PODS)) {
    return nodeNameOf(object) !== "" || isTerminating(object) || kind === "deleted"
      ? [location]
      : [];
  }
  if (
    kind === "deleted" ||
    !(isInCollection(location, CONFIG_MAPS) || isInCollection(location, SECRETS))
  ) {
    return [];
  }
  return view
    .list(PODS, location.namespace)
    .filter((pod) => nodeNameOf(pod) !== "" && textAt(pod, "status", "phase") === "Pending")
    .map((pod) => ({ ...PODS, namespace: location.namespace, name: idOf(pod).name }));
}

function syncPod(sync: PodSync): ReconcileResult {
  const { pod } = sync;
  if (isTerminating(pod)) return stopPod(sync);
  if (isFinished(pod) || nodeNameOf(pod) === "") return NO_WRITES;
  if (textAt(pod, "status", "startTime") === undefined) return writeInitialStatus(sync);
  return isStarted(pod) ? syncRunningPod(sync) : startPod(sync);
}

/** Writes the first status of a newly scheduled pod, with all containers waiting. */
function writeInitialStatus({
  pod,
  pulledImages,
  view,
  hostIp,
  syncState,
}: PodSync): ReconcileResult {
  const initSpecs = containersOf(pod, "initContainers");
  const reason = initSpecs.length === 0 ? "ContainerCreating" : "PodInitializing";
  const statuses = {
    containers: containersOf(pod, "containers").map((each) => waitingStatus(each, reason)),
    initContainers: initSpecs.map((each) => waitingStatus(each, "PodInitializing")),
  };
  const imagesToPull = [...initSpecs, ...containersOf(pod, "containers")]
    .map((each) => each.image)
    .filter((image) => imageBehaviour(image) === "runs" && !pulledImages.has(image));
  return {
    writes: [
      ...writeStatus(pod, podStatus(pod, statuses, { now: view.now, hostIp })),
      ...imagesToPull.map((image) => normalEvent(pod, "Pulling", `Pulling image "${image}"`)),
    ],
    requeueAfterMs: syncState.nextAttemptMs - view.now,
  };
}

function hostIpOf(pod: JsonObject, view: ClusterView): string {
  const node = view.get({ ...NODES, namespace: "", name: nodeNameOf(pod) });
  const address = listAt(node, "status", "addresses").find(
    (each) => textAt(each, "type") === "InternalIP",
  );
  return textAt(address, "address") ?? "192.0.2.10";
}
