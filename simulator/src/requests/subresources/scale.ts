import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { invalid, invalidObject } from "../../base/field-error.ts";
import { pickFields, withMetadata } from "../../base/fields.ts";
import {
  internalServerError,
  methodNotAllowed,
  unclassifiedError,
} from "../../base/status-error.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { withReplicas } from "../../ownership/scale-tracking.ts";
import { trackApply, trackUpdate } from "../../ownership/tracking.ts";
import { formatLabels, formatSelector } from "../../tables/cells/label-format.ts";
import { bodyTypeOf } from "../body/body-type.ts";
import { decodeFields, decodeWriteRequest, parseApplyBody } from "../body/object-body.ts";
import { checkUid, ensureIdentityMatches, requireLive } from "../call/identity.ts";
import { type CallResult, type ObjectCall, withWarnings } from "../call/object-call.ts";
import { parseWriteOptions, type WriteRequest } from "../call/options.ts";
import { APPLY_PATCH } from "../call/patch-types.ts";
import { runPatch } from "../patch/patch-formats.ts";
import { checkResourceVersion, storeReplacement } from "../write/replacement.ts";
import type { WriteResult } from "../write/write-rules.ts";
import { writerOf } from "../write/write-rules.ts";

/** Handles the `scale` subresource. @throws {StatusError} */
export function handleScale(call: ObjectCall, context: ClusterContext): CallResult {
  switch (call.verb) {
    case "get":
      return readScale(call, context);
    case "update":
      return updateScale(call, context);
    case "patch":
      return call.contentType === APPLY_PATCH
        ? applyScale(call, context)
        : patchScale(call, context);
    case "list":
    case "create":
    case "delete":
    case "deletecollection":
      throw methodNotAllowed();
  }
}

function readScale(call: ObjectCall, context: ClusterContext): CallResult {
  const live = requireLive(call, context);
  const path = call.resource.scale?.specReplicas ?? [];
  if (call.resource.isCustom && valueAt(live, ...path) === undefined) {
    throw internalServerError(`the spec replicas field ".${path.join(".")}" does not exist`);
  }
  return { code: 200, body: scaleOf(live, call.resource), warnings: [] };
}

function updateScale(call: ObjectCall, context: ClusterContext): CallResult {
  const { object, warnings, options } = decodeWriteRequest(call, bodyTypeOf(SCALE), context);
  const scale = ensureIdentityMatches(object, call);
  const live = requireLive(call, context);
  checkUid(call, { uid: textAt(scale, "metadata", "uid") ?? "", live });
  return withWarnings(warnings, () =>
    scaleResult(writeScale(scale, { call, context, options, live }), call),
  );
}

function patchScale(call: ObjectCall, context: ClusterContext): CallResult {
  const options = parseWriteOptions(call, "PatchOptions");
  const live = requireLive(call, context);
  const { next, warnings } = runPatch(scaleOf(live, call.resource), {
    call,
    context,
    type: bodyTypeOf(SCALE),
    validation: options.fieldValidation,
  });
  const scale = ensureIdentityMatches(next, call);
  return withWarnings(warnings, () =>
    scaleResult(writeScale(scale, { call, context, options, live }), call),
  );
}

function applyScale(call: ObjectCall, context: ClusterContext): CallResult {
  const options = parseWriteOptions(call, "PatchOptions");
  const { config, warnings } = parseApplyBody(call, {
    apiVersion: apiVersionOf(SCALE),
    kind: SCALE.kind,
    validation: options.fieldValidation,
  });
  const live = requireLive(call, context);
  checkUnknownFields(config, call);
  return withWarnings(warnings, () =>
    scaleResult(applyToScale(config, { call, context, options, live }), call),
  );
}

function checkUnknownFields(config: JsonObject, { name }: ObjectCall): void {
  const { unknownFields } = decodeFields(config, bodyTypeOf(SCALE).schema);
  if (unknownFields.length === 0) return;
  const namespace = textAt(config, "metadata", "namespace") ?? "";
  const errors = unknownFields.map((field) => `.${field}: field not declared in schema`);
  throw unclassifiedError(
    `failed to create typed patch object (${namespace}/${name}; autoscaling/v1, Kind=Scale): ${errors.join("\n")}`,
  );
}

function scaleResult({ object, warnings }: WriteResult, { resource }: ObjectCall): CallResult {
  return { code: 200, body: scaleOf(object, resource), warnings };
}

/** An object's `Scale`. `spec.replicas` is omitted when it is 0. */
function scaleOf(object: JsonObject, resource: Resource): JsonObject {
  const paths = resource.scale;
  const specReplicaCount = valueAt(object, ...(paths?.specReplicas ?? [])) ?? 0;
  const statusReplicaCount = valueAt(object, ...(paths?.statusReplicas ?? [])) ?? 0;
  const selector = selectorOf(object, resource);
  const metadata = objectAt(object, "metadata") ?? {};
  const fields = ["name", "namespace", "uid", "resourceVersion", "creationTimestamp"];
  return {
    kind: "Scale",
    apiVersion: "autoscaling/v1",
    metadata: pickFields(metadata, fields),
    spec: specReplicaCount === 0 ? {} : { replicas: specReplicaCount },
    status: { replicas: statusReplicaCount, ...(selector === "" ? {} : { selector }) },
  };
}

/** The label selector as text, such as `app=web,tier in (a,b)`. Empty if there is none. */
function selectorOf(object: JsonObject, { scale, kind }: Resource): string {
  const path = scale?.selector ?? [];
  const selector = path.length === 0 ? undefined : valueAt(object, ...path);
  if (typeof selector === "string") return selector;
  return kind === "ReplicationController"
    ? formatLabels(selector, "")
    : formatSelector(selector, "");
}

interface ScaleRequest extends WriteRequest {
  /** The object that is scaled. */
  readonly live: JsonObject;
}

const SCALE = { group: "autoscaling", version: "v1", kind: "Scale" };

/** Sets an object's replicas from an updated or patched `Scale`, and returns the object. */
function writeScale(scale: JsonObject, scaleRequest: ScaleRequest): WriteResult {
  const { call, live } = scaleRequest;
  const { resource } = call;
  const replicas = numberAt(scale, "spec", "replicas") ?? 0;
  checkReplicas(replicas, call);
  const liveWithRequestedVersion = withResourceVersion(
    live,
    textAt(scale, "metadata", "resourceVersion") ?? "",
  );
  checkResourceVersion({ ...scaleRequest, next: liveWithRequestedVersion });
  const next = trackUpdate({
    ...writerOf(scaleRequest),
    live,
    next: withReplicas(live, resource, replicas),
  });
  return storeReplacement({ ...scaleRequest, next });
}

/** Turns an applied `Scale` into an apply of only the replicas field. */
function applyToScale(config: JsonObject, scaleRequest: ScaleRequest): WriteResult {
  const { call, live } = scaleRequest;
  const { resource } = call;
  const replicas = numberAt(config, "spec", "replicas");
  checkReplicas(replicas ?? 0, call);
  ensureIdentityMatches(config, call);
  checkResourceVersion({
    ...scaleRequest,
    next: withResourceVersion(live, textAt(config, "metadata", "resourceVersion") ?? ""),
  });
  const identityFields = {
    apiVersion: apiVersionOf(resource),
    kind: resource.kind,
    metadata: config["metadata"] ?? {},
  };
  const replicasConfig =
    replicas === undefined ? identityFields : withReplicas(identityFields, resource, replicas);
  const next = trackApply({ ...writerOf(scaleRequest), live, config: replicasConfig });
  return storeReplacement({ ...scaleRequest, next });
}

/** @throws {StatusError} 422 for a negative number. */
function checkReplicas(replicas: number, { name, resource }: ObjectCall): void {
  if (replicas >= 0) return;
  const value = replicas;
  if (resource.isCustom) {
    const field = `.${(resource.scale?.specReplicas ?? []).join(".")}`;
    throw invalidObject({ group: resource.group, kind: resource.kind, name }, [
      invalid(field, value, "should be a non-negative integer"),
    ]);
  }
  const detail = "must be greater than or equal to 0";
  throw invalidObject({ ...SCALE, name }, [invalid("spec.replicas", value, detail)]);
}

/**
 * Copies the resourceVersion of the request's `Scale`, if any, onto the live object.
 * `checkResourceVersion` then uses it as the write's precondition.
 */
function withResourceVersion(live: JsonObject, resourceVersion: string): JsonObject {
  if (resourceVersion === "") return live;
  return withMetadata(live, { resourceVersion });
}
