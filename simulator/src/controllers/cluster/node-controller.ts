import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { conditionsOf, isConditionTrue } from "../../base/conditions.ts";
import { timeText } from "../../base/time-text.ts";
import { isOf, NODES } from "../../kinds/model/collections.ts";
import { type Controller, NO_WRITES } from "../runtime/controller.ts";
import { mergePatch, writeStatus } from "../runtime/writes.ts";

const NOT_READY = "node.kubernetes.io/not-ready";
const UNSCHEDULABLE = "node.kubernetes.io/unschedulable";

/** Gives a new node a ready status with ample capacity. */
export function nodeStatusController(): Controller {
  return {
    name: "kubelet",
    userAgent: "kubelet",
    concerns: ({ place: location, kind }) =>
      isOf(location, NODES) && kind === "added" ? [location] : [],
    decide: (location, view) => {
      const node = view.get(location);
      if (node === undefined || conditionsOf(node).length > 0) return NO_WRITES;
      return { writes: writeStatus(node, nodeStatus(location.name, timeText(view.now))) };
    },
  };
}

/**
 * Keeps a node's taints in line with its readiness and `spec.unschedulable`.
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration/
 */
export function nodeController(): Controller {
  return {
    name: "node-controller",
    userAgent: "kube-controller-manager",
    concerns: ({ place: location }) => (isOf(location, NODES) ? [location] : []),
    decide: (location, view) => {
      const node = view.get(location);
      if (node === undefined) return NO_WRITES;
      const taints = listAt(node, "spec", "taints");
      const next = taintsFor(node, timeText(view.now));
      if (isJsonEqual(taints, next)) return NO_WRITES;
      return { writes: [mergePatch(node, { spec: { taints: next.length === 0 ? null : next } })] };
    },
  };
}

function taintsFor(node: JsonObject, time: string): readonly Json[] {
  const taints = listAt(node, "spec", "taints");
  const isCordoned = valueAt(node, "spec", "unschedulable") === true;
  const kept = taints.filter((each) => {
    const key = textAt(each, "key");
    if (key === NOT_READY) return !isConditionTrue(node, "Ready");
    return key !== UNSCHEDULABLE || isCordoned;
  });
  const isMarked = kept.some((each) => textAt(each, "key") === UNSCHEDULABLE);
  if (!isCordoned || isMarked) return kept;
  return [...kept, { key: UNSCHEDULABLE, effect: "NoSchedule", timeAdded: time }];
}

const HEALTHY: readonly (readonly [type: string, reason: string, message: string])[] = [
  ["MemoryPressure", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"],
  ["DiskPressure", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"],
  ["PIDPressure", "KubeletHasSufficientPID", "kubelet has sufficient PID available"],
];

/** The status of a healthy node. */
function nodeStatus(name: string, time: string): JsonObject {
  const times = { lastHeartbeatTime: time, lastTransitionTime: time };
  const capacity = { cpu: "64", memory: "256Gi", "ephemeral-storage": "1Ti", pods: "2k" };
  return {
    addresses: [
      { type: "InternalIP", address: "192.0.2.10" },
      { type: "Hostname", address: name },
    ],
    allocatable: capacity,
    capacity,
    conditions: [
      ...HEALTHY.map(([type, reason, message]) => ({
        type,
        status: "False",
        reason,
        message,
        ...times,
      })),
      {
        type: "Ready",
        status: "True",
        reason: "KubeletReady",
        message: "the pods of this node are only played",
        ...times,
      },
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
    nodeInfo: {
      architecture: "amd64",
      bootID: "",
      containerRuntimeVersion: "containerd://2.0.0",
      kernelVersion: "",
      kubeProxyVersion: "",
      kubeletVersion: "v1.34.4",
      machineID: "",
      operatingSystem: "linux",
      osImage: "Lockstep embedded cluster",
      systemUUID: "",
    },
  };
}
