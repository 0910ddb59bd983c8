import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { notFound } from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { trackApply } from "../../ownership/tracking.ts";
import { readApplied } from "../body/object-body.ts";
import { findLive, matchIdentity, missingUid, requireLive } from "../call/identity.ts";
import { type CallResult, type ObjectCall, withWarnings } from "../call/object-call.ts";
import { readOptions, type WriteRequest } from "../call/options.ts";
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
export function handlePatch(call: ObjectCall, context: ClusterContext): CallResult {
  return call.contentType === APPLY_PATCH ? applyPatch(call, context) : patchObject(call, context);
}

/** Handles a JSON, merge or strategic merge patch. @throws {StatusError} */
function patchObject(call: ObjectCall, context: ClusterContext): CallResult {
  const options = readOptions(call, "PatchOptions");
  const live = requireLive(call, context);
  const { next, warnings } = runPatch(live, {
    call,
    context,
    type: call.resource,
    validation: options.fieldValidation,
  });
  return withWarnings(warnings, () => {
    const written = replaceObject({
      call,
      context,
      options,
      live,
      next: matchIdentity(next, call),
    });
    return { code: 200, body: written.object, warnings: written.warnings };
  });
}

/**
 * Handles a server-side apply, which creates a missing object.
 *
 * @throws {StatusError} 409 for conflicts with other managers.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/
 */
function applyPatch(call: ObjectCall, context: ClusterContext): CallResult {
  const options = readOptions(call, "PatchOptions");
  const { config, warnings } = readApplied(call, {
    apiVersion: apiVersionOf(call.resource),
    kind: call.resource.kind,
    validation: options.fieldValidation,
  });
  const live = findLive(call, context);
  return withWarnings(warnings, () =>
    live === undefined
      ? createApplied(config, { call, context, options })
      : mergeApplied(config, live, { call, context, options }),
  );
}

function createApplied(config: JsonObject, write: WriteRequest): CallResult {
  const { call } = write;
  const { resource, subresource } = call;
  // As on the real server, an apply to `status` also creates the object if the kind allows create
  // on update.
  const isCreated = subresource === "" || (subresource === "status" && isCreatedByUpdate(resource));
  if (!isCreated) throw notFound(resource, call.name);
  const tracked = trackWithinLimits(config, () =>
    trackApply({ ...writerOf(write), live: undefined, config }),
  );
  const next = matchIdentity(withoutVersion(tracked), call);
  const uid = textAt(config, "metadata", "uid") ?? "";
  if (uid !== "") throw missingUid(call, uid);
  const created = insertObject(resource.strategy.setDefaults(asNew(next)), write);
  return { code: 201, body: created.object, warnings: created.warnings };
}

function mergeApplied(config: JsonObject, live: JsonObject, write: WriteRequest): CallResult {
  const { call } = write;
  const tracked = trackWithinLimits(config, () => trackApply({ ...writerOf(write), live, config }));
  const { object: next, warnings } = dedupeOwners(matchIdentity(withoutLink(tracked), call));
  checkVersion({ ...write, live, next });
  const filled = call.resource.strategy.setDefaults(next);
  const written = storeReplacement({ ...write, live, next: filled });
  return { code: 200, body: written.object, warnings: [...warnings, ...written.warnings] };
}

function withoutLink(object: JsonObject): JsonObject {
  const { selfLink: _, ...metadata } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}
