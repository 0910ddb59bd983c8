import { type JsonObject, listAt, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { CONFIG_MAPS, isOf, NODES, PODS, SECRETS } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { isFinished, nodeOf } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import type { Pace } from "../runtime/pace.ts";
import { normalEvent, writeStatus } from "../runtime/writes.ts";
import { imageBehaviour } from "./container-start.ts";
import { openPodClocks, type PodSync } from "./kubelet-state.ts";
import { isStarted, keepRunning, startPod, stopPod } from "./pod-lifecycle.ts";
import { containersOf, podStatus, waiting } from "./pod-status.ts";

/**
 * Simulates the pod lifecycle on all nodes. No container really runs.
 * @see https://kubernetes.io/docs/reference/command-line-tools-reference/kubelet/
 */
export function kubelet(pace: Pace): Controller {
  const clocks = openPodClocks(pace.podStartMs);
  const pulled = new Set<string>();
  return {
    name: "kubelet",
    userAgent: "kubelet",
    concerns,
    decide: (location, view) => {
      const pod = view.get(location);
      if (pod === undefined) {
        clocks.forget(location);
        return NO_WRITES;
      }
      const clock = clocks.of(pod, view.now);
      return decidePod({ pod, view, pace, pulled, clock, hostIp: hostIpOf(pod, view) });
    },
  };
}

function concerns(
  { place: location, kind, object }: Change,
  view: ClusterView,
): readonly ObjectLocation[] {
  if (isOf(location, PODS)) {
    return nodeOf(object) !== "" || isTerminating(object) || kind === "deleted" ? [location] : [];
  }
  if (kind === "deleted" || !(isOf(location, CONFIG_MAPS) || isOf(location, SECRETS))) return [];
  return view
    .list(PODS, location.namespace)
    .filter((pod) => nodeOf(pod) !== "" && textAt(pod, "status", "phase") === "Pending")
    .map((pod) => ({ ...PODS, namespace: location.namespace, name: idOf(pod).name }));
}

function decidePod(sync: PodSync): Decision {
  const { pod } = sync;
  if (isTerminating(pod)) return stopPod(sync);
  if (isFinished(pod) || nodeOf(pod) === "") return NO_WRITES;
  if (textAt(pod, "status", "startTime") === undefined) return admit(sync);
  return isStarted(pod) ? keepRunning(sync) : startPod(sync);
}

/** Writes the first status of a newly scheduled pod, with all containers waiting. */
function admit({ pod, pulled, view, hostIp, clock }: PodSync): Decision {
  const inits = containersOf(pod, "initContainers");
  const reason = inits.length === 0 ? "ContainerCreating" : "PodInitializing";
  const observed = {
    containers: containersOf(pod, "containers").map((each) => waiting(each, reason)),
    initContainers: inits.map((each) => waiting(each, "PodInitializing")),
  };
  const images = [...inits, ...containersOf(pod, "containers")]
    .map((each) => each.image)
    .filter((image) => imageBehaviour(image) === "runs" && !pulled.has(image));
  return {
    writes: [
      ...writeStatus(pod, podStatus(pod, observed, { now: view.now, hostIp })),
      ...images.map((image) => normalEvent(pod, "Pulling", `Pulling image "${image}"`)),
    ],
    requeueAfterMs: clock.nextAttemptMs - view.now,
  };
}

function hostIpOf(pod: JsonObject, view: ClusterView): string {
  const node = view.get({ ...NODES, namespace: "", name: nodeOf(pod) });
  const address = listAt(node, "status", "addresses").find(
    (each) => textAt(each, "type") === "InternalIP",
  );
  return textAt(address, "address") ?? "192.0.2.10";
}
