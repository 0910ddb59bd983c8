import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { conditionsOf, isConditionTrue } from "../../base/conditions.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { isInCollection, NODES } from "../../kinds/model/collections.ts";
import { type Controller, NO_WRITES } from "../runtime/controller.ts";
import { mergePatch, writeStatus } from "../runtime/writes.ts";

const NOT_READY_TAINT = "node.kubernetes.io/not-ready";
const UNSCHEDULABLE_TAINT = "node.kubernetes.io/unschedulable";

/** Gives a new node a ready status with ample capacity. */
export function nodeStatusController(): Controller {
  return {
    name: "kubelet",
    userAgent: "kubelet",
    affectedObjects: ({ location, kind }) =>
      isInCollection(location, NODES) && kind === "added" ? [location] : [],
    reconcile: (location, view) => {
      const node = view.get(location);
      if (node === undefined || conditionsOf(node).length > 0) return NO_WRITES;
      return { writes: writeStatus(node, nodeStatus(location.name, formatTimestamp(view.now))) };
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
    affectedObjects: ({ location }) => (isInCollection(location, NODES) ? [location] : []),
    reconcile: (location, view) => {
      const node = view.get(location);
      if (node === undefined) return NO_WRITES;
      const taints = listAt(node, "spec", "taints");
      const nextTaints = desiredTaints(node, formatTimestamp(view.now));
      if (isJsonEqual(taints, nextTaints)) return NO_WRITES;
      return {
        writes: [
          mergePatch(node, { spec: { taints: nextTaints.length === 0 ? null : nextTaints } }),
        ],
      };
    },
  };
}

function desiredTaints(node: JsonObject, time: string): readonly Json[] {
  const taints = listAt(node, "spec", "taints");
  const isCordoned = valueAt(node, "spec", "unschedulable") === true;
  const remainingTaints = taints.filter((each) => {
    const key = textAt(each, "key");
    if (key === NOT_READY_TAINT) return !isConditionTrue(node, "Ready");
    return key !== UNSCHEDULABLE_TAINT || isCordoned;
  });
  const hasUnschedulableTaint = remainingTaints.some(
    (each) => textAt(each, "key") === UNSCHEDULABLE_TAINT,
  );
  if (!isCordoned || hasUnschedulableTaint) return remainingTaints;
  return [...remainingTaints, { key: UNSCHEDULABLE_TAINT, effect: "NoSchedule", timeAdded: time }];
}

const PRESSURE_CONDITIONS: readonly (readonly [type: string, reason: string, message: string])[] = [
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
      ...PRESSURE_CONDITIONS.map(([type, reason, message]) => ({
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
        message: "the pods of this node are simulated",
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
