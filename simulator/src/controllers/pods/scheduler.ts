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
import { definedOnly } from "../../base/fields.ts";
import { timeText } from "../../base/time-text.ts";
import { isOf, locationIn, NODES, PODS, VOLUME_CLAIMS } from "../../kinds/model/collections.ts";
import { isSelected } from "../../kinds/syntax/selector.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import { normalEvent, warningEvent, writeStatus } from "../runtime/writes.ts";
import { claimNamesOf, hasLabels, isFinished, nodeOf } from "./pod-state.ts";

/**
 * Binds pending pods to nodes.
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/kube-scheduler/
 */
export function scheduler(): Controller {
  return { name: "default-scheduler", userAgent: "kube-scheduler", concerns, decide };
}

/** A changed node or claim, or a deleted pod, requeues the unscheduled pods. */
function concerns(change: Change, view: ClusterView): readonly ObjectLocation[] {
  const { place: location, kind } = change;
  if (isOf(location, PODS) && kind !== "deleted") return isWaiting(change.object) ? [location] : [];
  if (![PODS, NODES, VOLUME_CLAIMS].some((each) => isOf(location, each))) return [];
  return view
    .list(PODS, isOf(location, VOLUME_CLAIMS) ? location.namespace : "")
    .filter(isWaiting)
    .map((pod) => locationIn(PODS, pod));
}

function decide(location: ObjectLocation, view: ClusterView): Decision {
  const pod = view.get(location);
  if (pod === undefined || !isWaiting(pod)) return NO_WRITES;
  const found = findNode(pod, view);
  if (found.kind === "node") {
    const text = `Successfully assigned ${location.namespace}/${location.name} to ${found.name}`;
    return {
      writes: [{ kind: "bind", pod, node: found.name }, normalEvent(pod, "Scheduled", text)],
    };
  }
  const condition = conditionOf(pod, "PodScheduled");
  if (textAt(condition, "message") === found.message) return NO_WRITES;
  const next = definedOnly({
    type: "PodScheduled",
    observedGeneration: generationOf(pod),
    status: "False",
    lastProbeTime: null,
    lastTransitionTime: timeText(view.now),
    reason: "Unschedulable",
    message: found.message,
  });
  return {
    writes: [
      ...writeStatus(pod, {
        ...objectAt(pod, "status"),
        conditions: setCondition(conditionsOf(pod), next),
      }),
      warningEvent(pod, "FailedScheduling", found.message),
    ],
  };
}

function isWaiting(pod: JsonObject): boolean {
  return (
    nodeOf(pod) === "" &&
    !isTerminating(pod) &&
    !isFinished(pod) &&
    (textAt(pod, "spec", "schedulerName") ?? "default-scheduler") === "default-scheduler" &&
    listAt(pod, "spec", "schedulingGates").length === 0
  );
}

/** The node for a pod, or the scheduler's message if none fits. */
type FoundNode =
  | { readonly kind: "node"; readonly name: string }
  | { readonly kind: "none"; readonly message: string };

/** Checks pod capacity, selectors, taints and volumes, but not CPU or memory. */
function findNode(pod: JsonObject, view: ClusterView): FoundNode {
  const nodes = view.list(NODES);
  if (nodes.length === 0) return none("no nodes available to schedule pods");
  const start = `0/${nodes.length} nodes are available:`;
  const volumes = volumeFailure(pod, view);
  if (volumes !== undefined) return none(`${start} ${volumes}.`);
  const failures = new Map<string, number>();
  for (const node of nodes) {
    const failure = nodeFailure(pod, node, view);
    if (failure === undefined) return { kind: "node", name: idOf(node).name };
    failures.set(failure, (failures.get(failure) ?? 0) + 1);
  }
  const counted = [...failures].map(([failure, count]) => `${count} ${failure}`).toSorted();
  const preemption = `preemption: 0/${nodes.length} nodes are available: ${nodes.length} Preemption is not helpful for scheduling.`;
  return none(`${start} ${counted.join(", ")}. ${preemption}`);
}

function none(message: string): FoundNode {
  return { kind: "none", message };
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
  if (taint !== undefined) return `node(s) had untolerated taint {${taintText(taint)}}`;
  const { name } = idOf(node);
  const capacity = Number(
    textAt(node, "status", "allocatable", "pods")?.replace(/k$/, "000") ?? 110,
  );
  const used = view.list(PODS).filter((each) => nodeOf(each) === name && !isFinished(each));
  return used.length < capacity ? undefined : "Too many pods";
}

/** Whether a node satisfies the pod's node selector and required node affinity. */
export function matchesNode(pod: JsonObject, node: JsonObject): boolean {
  if (!hasLabels(node, objectAt(pod, "spec", "nodeSelector") ?? {})) return false;
  const terms = listAt(pod, ...NODE_TERMS);
  return terms.length === 0 || terms.some((term) => matchesTerm(term, node));
}

function matchesTerm(term: Json, node: JsonObject): boolean {
  const names = listAt(term, "matchFields");
  return (
    names.every((each) => listAt(each, "values").includes(idOf(node).name)) &&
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
    const wanted = textAt(each, "effect") ?? "";
    const key = textAt(each, "key") ?? "";
    if (wanted !== "" && wanted !== effect) return false;
    if (textAt(each, "operator") === "Exists") return key === "" || key === textAt(taint, "key");
    return key === textAt(taint, "key") && valueText(each) === valueText(taint);
  });
}

function taintText(taint: Json): string {
  return `${textAt(taint, "key") ?? ""}: ${valueText(taint)}`;
}

function valueText(value: Json): string {
  return textAt(value, "value") ?? "";
}

/** The path of a pod's required node affinity terms. */
export const NODE_TERMS: readonly string[] = [
  "spec",
  "affinity",
  "nodeAffinity",
  "requiredDuringSchedulingIgnoredDuringExecution",
  "nodeSelectorTerms",
];
