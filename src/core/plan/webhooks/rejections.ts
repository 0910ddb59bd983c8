import { findReachable } from "../../model/base/collections.ts";
import { isWebhookFailure } from "../../model/base/errors.ts";
import { type Json, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { namespaceId } from "../../rollout/graph/model/object-set.ts";
import { findStallCause } from "../../rollout/health/stall-cause.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { ObjectPlan } from "../model/plan.ts";
import { findLive, preflightKey } from "../model/snapshot.ts";
import type { AdmissionRequest } from "./scope.ts";

/** A write of an object, or the creation of its pods, that fails because an admission webhook does not answer. */
export interface Rejection {
  readonly key: ObjectKey;
  readonly webhook: string;
  /** The Service that the API server tried to call, if its error names one. */
  readonly service: ObjectKey | undefined;
  readonly request: AdmissionRequest;
  /** True if its pods are rejected, false if the object's own write is. */
  readonly isPodCreation: boolean;
}

export function isWebhookConfiguration({ group, kind }: ObjectId): boolean {
  return group === "admissionregistration.k8s.io" && kind.endsWith("WebhookConfiguration");
}

export function findWebhook(configuration: Json | undefined, name: string): Json | undefined {
  return listAt(configuration, "webhooks").find((each) => textAt(each, "name") === name);
}

/** The Service that a webhook calls; `undefined` if it is called by URL. */
export function serviceOf(webhook: Json | undefined): ObjectKey | undefined {
  const service = objectAt(webhook, "clientConfig", "service");
  return serviceKey(textAt(service, "name"), textAt(service, "namespace"));
}

function serviceKey(name?: string, namespace?: string): ObjectKey | undefined {
  if (name === undefined || namespace === undefined) return undefined;
  return objectKey({ group: "", kind: "Service", namespace, name });
}

/** The rejections of the unfinished objects among those planned so far. */
export function findRejections(context: PlanContext): readonly Rejection[] {
  return context
    .findPlans(isUnfinished)
    .flatMap(({ ref }) => findRejection(objectKey(ref.id), context) ?? []);
}

export function isUnfinished({ phase, step }: ObjectPlan): boolean {
  return step !== undefined || !["Ready", "Done", "Skipped"].includes(phase);
}

/** The rejections of an object and of those that it waits for, directly or not. */
export function findBlockingRejections(key: ObjectKey, context: PlanContext): readonly Rejection[] {
  const keys = findReachable([key], (each) => {
    const { blockers = [], step } = context.decided.get(each) ?? {};
    return [...blockers.map(({ to }) => objectKey(to)), ...(step?.after ?? [])];
  });
  return [...keys].flatMap((each) => findRejection(each, context) ?? []);
}

function findRejection(key: ObjectKey, context: PlanContext): Rejection | undefined {
  const item = context.states.get(key);
  if (item === undefined) return undefined;
  const writeError = findWriteError(item, context);
  const message = writeError ?? findPodError(key, context) ?? "";
  const webhook = /webhook "([^"]+)"/.exec(message)?.[1];
  if (webhook === undefined) return undefined;
  const [, name, namespace] = /https:\/\/([a-z\d-]+)\.([a-z\d-]+)\.svc[:/]/.exec(message) ?? [];
  const isPodCreation = writeError === undefined;
  const request = requestOf(item, isPodCreation, context);
  return { key, webhook, service: serviceKey(name, namespace), request, isPodCreation };
}

/**
 * The webhook error of the object's dry run or of its last write. A preview has only the dry run.
 */
function findWriteError(
  { key, history, wanted }: ObjectState,
  { snapshot }: PlanContext,
): string | undefined {
  const { refused } = history;
  const result = snapshot.dryRuns.get(preflightKey(key, wanted.hash));
  if (result?.kind === "accepted" || refused?.isOutdated === true) return undefined;
  const error = result?.error ?? refused?.error;
  return error?.code === "webhook-failed" ? error.message : undefined;
}

/**
 * The webhook error that prevents creating a workload's pods. A ReplicaSet quotes it in its
 * `ReplicaFailure` condition.
 */
function findPodError(key: ObjectKey, { snapshot }: PlanContext): string | undefined {
  const rollout = snapshot.rollouts.get(key);
  const message = rollout && findStallCause(rollout)?.message;
  return isWebhookFailure(message ?? "") ? message : undefined;
}

function requestOf(
  { manifest: { id }, live, wanted }: ObjectState,
  isPodCreation: boolean,
  { snapshot }: PlanContext,
): AdmissionRequest {
  const { namespace } = id;
  const liveNamespace = findLive(objectKey(namespaceId(namespace)), snapshot);
  const namespaceLabels = { ...labelsOf(liveNamespace), "kubernetes.io/metadata.name": namespace };
  if (isPodCreation) {
    const labels = [labelsOf(live && podTemplateOf(live))];
    const pod = { group: "", kind: "Pod", namespace };
    return { id: pod, operation: "CREATE", labels, namespaceLabels };
  }
  const labels = [wanted.body, ...(live === undefined ? [] : [live])].map(labelsOf);
  return { id, operation: live === undefined ? "CREATE" : "UPDATE", labels, namespaceLabels };
}

function labelsOf(object: JsonObject | undefined): JsonObject {
  return objectAt(object, "metadata", "labels") ?? {};
}
