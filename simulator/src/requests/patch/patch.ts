import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { notFound } from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { trackApply } from "../../ownership/tracking.ts";
import { parseApplyBody } from "../body/object-body.ts";
import {
  ensureIdentityMatches,
  findLive,
  requireLive,
  uidMismatchError,
} from "../call/identity.ts";
import { type CallResult, type ObjectCall, withWarnings } from "../call/object-call.ts";
import { parseWriteOptions, type WriteRequest } from "../call/options.ts";
import { APPLY_PATCH } from "../call/patch-types.ts";
import { insertObject, wipeSystemFields, withoutResourceVersion } from "../write/creation.ts";
import { checkResourceVersion, replaceObject, storeReplacement } from "../write/replacement.ts";
import {
  allowsCreateOnUpdate,
  dedupeOwners,
  trackWithinLimits,
  writerOf,
} from "../write/write-rules.ts";
import { runPatch } from "./patch-formats.ts";

/** Handles any `PATCH` of an object or its status. @throws {StatusError} */
export function handlePatch(call: ObjectCall, context: ClusterContext): CallResult {
  return call.contentType === APPLY_PATCH
    ? handleServerSideApply(call, context)
    : patchObject(call, context);
}

/** Handles a JSON, merge or strategic merge patch. @throws {StatusError} */
function patchObject(call: ObjectCall, context: ClusterContext): CallResult {
  const options = parseWriteOptions(call, "PatchOptions");
  const live = requireLive(call, context);
  const { next, warnings } = runPatch(live, {
    call,
    context,
    type: call.resource,
    validation: options.fieldValidation,
  });
  return withWarnings(warnings, () => {
    const result = replaceObject({
      call,
      context,
      options,
      live,
      next: ensureIdentityMatches(next, call),
    });
    return { code: 200, body: result.object, warnings: result.warnings };
  });
}

/**
 * Handles a server-side apply, which creates a missing object.
 *
 * @throws {StatusError} 409 for conflicts with other managers.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/
 */
function handleServerSideApply(call: ObjectCall, context: ClusterContext): CallResult {
  const options = parseWriteOptions(call, "PatchOptions");
  const { config, warnings } = parseApplyBody(call, {
    apiVersion: apiVersionOf(call.resource),
    kind: call.resource.kind,
    validation: options.fieldValidation,
  });
  const live = findLive(call, context);
  return withWarnings(warnings, () =>
    live === undefined
      ? createByApply(config, { call, context, options })
      : updateByApply(config, live, { call, context, options }),
  );
}

function createByApply(config: JsonObject, request: WriteRequest): CallResult {
  const { call } = request;
  const { resource, subresource } = call;
  // As on the real server, an apply to `status` also creates the object if the kind allows create
  // on update.
  const mayCreate =
    subresource === "" || (subresource === "status" && allowsCreateOnUpdate(resource));
  if (!mayCreate) throw notFound(resource, call.name);
  const objectWithManagedFields = trackWithinLimits(config, () =>
    trackApply({ ...writerOf(request), live: undefined, config }),
  );
  const next = ensureIdentityMatches(withoutResourceVersion(objectWithManagedFields), call);
  const uid = textAt(config, "metadata", "uid") ?? "";
  if (uid !== "") throw uidMismatchError(call, uid);
  const created = insertObject(resource.strategy.setDefaults(wipeSystemFields(next)), request);
  return { code: 201, body: created.object, warnings: created.warnings };
}

function updateByApply(config: JsonObject, live: JsonObject, request: WriteRequest): CallResult {
  const { call } = request;
  const objectWithManagedFields = trackWithinLimits(config, () =>
    trackApply({ ...writerOf(request), live, config }),
  );
  const { object: next, warnings } = dedupeOwners(
    ensureIdentityMatches(withoutSelfLink(objectWithManagedFields), call),
  );
  checkResourceVersion({ ...request, live, next });
  const defaulted = call.resource.strategy.setDefaults(next);
  const result = storeReplacement({ ...request, live, next: defaulted });
  return { code: 200, body: result.object, warnings: [...warnings, ...result.warnings] };
}

function withoutSelfLink(object: JsonObject): JsonObject {
  const { selfLink: _, ...metadata } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}
