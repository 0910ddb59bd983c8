import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  generationOf,
  idOf,
  isTerminating,
} from "../../../../src/core/model/object/live-object.ts";
import { conditionsOf } from "../../base/conditions.ts";
import { badRequest, conflict, StatusError, unclassifiedError } from "../../base/status-error.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { DISRUPTION_BUDGETS, PODS } from "../../kinds/model/collections.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { isSelected } from "../../kinds/syntax/selector.ts";
import { bodyTypeOf } from "../body/body-type.ts";
import { decodeWriteRequest } from "../body/object-body.ts";
import { locationOf, requireLive } from "../call/identity.ts";
import type { CallResult, ObjectCall } from "../call/object-call.ts";
import { readDeleteOptions, removeObject } from "../delete/deletion.ts";

const BINDING = { group: "", version: "v1", kind: "Binding" };

/** The response to creating a subresource that is not stored. */
const CREATED_STATUS: JsonObject = {
  kind: "Status",
  apiVersion: "v1",
  metadata: {},
  status: "Success",
  code: 201,
};

/**
 * Handles a `POST` to `binding`, which assigns the pod to a node.
 * @throws {StatusError} 409 if the pod already has a node or is terminating.
 */
export function bindPod(call: ObjectCall, context: ClusterContext): CallResult {
  const {
    object: binding,
    warnings,
    options,
  } = decodeWriteRequest(call, bodyTypeOf(BINDING), context);
  if (textAt(binding, "metadata", "name") !== call.name) {
    throw badRequest("name in URL does not match name in Binding object");
  }
  const node = textAt(binding, "target", "name") ?? "";
  if (node === "") throw unclassifiedError("target.name: Required value");
  const pod = requireLive(call, context);
  checkUnbound(pod, call);
  if (!options.isDryRun) {
    context.store.put(locationOf(call), withNodeBinding(pod, { node, now: context.now() }));
  }
  return { code: 201, body: CREATED_STATUS, warnings };
}

function checkUnbound(pod: JsonObject, { name }: ObjectCall): void {
  const resource = { group: "", plural: "pods/binding" };
  if (isTerminating(pod)) {
    const reason = `pod ${name} is being deleted, cannot be assigned to a host`;
    throw conflict(resource, { name, detail: reason });
  }
  const node = textAt(pod, "spec", "nodeName") ?? "";
  if (node === "") return;
  throw conflict(resource, { name, detail: `pod ${name} is already assigned to node "${node}"` });
}

function withNodeBinding(
  pod: JsonObject,
  { node, now }: { node: string; now: number },
): JsonObject {
  const otherConditions = conditionsOf(pod).filter(
    (condition) => condition["type"] !== "PodScheduled",
  );
  const scheduledCondition: JsonObject = {
    type: "PodScheduled",
    status: "True",
    lastProbeTime: null,
    lastTransitionTime: formatTimestamp(now),
  };
  return {
    ...pod,
    spec: { ...objectAt(pod, "spec"), nodeName: node },
    status: { ...objectAt(pod, "status"), conditions: [...otherConditions, scheduledCondition] },
  };
}

const EVICTION = { group: "policy", version: "v1", kind: "Eviction" };

/**
 * Handles a `POST` to `eviction`, which deletes the pod unless a disruption budget forbids it.
 * @throws {StatusError}
 */
export function evictPod(call: ObjectCall, context: ClusterContext): CallResult {
  const {
    object: eviction,
    warnings,
    options,
  } = decodeWriteRequest(call, bodyTypeOf(EVICTION), context);
  if (textAt(eviction, "metadata", "name") !== call.name) {
    throw badRequest("name in URL does not match name in Eviction object");
  }
  const live = requireLive(call, context);
  const deleteOptions = readDeleteOptions({
    ...call,
    contentType: "application/json",
    body: JSON.stringify(valueAt(eviction, "deleteOptions") ?? {}),
  });
  checkBudget(live, context);
  const isDryRun = options.isDryRun || deleteOptions.isDryRun;
  removeObject({ call, context, options: { ...deleteOptions, isDryRun }, live });
  return { code: 201, body: CREATED_STATUS, warnings };
}

/**
 * Rejects an eviction that would violate a PodDisruptionBudget. Besides reading the budget's status, it
 * counts the healthy pods itself, because that status may be stale just after another eviction.
 * @throws {StatusError} 429, or 500 if several budgets select the pod.
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/api-eviction/
 */
export function checkBudget(pod: JsonObject, context: ClusterContext): void {
  if (isExemptFromBudget(pod)) return;
  const { namespace } = idOf(pod);
  const budgets = context.store
    .list(DISRUPTION_BUDGETS, namespace)
    .items.filter((each) => isCoveredBy(pod, each));
  if (budgets.length > 1) {
    throw unclassifiedError(
      "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.",
    );
  }
  for (const budget of budgets) checkSingleBudget(pod, budget, context);
}

/** Pending, finished and terminating pods can always be evicted. */
function isExemptFromBudget(pod: JsonObject): boolean {
  const phase = textAt(pod, "status", "phase") ?? "";
  return isTerminating(pod) || ["Succeeded", "Failed", "Pending"].includes(phase);
}

function checkSingleBudget(pod: JsonObject, budget: JsonObject, context: ClusterContext): void {
  const { name } = idOf(budget);
  if (!isReady(pod) && allowsUnreadyEviction(budget)) return;
  if (statusCount(budget, "observedGeneration") < (generationOf(budget) ?? 0)) {
    throw evictionBlockedError(
      `The disruption budget ${name} is still being processed by the server.`,
    );
  }
  const desiredHealthy = statusCount(budget, "desiredHealthy");
  const healthy = Math.min(
    statusCount(budget, "currentHealthy"),
    countHealthyPods(budget, context),
  );
  if (statusCount(budget, "disruptionsAllowed") > 0 && healthy > desiredHealthy) return;
  throw evictionBlockedError(
    `The disruption budget ${name} needs ${String(desiredHealthy)} healthy pods and has ${String(healthy)} currently`,
  );
}

/**
 * Whether a pod that is not ready may be evicted: the budget has the policy `AlwaysAllow`, or enough
 * other pods are healthy.
 */
function allowsUnreadyEviction(budget: JsonObject): boolean {
  if (textAt(budget, "spec", "unhealthyPodEvictionPolicy") === "AlwaysAllow") return true;
  const desiredHealthy = statusCount(budget, "desiredHealthy");
  return desiredHealthy > 0 && statusCount(budget, "currentHealthy") >= desiredHealthy;
}

function statusCount(budget: JsonObject, field: string): number {
  return numberAt(budget, "status", field) ?? 0;
}

function countHealthyPods(budget: JsonObject, { store }: ClusterContext): number {
  const pods = store.list(PODS, idOf(budget).namespace).items;
  return pods.filter((pod) => isCoveredBy(pod, budget) && isReady(pod) && !isTerminating(pod))
    .length;
}

function isCoveredBy(pod: JsonObject, budget: JsonObject): boolean {
  return isSelected(pod, objectAt(budget, "spec", "selector"));
}

function isReady(pod: JsonObject): boolean {
  return conditionsOf(pod).some(
    (each) => textAt(each, "type") === "Ready" && textAt(each, "status") === "True",
  );
}

function evictionBlockedError(message: string): StatusError {
  return new StatusError(429, {
    reason: "TooManyRequests",
    message: "Cannot evict pod as it would violate the pod's disruption budget.",
    details: { causes: [{ reason: "DisruptionBudget", message }] },
  });
}
