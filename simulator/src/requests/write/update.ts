import { type JsonObject, textAt } from "../../../../src/core/object/json.ts";
import { notFound } from "../../base/status-error.ts";
import type { World } from "../../kinds/model/resource.ts";
import { trackUpdate } from "../../ownership/tracking.ts";
import { readWrite } from "../body/object-body.ts";
import { checkUid, findLive, matchIdentity, missingUid, requireLive } from "../call/identity.ts";
import { carryWarnings, type ObjectAnswer, type ObjectCall } from "../call/object-call.ts";
import type { Writing } from "../call/options.ts";
import { asNew, insertObject, type Written, withoutVersion } from "./creation.ts";
import { replaceObject } from "./replacement.ts";
import { isCreatedByUpdate, trackWithinLimits, writerOf } from "./write-rules.ts";

/** Handles a `PUT` of an object or its status. @throws {StatusError} */
export function updateObject(call: ObjectCall, world: World): ObjectAnswer {
  const { object, warnings, options } = readWrite(call, call.resource, world);
  return carryWarnings(warnings, () => putObject(object, { call, world, options }));
}

function putObject(object: JsonObject, writing: Writing): ObjectAnswer {
  const { call, world } = writing;
  const next = matchIdentity(object, call);
  const live = findLive(call, world);
  if (live === undefined) {
    const created = createByUpdate(next, writing);
    return { code: 201, body: created.object, warnings: created.warnings };
  }
  checkUid(call, { uid: textAt(next, "metadata", "uid") ?? "", live });
  const written = replaceObject({ ...writing, live, next });
  return { code: 200, body: written.object, warnings: written.warnings };
}

/** @throws {StatusError} 404 unless the kind allows create on update. */
function createByUpdate(next: JsonObject, writing: Writing): Written {
  const { call } = writing;
  const { resource } = call;
  if (!isCreatedByUpdate(resource) || call.subresource !== "") throw notFound(resource, call.name);
  const uid = textAt(next, "metadata", "uid") ?? "";
  if (uid !== "") throw missingUid(call, uid);
  const filled = resource.strategy.setDefaults(asNew(withoutVersion(next)));
  const tracked = trackWithinLimits(filled, () =>
    trackUpdate({ ...writerOf(writing), live: undefined, next: filled }),
  );
  return insertObject(tracked, writing);
}

/**
 * Handles a `PUT` of `finalize`, the only way to write `spec.finalizers`. Removing the last one
 * deletes a terminating namespace.
 */
export function finalizeNamespace(call: ObjectCall, world: World): ObjectAnswer {
  const { object, warnings, options } = readWrite(call, call.resource, world);
  const next = matchIdentity(object, call);
  const live = requireLive(call, world);
  checkUid(call, { uid: textAt(next, "metadata", "uid") ?? "", live });
  const written = replaceObject({ call, world, options, live, next, prepare: asWritten });
  return { code: 200, body: written.object, warnings: [...warnings, ...written.warnings] };
}

function asWritten(next: JsonObject): JsonObject {
  return next;
}
