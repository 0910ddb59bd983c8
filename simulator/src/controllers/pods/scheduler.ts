import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  generationOf,
  idOf,
  isTerminating,
} from "../../../../src/core/model/object/live-object.ts";
import { conditionOf, conditionsOf, setCondition } from "../../base/conditions.ts";
import { omitUndefined } from "../../base/fields.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import {
  isInCollection,
  locationIn,
  NODES,
  PODS,
  VOLUME_CLAIMS,
} from "../../kinds/model/collections.ts";
import { isSelected } from "../../kinds/syntax/selector.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { normalEvent, warningEvent, writeStatus } from "../runtime/writes.ts";
import { claimNamesOf, hasLabels, isFinished, nodeNameOf } from "./pod-state.ts";

/**
 * Binds pending pods to nodes.
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/kube-scheduler/
 */
export function scheduler(): Controller {
  return { name: "default-scheduler", userAgent: "kube-scheduler", affectedObjects, reconcile };
}

/**
 * Queues a new unscheduled pod. A changed Node or PersistentVolumeClaim, or a deleted pod, requeues the
 * other unscheduled pods, which may fit now.
 */
function affectedObjects(change: Change, view: ClusterView): readonly ObjectLocation[] {
  const { location, kind } = change;
  if (isInCollection(location, PODS) && kind !== "deleted") {
    return needsScheduling(change.object) ? [location] : [];
  }
  if (![PODS, NODES, VOLUME_CLAIMS].some((each) => isInCollection(location, each))) return [];
  return view
    .list(PODS, isInCollection(location, VOLUME_CLAIMS) ? location.namespace : "")
    .filter(needsScheduling)
    .map((pod) => locationIn(PODS, pod));
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const pod = view.get(location);
  if (pod === undefined || !needsScheduling(pod)) return NO_WRITES;
  const result = findNode(pod, view);
  if (result.kind === "scheduled") {
    const message = `Successfully assigned ${location.namespace}/${location.name} to ${result.name}`;
    return {
      writes: [{ kind: "bind", pod, node: result.name }, normalEvent(pod, "Scheduled", message)],
    };
  }
  const condition = conditionOf(pod, "PodScheduled");
  if (textAt(condition, "message") === result.message) return NO_WRITES;
  const unschedulableCondition = omitUndefined({
    type: "PodScheduled",
    observedGeneration: generationOf(pod),
    status: "False",
    lastProbeTime: null,
    lastTransitionTime: formatTimestamp(view.now),
    reason: "Unschedulable",
    message: result.message,
  });
  return {
    writes: [
      ...writeStatus(pod, {
        ...objectAt(pod, "status"),
        conditions: setCondition(conditionsOf(pod), unschedulableCondition),
      }),
      warningEvent(pod, "FailedScheduling", result.message),
    ],
  };
}

function needsScheduling(pod: JsonObject): boolean {
  return (
    nodeNameOf(pod) === "" &&
    !isTerminating(pod) &&
    !isFinished(pod) &&
    (textAt(pod, "spec", "schedulerName") ?? "default-scheduler") === "default-scheduler" &&
    listAt(pod, "spec", "schedulingGates").length === 0
  );
}

/** The node for a pod, or the scheduler's message if none fits. */
type ScheduleResult =
  | { readonly kind: "scheduled"; readonly name: string }
  | { readonly kind: "unschedulable"; readonly message: string };

/**
 * Returns the first node on which the pod fits. It checks the number of pods, selectors, taints and
 * volumes, but not CPU or memory.
 */
function findNode(pod: JsonObject, view: ClusterView): ScheduleResult {
  const nodes = view.list(NODES);
  if (nodes.length === 0) return unschedulable("no nodes available to schedule pods");
  const messagePrefix = `0/${nodes.length} nodes are available:`;
  const volumeMessage = volumeFailure(pod, view);
  if (volumeMessage !== undefined) return unschedulable(`${messagePrefix} ${volumeMessage}.`);
  const nodeCountByFailure = new Map<string, number>();
  for (const node of nodes) {
    const failure = nodeFailure(pod, node, view);
    if (failure === undefined) return { kind: "scheduled", name: idOf(node).name };
    nodeCountByFailure.set(failure, (nodeCountByFailure.get(failure) ?? 0) + 1);
  }
  const failureSummaries = [...nodeCountByFailure]
    .map(([failure, count]) => `${count} ${failure}`)
    .toSorted();
  const preemption = `preemption: 0/${nodes.length} nodes are available: ${nodes.length} Preemption is not helpful for scheduling.`;
  return unschedulable(`${messagePrefix} ${failureSummaries.join(", ")}. ${preemption}`);
}

function unschedulable(message: string): ScheduleResult {
  return { kind: "unschedulable", message };
}

function volumeFailure(pod: JsonObject, view: ClusterView): string | undefined {
  const { namespace } = idOf(pod);
  for (const name of claimNamesOf(pod)) {
    const claim = view.get({ ...VOLUME_CLAIMS, namespace, name });
    if (claim === undefined) return `persistentvolumeclaim "${name}" not found`;
    if (textAt(claim, "status", "phase") !== "Bound") {
      return "pod has unbound immediate PersistentVolumeClaims";
    }
  }
  return undefined;
}

function nodeFailure(pod: JsonObject, node: JsonObject, view: ClusterView): string | undefined {
  if (!matchesNode(pod, node)) return "node(s) didn't match Pod's node affinity/selector";
  if (valueAt(node, "spec", "unschedulable") === true && !toleratesUnschedulable(pod)) {
    return "node(s) were unschedulable";
  }
  const taint = listAt(node, "spec", "taints").find((each) => !isTolerated(each, pod));
  if (taint !== undefined) return `node(s) had untolerated taint {${formatTaint(taint)}}`;
  const { name } = idOf(node);
  // The number of pods that the node allows. The quantity may have the suffix `k`, and 110 is the
  // kubelet's default `maxPods`.
  const podCapacity = Number(
    textAt(node, "status", "allocatable", "pods")?.replace(/k$/, "000") ?? 110,
  );
  const podsOnNode = view
    .list(PODS)
    .filter((each) => nodeNameOf(each) === name && !isFinished(each));
  return podsOnNode.length < podCapacity ? undefined : "Too many pods";
}

/** Whether a node satisfies the pod's node selector and required node affinity. */
export function matchesNode(pod: JsonObject, node: JsonObject): boolean {
  if (!hasLabels(node, objectAt(pod, "spec", "nodeSelector") ?? {})) return false;
  const terms = listAt(pod, ...NODE_SELECTOR_TERMS_PATH);
  return terms.length === 0 || terms.some((term) => matchesTerm(term, node));
}

function matchesTerm(term: Json, node: JsonObject): boolean {
  const fieldRequirements = listAt(term, "matchFields");
  return (
    fieldRequirements.every((each) => listAt(each, "values").includes(idOf(node).name)) &&
    isSelected(node, { matchExpressions: listAt(term, "matchExpressions") })
  );
}

function toleratesUnschedulable(pod: JsonObject): boolean {
  return isTolerated({ key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" }, pod);
}

/** @see https://kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration/ */
function isTolerated(taint: Json, pod: JsonObject): boolean {
  const effect = textAt(taint, "effect");
  if (effect === "PreferNoSchedule") return true;
  return listAt(pod, "spec", "tolerations").some((each) => {
    const toleratedEffect = textAt(each, "effect") ?? "";
    const key = textAt(each, "key") ?? "";
    if (toleratedEffect !== "" && toleratedEffect !== effect) return false;
    if (textAt(each, "operator") === "Exists") return key === "" || key === textAt(taint, "key");
    return key === textAt(taint, "key") && taintValueOf(each) === taintValueOf(taint);
  });
}

function formatTaint(taint: Json): string {
  return `${textAt(taint, "key") ?? ""}: ${taintValueOf(taint)}`;
}

function taintValueOf(taintOrToleration: Json): string {
  return textAt(taintOrToleration, "value") ?? "";
}

/** The path of a pod's required node affinity terms. */
export const NODE_SELECTOR_TERMS_PATH: readonly string[] = [
  "spec",
  "affinity",
  "nodeAffinity",
  "requiredDuringSchedulingIgnoredDuringExecution",
  "nodeSelectorTerms",
];
