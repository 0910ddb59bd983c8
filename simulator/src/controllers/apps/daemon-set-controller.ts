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
import { definedOnly } from "../../base/fields.ts";
import { TEMPLATE_GENERATION } from "../../kinds/defaults/object-defaults.ts";
import { DAEMON_SETS, isOf, locationIn, NODES } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { claimObjects, deletePod, podFromTemplate } from "../pods/pod-control.ts";
import { isAvailable, isFinished, isReady, untilAvailable } from "../pods/pod-state.ts";
import { hashOf, readHistory, trimHistory } from "../pods/revision-history.ts";
import { matchesNode, NODE_TERMS } from "../pods/scheduler.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  generatedName,
  NO_WRITES,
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
import { portionOf } from "./deployment-replica-sets.ts";

const HASH = "controller-revision-hash";

/**
 * Keeps one pod on each node.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/daemonset/
 */
export function daemonSetController(): Controller {
  return {
    name: "daemonset-controller",
    userAgent: "kube-controller-manager",
    concerns,
    decide,
  };
}

function concerns(change: Change, view: ClusterView): readonly ObjectLocation[] {
  if (!isOf(change.place, NODES)) {
    return selfOrController(change, { collection: DAEMON_SETS, kind: "DaemonSet" });
  }
  return view.list(DAEMON_SETS).map((each) => locationIn(DAEMON_SETS, each));
}

/** The inputs for reconciling one DaemonSet. */
interface DaemonSetState {
  readonly set: JsonObject;
  /** Names of the nodes that should have a pod. */
  readonly nodes: readonly string[];
  readonly pods: readonly JsonObject[];
  /** The hash of the current revision. */
  readonly hash: string;
  readonly minReadySeconds: number;
  readonly view: ClusterView;
}

function decide(location: ObjectLocation, view: ClusterView): Decision {
  const set = view.get(location);
  if (set === undefined || isTerminating(set)) return NO_WRITES;
  const claims = claimObjects(set, "Pod", view);
  if (claims.length > 0) return { writes: claims };
  const generation = annotationOf(set, TEMPLATE_GENERATION) ?? "1";
  const style = { hashLabel: HASH, annotations: { [TEMPLATE_GENERATION]: generation } };
  const history = readHistory(set, view, style);
  if (history.present === undefined) return { writes: history.writes };
  const state = stateOf(set, hashOf(history.present, style), view);
  const placed = manageNodePods(state);
  const steps = placed.length > 0 ? placed : replaceOld(state);
  if (steps.length > 0) return { writes: steps };
  const hashes = new Set([state.hash, ...state.pods.map((pod) => labelOf(pod, HASH))]);
  const inUse = history.all.filter((each) => hashes.has(hashOf(each, style)));
  return {
    writes: [
      ...writeStatus(set, statusOf(state)),
      ...trimHistory(set, history, new Set(inUse.map((each) => idOf(each).name))),
    ],
    ...untilAvailable(state.pods, state.minReadySeconds, view.now),
  };
}

function stateOf(set: JsonObject, hash: string, view: ClusterView): DaemonSetState {
  const template = podTemplateOf(set) ?? {};
  return {
    set,
    nodes: view
      .list(NODES)
      .filter((node) => matchesNode(template, node))
      .map((node) => idOf(node).name),
    pods: controlledObjects(set, "Pod", view),
    hash,
    minReadySeconds: numberAt(set, "spec", "minReadySeconds") ?? 0,
    view,
  };
}

/**
 * Creates a pod for each node without one. Deletes failed and duplicate pods, and those on other
 * nodes.
 */
function manageNodePods(state: DaemonSetState): readonly Write[] {
  const { set, nodes, pods, hash, view } = state;
  const notTerminating = pods.filter((pod) => !isTerminating(pod));
  const failed = notTerminating.filter(isFinished);
  const seen = new Set<string>();
  const superfluous = notTerminating.filter((pod) => {
    const node = nodeOfDaemonPod(pod);
    const isExtra = !nodes.includes(node) || seen.has(node);
    seen.add(node);
    return isExtra && !failed.includes(pod);
  });
  const served = new Set(pods.map(nodeOfDaemonPod));
  const created = nodes
    .filter((node) => !served.has(node))
    .flatMap((node) => {
      const name = generatedName(`${idOf(set).name}-`, view);
      const pod = daemonPod(set, { name, node, hash });
      return [create(pod), normalEvent(set, "SuccessfulCreate", `Created pod: ${name}`)];
    });
  return [
    ...failed.flatMap((pod) => {
      const where = `${idOf(set).namespace}/${idOf(pod).name} on node ${nodeOfDaemonPod(pod)}`;
      return [
        warningEvent(
          set,
          "FailedDaemonPod",
          `Found failed daemon pod ${where}, will try to kill it`,
        ),
        remove(pod),
      ];
    }),
    ...superfluous.flatMap((pod) => deletePod(set, pod)),
    ...created,
  ];
}

/**
 * Deletes outdated pods within `maxUnavailable`, starting with those that are already unavailable.
 */
function replaceOld(state: DaemonSetState): readonly Write[] {
  const { set, nodes, pods, hash } = state;
  if (textAt(set, "spec", "updateStrategy", "type") === "OnDelete") return [];
  const rolling = valueAt(set, "spec", "updateStrategy", "rollingUpdate", "maxUnavailable");
  const maxUnavailable = Math.max(1, portionOf(rolling ?? 1, nodes.length, "up"));
  const room = maxUnavailable - (nodes.length - pods.filter((pod) => isUsable(state, pod)).length);
  const old = pods.filter((pod) => !isTerminating(pod) && labelOf(pod, HASH) !== hash);
  const down = old.filter((pod) => !isUsable(state, pod));
  const up = old.filter((pod) => isUsable(state, pod)).slice(0, Math.max(0, room));
  return [...down, ...up].flatMap((pod) => deletePod(set, pod));
}

function isUsable({ minReadySeconds, view }: DaemonSetState, pod: JsonObject): boolean {
  return !isTerminating(pod) && isAvailable(pod, minReadySeconds, view.now);
}

/** @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/daemon-set-v1/#DaemonSetStatus */
function statusOf(state: DaemonSetState): JsonObject {
  const { set, nodes, hash } = state;
  const pods = state.pods.filter((pod) => !isTerminating(pod));
  const placed = pods.filter((pod) => nodes.includes(nodeOfDaemonPod(pod)));
  const available = placed.filter((pod) => isUsable(state, pod)).length;
  return definedOnly({
    currentNumberScheduled: placed.length,
    numberMisscheduled: pods.length - placed.length,
    desiredNumberScheduled: nodes.length,
    numberReady: placed.filter(isReady).length,
    observedGeneration: numberAt(set, "metadata", "generation"),
    updatedNumberScheduled: omitZero(placed.filter((pod) => labelOf(pod, HASH) === hash).length),
    numberAvailable: omitZero(available),
    numberUnavailable: omitZero(nodes.length - available),
    collisionCount: numberAt(set, "status", "collisionCount"),
  });
}

/** The node taints that every DaemonSet pod tolerates. */
const TOLERATED: readonly (readonly [key: string, effect: string])[] = [
  ["node.kubernetes.io/not-ready", "NoExecute"],
  ["node.kubernetes.io/unreachable", "NoExecute"],
  ["node.kubernetes.io/disk-pressure", "NoSchedule"],
  ["node.kubernetes.io/memory-pressure", "NoSchedule"],
  ["node.kubernetes.io/pid-pressure", "NoSchedule"],
  ["node.kubernetes.io/unschedulable", "NoSchedule"],
];

/** The pod of a DaemonSet for one node, pinned to it by node affinity. */
function daemonPod(
  set: JsonObject,
  { name, node, hash }: { readonly name: string; readonly node: string; readonly hash: string },
): JsonObject {
  const generation = annotationOf(set, "deprecated.daemonset.template.generation");
  const pod = podFromTemplate(set, podTemplateOf(set) ?? {}, {
    name,
    generateName: `${idOf(set).name}-`,
    labels: {
      "controller-revision-hash": hash,
      "pod-template-generation": generation ?? `${numberAt(set, "metadata", "generation") ?? 1}`,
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
        ...TOLERATED.map(([key, effect]) => ({ key, operator: "Exists", effect })),
      ],
    },
  };
}

/** The node that a DaemonSet pod is meant for, even before it is scheduled. */
function nodeOfDaemonPod(pod: JsonObject): string {
  const bound = textAt(pod, "spec", "nodeName");
  if (bound !== undefined) return bound;
  const terms = listAt(pod, ...NODE_TERMS);
  return textAt(terms[0], "matchFields", 0, "values", 0) ?? "";
}
