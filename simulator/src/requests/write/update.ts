import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { notFound } from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { trackUpdate } from "../../ownership/tracking.ts";
import { readWrite } from "../body/object-body.ts";
import { checkUid, findLive, matchIdentity, missingUid, requireLive } from "../call/identity.ts";
import { type CallResult, type ObjectCall, withWarnings } from "../call/object-call.ts";
import type { WriteRequest } from "../call/options.ts";
import { asNew, insertObject, withoutVersion } from "./creation.ts";
import { replaceObject } from "./replacement.ts";
import { isCreatedByUpdate, trackWithinLimits, type WriteResult, writerOf } from "./write-rules.ts";

/** Handles a `PUT` of an object or its status. @throws {StatusError} */
export function updateObject(call: ObjectCall, context: ClusterContext): CallResult {
  const { object, warnings, options } = readWrite(call, call.resource, context);
  return withWarnings(warnings, () => putObject(object, { call, context, options }));
}

function putObject(object: JsonObject, write: WriteRequest): CallResult {
  const { call, context } = write;
  const next = matchIdentity(object, call);
  const live = findLive(call, context);
  if (live === undefined) {
    const created = createByUpdate(next, write);
    return { code: 201, body: created.object, warnings: created.warnings };
  }
  checkUid(call, { uid: textAt(next, "metadata", "uid") ?? "", live });
  const written = replaceObject({ ...write, live, next });
  return { code: 200, body: written.object, warnings: written.warnings };
}

/** @throws {StatusError} 404 unless the kind allows create on update. */
function createByUpdate(next: JsonObject, write: WriteRequest): WriteResult {
  const { call } = write;
  const { resource } = call;
  if (!isCreatedByUpdate(resource) || call.subresource !== "") throw notFound(resource, call.name);
  const uid = textAt(next, "metadata", "uid") ?? "";
  if (uid !== "") throw missingUid(call, uid);
  const filled = resource.strategy.setDefaults(asNew(withoutVersion(next)));
  const tracked = trackWithinLimits(filled, () =>
    trackUpdate({ ...writerOf(write), live: undefined, next: filled }),
  );
  return insertObject(tracked, write);
}

/**
 * Handles a `PUT` of `finalize`, the only way to write `spec.finalizers`. Removing the last one
 * deletes a terminating namespace.
 */
export function finalizeNamespace(call: ObjectCall, context: ClusterContext): CallResult {
  const { object, warnings, options } = readWrite(call, call.resource, context);
  const next = matchIdentity(object, call);
  const live = requireLive(call, context);
  checkUid(call, { uid: textAt(next, "metadata", "uid") ?? "", live });
  const written = replaceObject({ call, context, options, live, next, prepare: asWritten });
  return { code: 200, body: written.object, warnings: [...warnings, ...written.warnings] };
}

function asWritten(next: JsonObject): JsonObject {
  return next;
}
