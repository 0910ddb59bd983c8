import { type JsonObject, objectAt, textAt } from "../../../core/object/json.ts";
import { apiVersionOf } from "../../../core/object/object-id.ts";
import { notFound } from "../../base/refusals.ts";
import type { World } from "../../kinds/model/resource.ts";
import { trackApply } from "../../ownership/track-apply.ts";
import { readApplied } from "../body/read-applied.ts";
import { carryWarnings } from "../call/carry-warnings.ts";
import { matchIdentity } from "../call/match-identity.ts";
import type { ObjectAnswer, ObjectCall } from "../call/object-call.ts";
import { findLive } from "../call/object-place.ts";
import { readOptions, type WriteOptions } from "../call/read-options.ts";
import { missingUid } from "../call/uid-precondition.ts";
import { dedupeOwners } from "../write/dedupe-owners.ts";
import { asNew, insertObject, withoutVersion } from "../write/insert-object.ts";
import { checkVersion, storeReplacement } from "../write/replace-object.ts";
import { trackWithinLimits } from "../write/track-within-limits.ts";
import { isCreatedByUpdate } from "../write/update-rules.ts";

/**
 * Answers a server-side apply; it creates what does not exist.
 *
 * @throws {StatusError} 409 for conflicts with other managers.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/
 */
export function applyPatch(call: ObjectCall, world: World): ObjectAnswer {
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
      : mergeApplied(config, { call, world, options, live }),
  );
}

interface Applying {
  readonly call: ObjectCall;
  readonly world: World;
  readonly options: WriteOptions;
}

function createApplied(config: JsonObject, { call, world, options }: Applying): ObjectAnswer {
  const { resource, subresource } = call;
  // Odd, but so it is: the status of a kind that a replacement creates is created as well.
  const isCreated = subresource === "" || (subresource === "status" && isCreatedByUpdate(resource));
  if (!isCreated) throw notFound(resource, call.name);
  const tracked = trackWithinLimits(config, () =>
    trackApply({
      live: undefined,
      config,
      manager: options.manager,
      force: options.force,
      subresource,
      resource,
      now: world.now(),
    }),
  );
  const next = matchIdentity(withoutVersion(tracked), call);
  const uid = textAt(config, "metadata", "uid") ?? "";
  if (uid !== "") throw missingUid(call, uid);
  const created = insertObject(resource.strategy.setDefaults(asNew(next)), {
    call,
    world,
    isDryRun: options.isDryRun,
  });
  return { code: 201, body: created.object, warnings: created.warnings };
}

function mergeApplied(
  config: JsonObject,
  { call, world, options, live }: Applying & { live: JsonObject },
): ObjectAnswer {
  const { resource, subresource } = call;
  const tracked = trackWithinLimits(config, () =>
    trackApply({
      live,
      config,
      manager: options.manager,
      force: options.force,
      subresource,
      resource,
      now: world.now(),
    }),
  );
  const { object: next, warnings } = dedupeOwners(matchIdentity(withoutLink(tracked), call));
  checkVersion({ call, world, options, live, next });
  const written = storeReplacement({
    call,
    world,
    options,
    live,
    next: resource.strategy.setDefaults(next),
  });
  return { code: 200, body: written.object, warnings: [...warnings, ...written.warnings] };
}

function withoutLink(object: JsonObject): JsonObject {
  const { selfLink: _, ...metadata } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}
