import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { notFound } from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { trackUpdate } from "../../ownership/tracking.ts";
import { decodeWriteRequest } from "../body/object-body.ts";
import {
  checkUid,
  ensureIdentityMatches,
  findLive,
  requireLive,
  uidMismatchError,
} from "../call/identity.ts";
import { type CallResult, type ObjectCall, withWarnings } from "../call/object-call.ts";
import type { WriteRequest } from "../call/options.ts";
import { insertObject, wipeSystemFields, withoutResourceVersion } from "./creation.ts";
import { replaceObject } from "./replacement.ts";
import {
  allowsCreateOnUpdate,
  trackWithinLimits,
  type WriteResult,
  writerOf,
} from "./write-rules.ts";

/** Handles a `PUT` of an object or its status. @throws {StatusError} */
export function updateObject(call: ObjectCall, context: ClusterContext): CallResult {
  const { object, warnings, options } = decodeWriteRequest(call, call.resource, context);
  return withWarnings(warnings, () => putObject(object, { call, context, options }));
}

function putObject(object: JsonObject, request: WriteRequest): CallResult {
  const { call, context } = request;
  const next = ensureIdentityMatches(object, call);
  const live = findLive(call, context);
  if (live === undefined) {
    const created = createByUpdate(next, request);
    return { code: 201, body: created.object, warnings: created.warnings };
  }
  checkUid(call, { uid: textAt(next, "metadata", "uid") ?? "", live });
  const result = replaceObject({ ...request, live, next });
  return { code: 200, body: result.object, warnings: result.warnings };
}

/** @throws {StatusError} 404 unless the kind allows create on update. */
function createByUpdate(next: JsonObject, request: WriteRequest): WriteResult {
  const { call } = request;
  const { resource } = call;
  if (!allowsCreateOnUpdate(resource) || call.subresource !== "") {
    throw notFound(resource, call.name);
  }
  const uid = textAt(next, "metadata", "uid") ?? "";
  if (uid !== "") throw uidMismatchError(call, uid);
  const defaulted = resource.strategy.setDefaults(wipeSystemFields(withoutResourceVersion(next)));
  const objectWithManagedFields = trackWithinLimits(defaulted, () =>
    trackUpdate({ ...writerOf(request), live: undefined, next: defaulted }),
  );
  return insertObject(objectWithManagedFields, request);
}

/**
 * Handles a `PUT` of a Namespace's `finalize` subresource, the only way to write `spec.finalizers`.
 * Removing the last finalizer deletes a terminating namespace.
 */
export function finalizeNamespace(call: ObjectCall, context: ClusterContext): CallResult {
  const { object, warnings, options } = decodeWriteRequest(call, call.resource, context);
  const next = ensureIdentityMatches(object, call);
  const live = requireLive(call, context);
  checkUid(call, { uid: textAt(next, "metadata", "uid") ?? "", live });
  const result = replaceObject({ call, context, options, live, next, prepare: skipPrepareUpdate });
  return { code: 200, body: result.object, warnings: [...warnings, ...result.warnings] };
}

function skipPrepareUpdate(next: JsonObject): JsonObject {
  return next;
}
