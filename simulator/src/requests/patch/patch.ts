import { type JsonObject, objectAt, textAt } from "../../../../src/core/object/json.ts";
import { apiVersionOf } from "../../../../src/core/object/object-id.ts";
import { notFound } from "../../base/status-error.ts";
import type { World } from "../../kinds/model/resource.ts";
import { trackApply } from "../../ownership/tracking.ts";
import { readApplied } from "../body/object-body.ts";
import { findLive, matchIdentity, missingUid, requireLive } from "../call/identity.ts";
import { carryWarnings, type ObjectAnswer, type ObjectCall } from "../call/object-call.ts";
import { readOptions, type Writing } from "../call/options.ts";
import { APPLY_PATCH } from "../call/patch-types.ts";
import { asNew, insertObject, withoutVersion } from "../write/creation.ts";
import { checkVersion, replaceObject, storeReplacement } from "../write/replacement.ts";
import {
  dedupeOwners,
  isCreatedByUpdate,
  trackWithinLimits,
  writerOf,
} from "../write/write-rules.ts";
import { runPatch } from "./patch-formats.ts";

/** Handles any `PATCH` of an object or its status. @throws {StatusError} */
export function answerPatch(call: ObjectCall, world: World): ObjectAnswer {
  return call.contentType === APPLY_PATCH ? applyPatch(call, world) : patchObject(call, world);
}

/** Handles a JSON, merge or strategic merge patch. @throws {StatusError} */
function patchObject(call: ObjectCall, world: World): ObjectAnswer {
  const options = readOptions(call, "PatchOptions");
  const live = requireLive(call, world);
  const { next, warnings } = runPatch(live, {
    call,
    world,
    type: call.resource,
    validation: options.fieldValidation,
  });
  return carryWarnings(warnings, () => {
    const written = replaceObject({ call, world, options, live, next: matchIdentity(next, call) });
    return { code: 200, body: written.object, warnings: written.warnings };
  });
}

/**
 * Handles a server-side apply, which creates a missing object.
 *
 * @throws {StatusError} 409 for conflicts with other managers.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/
 */
function applyPatch(call: ObjectCall, world: World): ObjectAnswer {
  const options = readOptions(call, "PatchOptions");
  const { config, warnings } = readApplied(call, {
    apiVersion: apiVersionOf(call.resource),
    kind: call.resource.kind,
    validation: options.fieldValidation,
  });
  const live = findLive(call, world);
  return carryWarnings(warnings, () =>
    live === undefined
      ? createApplied(config, { call, world, options })
      : mergeApplied(config, live, { call, world, options }),
  );
}

function createApplied(config: JsonObject, writing: Writing): ObjectAnswer {
  const { call } = writing;
  const { resource, subresource } = call;
  // As on the real server, an apply to `status` also creates the object if the kind allows create
  // on update.
  const isCreated = subresource === "" || (subresource === "status" && isCreatedByUpdate(resource));
  if (!isCreated) throw notFound(resource, call.name);
  const tracked = trackWithinLimits(config, () =>
    trackApply({ ...writerOf(writing), live: undefined, config }),
  );
  const next = matchIdentity(withoutVersion(tracked), call);
  const uid = textAt(config, "metadata", "uid") ?? "";
  if (uid !== "") throw missingUid(call, uid);
  const created = insertObject(resource.strategy.setDefaults(asNew(next)), writing);
  return { code: 201, body: created.object, warnings: created.warnings };
}

function mergeApplied(config: JsonObject, live: JsonObject, writing: Writing): ObjectAnswer {
  const { call } = writing;
  const tracked = trackWithinLimits(config, () =>
    trackApply({ ...writerOf(writing), live, config }),
  );
  const { object: next, warnings } = dedupeOwners(matchIdentity(withoutLink(tracked), call));
  checkVersion({ ...writing, live, next });
  const filled = call.resource.strategy.setDefaults(next);
  const written = storeReplacement({ ...writing, live, next: filled });
  return { code: 200, body: written.object, warnings: [...warnings, ...written.warnings] };
}

function withoutLink(object: JsonObject): JsonObject {
  const { selfLink: _, ...metadata } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}
