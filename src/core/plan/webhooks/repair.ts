import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import { conditionStatus } from "../../rollout/status-fields.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import {
  findBlockingRejections,
  findRejections,
  findWebhook,
  isWebhookConfiguration,
  type Rejection,
  serviceOf,
} from "./rejections.ts";
import { failsClosed, rejectsNoMore } from "./scope.ts";

/**
 * The edges that a change has to wait for. A webhook configuration normally waits for its backend,
 * so that an outage does not reject requests. A change that rejects no additional requests skips
 * that wait, because it may be needed to repair the backend. Such a change also skips the targets
 * that the configuration's own webhooks block, directly or not.
 */
export function withoutRepairBlockingEdges(
  item: ObjectState,
  edges: readonly Edge[],
  context: PlanContext,
): readonly Edge[] {
  const { live, lastApplied, manifest, wanted } = item;
  if (live === undefined || !isWebhookConfiguration(manifest.id)) return edges;
  const rejectionsByEdge = edges.map(({ target }) =>
    findBlockingRejections(objectKey(target), context).filter((each) => isCausedBy(each, live)),
  );
  // Prefer the last applied state, because a managed Kubernetes service may have added to the live
  // selectors.
  const baseline = lastApplied.kind === "known" ? lastApplied.desired.expected : live;
  const isHarmless = listAt(wanted.expected, "webhooks").every((nextWebhook) =>
    isHarmlessChange(nextWebhook, baseline, rejectionsByEdge.flat()),
  );
  if (!isHarmless) return edges;
  return edges.filter(
    ({ origin }, index) =>
      !origin.startsWith("structure:") && rejectionsByEdge[index]?.length === 0,
  );
}

/**
 * Whether deleting a live object would end an outage. That holds for an unavailable APIService, and
 * for a webhook configuration whose backend is down and which rejects an object of the stack or its
 * pods.
 */
export function causesOutage(object: JsonObject, context: PlanContext): boolean {
  if (kindKey(idOf(object)) === "APIService.apiregistration.k8s.io") {
    return conditionStatus(object, "Available") === "False";
  }
  return (
    isWebhookConfiguration(idOf(object)) &&
    findRejections(context).some((each) => isCausedBy(each, object))
  );
}

function isCausedBy({ webhook }: Rejection, configuration: JsonObject): boolean {
  return findWebhook(configuration, webhook) !== undefined;
}

function isHarmlessChange(
  nextWebhook: Json,
  configuration: JsonObject,
  rejections: readonly Rejection[],
): boolean {
  const before = findWebhook(configuration, textAt(nextWebhook, "name") ?? "");
  if (before === undefined) return false;
  const rejectedRequests = rejections
    .filter(({ webhook }) => serviceOf(findWebhook(configuration, webhook)) === serviceOf(before))
    .map(({ request }) => request);
  // While the backend works, a new path, port or CA must wait, because it may need the backend's
  // next version. While it is down, that change may be the repair.
  const isEndpointSafe =
    rejectedRequests.length > 0 ||
    !failsClosed(nextWebhook) ||
    hasSameEndpoint(nextWebhook, before);
  return isEndpointSafe && rejectsNoMore(nextWebhook, before, rejectedRequests);
}

function hasSameEndpoint(nextWebhook: Json, before: Json): boolean {
  return ["clientConfig", "admissionReviewVersions"].every((field) =>
    isJsonEqual(valueAt(nextWebhook, field) ?? null, valueAt(before, field) ?? null),
  );
}
