import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  annotationOf,
  idOf,
  isTerminating,
  labelOf,
  podTemplateOf,
} from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined } from "../../base/fields.ts";
import { TEMPLATE_GENERATION_ANNOTATION } from "../../kinds/defaults/object-defaults.ts";
import { DAEMON_SETS, isInCollection, locationIn, NODES } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { claimObjects, deletePod, podFromTemplate } from "../pods/pod-control.ts";
import { isAvailable, isFinished, isReady, requeueWhenAvailable } from "../pods/pod-state.ts";
import { hashOf, syncRevisionHistory, trimHistory } from "../pods/revision-history.ts";
import { matchesNode, NODE_SELECTOR_TERMS_PATH } from "../pods/scheduler.ts";
import {
  type ClusterView,
  type Controller,
  generatedName,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { controlledObjects, selfOrController } from "../runtime/ownership.ts";
import {
  create,
  normalEvent,
  omitZero,
  remove,
  type Write,
  warningEvent,
  writeStatus,
} from "../runtime/writes.ts";
import { resolveIntOrPercent } from "./deployment-replica-sets.ts";

const REVISION_HASH_LABEL = "controller-revision-hash";

/**
 * Keeps one pod on each node.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/daemonset/
 */
export function daemonSetController(): Controller {
  return {
    name: "daemonset-controller",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile,
  };
}

function affectedObjects(change: Change, view: ClusterView): readonly ObjectLocation[] {
  if (!isInCollection(change.location, NODES)) {
    return selfOrController(change, { collection: DAEMON_SETS, kind: "DaemonSet" });
  }
  return view.list(DAEMON_SETS).map((each) => locationIn(DAEMON_SETS, each));
}

/** The inputs for reconciling one DaemonSet. */
interface DaemonSetState {
  readonly daemonSet: JsonObject;
  /** The nodes that should have a pod. */
  readonly eligibleNodeNames: readonly string[];
  readonly pods: readonly JsonObject[];
  /** The hash of the current revision. */
  readonly hash: string;
  readonly minReadySeconds: number;
  readonly view: ClusterView;
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const daemonSet = view.get(location);
  if (daemonSet === undefined || isTerminating(daemonSet)) return NO_WRITES;
  const ownershipWrites = claimObjects(daemonSet, "Pod", view);
  if (ownershipWrites.length > 0) return { writes: ownershipWrites };
  const generation = annotationOf(daemonSet, TEMPLATE_GENERATION_ANNOTATION) ?? "1";
  const revisionMetadata = {
    hashLabel: REVISION_HASH_LABEL,
    annotations: { [TEMPLATE_GENERATION_ANNOTATION]: generation },
  };
  const history = syncRevisionHistory(daemonSet, view, revisionMetadata);
  if (history.updateRevision === undefined) return { writes: history.writes };
  const state = stateOf(daemonSet, hashOf(history.updateRevision, revisionMetadata), view);
  const nodeWrites = manageNodePods(state);
  const podWrites = nodeWrites.length > 0 ? nodeWrites : rollingUpdate(state);
  if (podWrites.length > 0) return { writes: podWrites };
  const hashesInUse = new Set([
    state.hash,
    ...state.pods.map((pod) => labelOf(pod, REVISION_HASH_LABEL)),
  ]);
  const revisionsInUse = history.revisions.filter((each) =>
    hashesInUse.has(hashOf(each, revisionMetadata)),
  );
  return {
    writes: [
      ...writeStatus(daemonSet, statusOf(state)),
      ...trimHistory(daemonSet, history, new Set(revisionsInUse.map((each) => idOf(each).name))),
    ],
    ...requeueWhenAvailable(state.pods, state.minReadySeconds, view.now),
  };
}

function stateOf(daemonSet: JsonObject, hash: string, view: ClusterView): DaemonSetState {
  const template = podTemplateOf(daemonSet) ?? {};
  return {
    daemonSet,
    eligibleNodeNames: view
      .list(NODES)
      .filter((node) => matchesNode(template, node))
      .map((node) => idOf(node).name),
    pods: controlledObjects(daemonSet, "Pod", view),
    hash,
    minReadySeconds: numberAt(daemonSet, "spec", "minReadySeconds") ?? 0,
    view,
  };
}

/**
 * Creates a pod for each eligible node that has none. Deletes failed pods, duplicate pods, and pods on
 * nodes that should not have one.
 */
function manageNodePods(state: DaemonSetState): readonly Write[] {
  const { daemonSet, eligibleNodeNames, pods, hash, view } = state;
  const livePods = pods.filter((pod) => !isTerminating(pod));
  const failedPods = livePods.filter(isFinished);
  const nodesSeen = new Set<string>();
  const excessPods = livePods.filter((pod) => {
    const node = nodeOfDaemonPod(pod);
    const isExtra = !eligibleNodeNames.includes(node) || nodesSeen.has(node);
    nodesSeen.add(node);
    return isExtra && !failedPods.includes(pod);
  });
  const nodesWithPod = new Set(pods.map(nodeOfDaemonPod));
  const createWrites = eligibleNodeNames
    .filter((node) => !nodesWithPod.has(node))
    .flatMap((node) => {
      const name = generatedName(`${idOf(daemonSet).name}-`, view);
      const pod = daemonPod(daemonSet, { name, node, hash });
      return [create(pod), normalEvent(daemonSet, "SuccessfulCreate", `Created pod: ${name}`)];
    });
  return [
    ...failedPods.flatMap((pod) => {
      const podDescription = `${idOf(daemonSet).namespace}/${idOf(pod).name} on node ${nodeOfDaemonPod(pod)}`;
      return [
        warningEvent(
          daemonSet,
          "FailedDaemonPod",
          `Found failed daemon pod ${podDescription}, will try to kill it`,
        ),
        remove(pod),
      ];
    }),
    ...excessPods.flatMap((pod) => deletePod(daemonSet, pod)),
    ...createWrites,
  ];
}

/**
 * Deletes outdated pods within `maxUnavailable`, starting with those that are already unavailable.
 */
function rollingUpdate(state: DaemonSetState): readonly Write[] {
  const { daemonSet, eligibleNodeNames, pods, hash } = state;
  if (textAt(daemonSet, "spec", "updateStrategy", "type") === "OnDelete") return [];
  const configuredMaxUnavailable = valueAt(
    daemonSet,
    "spec",
    "updateStrategy",
    "rollingUpdate",
    "maxUnavailable",
  );
  const maxUnavailable = Math.max(
    1,
    resolveIntOrPercent(configuredMaxUnavailable ?? 1, eligibleNodeNames.length, "up"),
  );
  const deletionBudget =
    maxUnavailable -
    (eligibleNodeNames.length - pods.filter((pod) => isPodAvailable(state, pod)).length);
  const outdatedPods = pods.filter(
    (pod) => !isTerminating(pod) && labelOf(pod, REVISION_HASH_LABEL) !== hash,
  );
  const unavailablePods = outdatedPods.filter((pod) => !isPodAvailable(state, pod));
  const availablePodsToDelete = outdatedPods
    .filter((pod) => isPodAvailable(state, pod))
    .slice(0, Math.max(0, deletionBudget));
  return [...unavailablePods, ...availablePodsToDelete].flatMap((pod) => deletePod(daemonSet, pod));
}

function isPodAvailable({ minReadySeconds, view }: DaemonSetState, pod: JsonObject): boolean {
  return !isTerminating(pod) && isAvailable(pod, minReadySeconds, view.now);
}

/** @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/daemon-set-v1/#DaemonSetStatus */
function statusOf(state: DaemonSetState): JsonObject {
  const { daemonSet, eligibleNodeNames, hash } = state;
  const pods = state.pods.filter((pod) => !isTerminating(pod));
  const scheduledPods = pods.filter((pod) => eligibleNodeNames.includes(nodeOfDaemonPod(pod)));
  const availableCount = scheduledPods.filter((pod) => isPodAvailable(state, pod)).length;
  return omitUndefined({
    currentNumberScheduled: scheduledPods.length,
    numberMisscheduled: pods.length - scheduledPods.length,
    desiredNumberScheduled: eligibleNodeNames.length,
    numberReady: scheduledPods.filter(isReady).length,
    observedGeneration: numberAt(daemonSet, "metadata", "generation"),
    updatedNumberScheduled: omitZero(
      scheduledPods.filter((pod) => labelOf(pod, REVISION_HASH_LABEL) === hash).length,
    ),
    numberAvailable: omitZero(availableCount),
    numberUnavailable: omitZero(eligibleNodeNames.length - availableCount),
    collisionCount: numberAt(daemonSet, "status", "collisionCount"),
  });
}

/** The node taints that every DaemonSet pod tolerates. */
const TOLERATED_TAINTS: readonly (readonly [key: string, effect: string])[] = [
  ["node.kubernetes.io/not-ready", "NoExecute"],
  ["node.kubernetes.io/unreachable", "NoExecute"],
  ["node.kubernetes.io/disk-pressure", "NoSchedule"],
  ["node.kubernetes.io/memory-pressure", "NoSchedule"],
  ["node.kubernetes.io/pid-pressure", "NoSchedule"],
  ["node.kubernetes.io/unschedulable", "NoSchedule"],
];

/**
 * Builds the pod of a DaemonSet for one node. A required node affinity makes the scheduler place it
 * there.
 */
function daemonPod(
  daemonSet: JsonObject,
  { name, node, hash }: { readonly name: string; readonly node: string; readonly hash: string },
): JsonObject {
  const generation = annotationOf(daemonSet, "deprecated.daemonset.template.generation");
  const pod = podFromTemplate(daemonSet, podTemplateOf(daemonSet) ?? {}, {
    name,
    generateName: `${idOf(daemonSet).name}-`,
    labels: {
      "controller-revision-hash": hash,
      "pod-template-generation":
        generation ?? `${numberAt(daemonSet, "metadata", "generation") ?? 1}`,
    },
  });
  const spec = objectAt(pod, "spec") ?? {};
  const affinity = objectAt(spec, "affinity") ?? {};
  const matchFields = [{ key: "metadata.name", operator: "In", values: [node] }];
  return {
    ...pod,
    spec: {
      ...spec,
      affinity: {
        ...affinity,
        nodeAffinity: {
          ...objectAt(affinity, "nodeAffinity"),
          requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields }] },
        },
      },
      tolerations: [
        ...listAt(spec, "tolerations"),
        ...TOLERATED_TAINTS.map(([key, effect]) => ({ key, operator: "Exists", effect })),
      ],
    },
  };
}

/** The node that a DaemonSet pod is meant for, even before it is scheduled. */
function nodeOfDaemonPod(pod: JsonObject): string {
  const nodeName = textAt(pod, "spec", "nodeName");
  if (nodeName !== undefined) return nodeName;
  const terms = listAt(pod, ...NODE_SELECTOR_TERMS_PATH);
  return textAt(terms[0], "matchFields", 0, "values", 0) ?? "";
}
