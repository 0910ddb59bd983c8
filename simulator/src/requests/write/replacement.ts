import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { type FieldError, invalid, invalidObject } from "../../base/field-error.ts";
import { pickFields, withMetadata, withoutStatus } from "../../base/fields.ts";
import { groupKind, staleVersionConflict, unclassifiedError } from "../../base/status-error.ts";
import type { Resource, Strategy } from "../../kinds/model/resource.ts";
import { trackUpdate } from "../../ownership/tracking.ts";
import { locationOf } from "../call/identity.ts";
import type { ObjectCall } from "../call/object-call.ts";
import type { WriteRequest } from "../call/options.ts";
import { resourceVersionError } from "../call/resource-version.ts";
import { canBeRemoved } from "../delete/deletion-rules.ts";
import { checkMetadataUpdate } from "../metadata/metadata-update-checks.ts";
import type { WriteResult } from "./write-rules.ts";
import {
  allowsUnconditionalUpdate,
  dedupeOwners,
  trackWithinLimits,
  writerOf,
  writeWarnings,
} from "./write-rules.ts";

/** An update of the live object. */
interface Replacement extends WriteRequest {
  readonly live: JsonObject;
  readonly next: JsonObject;
  /**
   * Replaces the kind's `prepareUpdate`. The `finalize` subresource uses it to write `spec.finalizers`,
   * which a Namespace's `prepareUpdate` would restore.
   */
  readonly prepare?: Strategy["prepareUpdate"];
}

/**
 * Replaces the live object, for an update or any patch except apply.
 *
 * @throws {StatusError} 409 for a stale resourceVersion, 422 if `next` is invalid.
 */
export function replaceObject(replacement: Replacement): WriteResult {
  const { call, live } = replacement;
  const { resource } = call;
  checkResourceVersion(replacement);
  const { object, warnings } = dedupeOwners(replacement.next);
  const defaultedObject = keepManagedFieldsReset(resource.strategy.setDefaults(object), object);
  const next = restoreProtectedFields(defaultedObject, live, call);
  const objectWithManagedFields = trackWithinLimits(next, () =>
    trackUpdate({ ...writerOf(replacement), live, next }),
  );
  const result = storeReplacement({ ...replacement, next: objectWithManagedFields });
  return { object: result.object, warnings: [...warnings, ...result.warnings] };
}

/**
 * Like `replaceObject`, for an object whose managedFields are already computed. Returns the stored
 * object, or in a dry run what would be stored.
 */
export function storeReplacement(replacement: Replacement): WriteResult {
  const { call, context, options, live } = replacement;
  const { resource } = call;
  const { strategy } = resource;
  const isCustomStatus = resource.isCustom && call.subresource === "status";
  const withProtectedFieldsRestored = restoreProtectedFields(replacement.next, live, call);
  const restoredObject = isCustomStatus
    ? restoreLiveMetadata(withProtectedFieldsRestored, live)
    : withProtectedFieldsRestored;
  const prepare = replacement.prepare ?? strategy.prepareUpdate;
  const withLiveMetadata = withLiveSystemFields(restoredObject, live);
  const preparedObject = prepare(withLiveMetadata, live, context);
  const defaultedObject =
    preparedObject === withLiveMetadata ? withLiveMetadata : strategy.setDefaults(preparedObject);
  const next = withNextGeneration(defaultedObject, { live, call });
  const errors = updateErrors(next, replacement);
  if (errors.length > 0) throw invalidObject({ ...resource, name: call.name }, errors);
  const warnings = writeWarnings(next, live, call);
  if (isEqualIgnoringManagerTimes(next, live)) return { object: live, warnings };
  if (options.isDryRun) return { object: next, warnings };
  if (isTerminating(next) && canBeRemoved(next)) {
    context.store.remove(locationOf(call));
    return { object: next, warnings };
  }
  return { object: context.store.put(locationOf(call), next), warnings };
}

function updateErrors(
  next: JsonObject,
  { call, context, live }: Replacement,
): readonly FieldError[] {
  const { resource, subresource } = call;
  const { strategy } = resource;
  const errors = strategy.validate(next, context);
  const isCustomStatus = resource.isCustom && subresource === "status";
  return [
    ...checkMetadataUpdate(next, live, call),
    ...(isCustomStatus ? errors.map(relativeToStatus) : errors),
    ...strategy.validateUpdate(next, live),
  ];
}

/**
 * Removes the `status.` prefix from the path in an error's message, because the real server validates a
 * custom resource's status as a separate value.
 */
function relativeToStatus(error: FieldError): FieldError {
  return { ...error, detail: error.detail.replace(/^status\.?(?=\S* in body )/, "") };
}

/**
 * Puts an empty `managedFields` list back after defaulting, which drops it. That list is how a request
 * clears all ownership.
 */
function keepManagedFieldsReset(defaultedObject: JsonObject, { metadata }: JsonObject): JsonObject {
  const managedFields = valueAt(metadata, "managedFields");
  if (!isJsonEqual(managedFields, [])) return defaultedObject;
  return withMetadata(defaultedObject, { managedFields: [] });
}

/** @throws {StatusError} 409 for a stale resourceVersion. */
export function checkResourceVersion({ call, live, next }: Replacement): void {
  const { resource, name } = call;
  const requestedVersion = textAt(next, "metadata", "resourceVersion") ?? "";
  const error = resourceVersionError(requestedVersion);
  if (error !== undefined) throw unclassifiedError(error);
  if (requestedVersion === "" || requestedVersion === "0") {
    if (allowsUnconditionalUpdate(resource)) return;
    throw invalidObject({ group: resource.group, kind: resource.plural, name }, [
      invalid("metadata.resourceVersion", 0, "must be specified for an update"),
    ]);
  }
  if (requestedVersion !== textAt(live, "metadata", "resourceVersion")) {
    throw staleVersionConflict(resource, name);
  }
}

/**
 * Copies the metadata that the server manages from the live object. A uid, namespace or grace period is
 * copied only if the request omits it, so that validation can reject a changed one.
 */
function withLiveSystemFields(next: JsonObject, live: JsonObject): JsonObject {
  const liveMetadata = objectAt(live, "metadata") ?? {};
  const metadata = objectAt(next, "metadata") ?? {};
  const omittedFields = ["uid", "namespace", "deletionGracePeriodSeconds"].filter(
    (field) => Object.hasOwn(liveMetadata, field) && isAbsent(metadata[field]),
  );
  const serverFields = ["creationTimestamp", "deletionTimestamp", "generation", "resourceVersion"];
  const { generation: _generation, ...otherFields } = metadata;
  return {
    ...next,
    metadata: {
      ...otherFields,
      ...pickFields(liveMetadata, [...omittedFields, ...serverFields]),
    },
  };
}

function isAbsent(value: JsonObject[string] | undefined): boolean {
  return value === undefined || value === null || value === "";
}

/** The metadata fields that a status update cannot change, by kind. */
const METADATA_PROTECTED_FROM_STATUS: ReadonlyMap<string, readonly string[]> = new Map([
  ["Deployment.apps", ["labels"]],
  ["Pod", ["ownerReferences"]],
]);

/** The metadata fields that a user can update. */
const MUTABLE_METADATA = ["labels", "annotations", "finalizers", "ownerReferences"];

/**
 * Resets the fields that this endpoint cannot write to their live values. A write to the object itself
 * cannot change `status`, and a write to the `status` subresource can change only `status` and some
 * metadata.
 */
function restoreProtectedFields(next: JsonObject, live: JsonObject, call: ObjectCall): JsonObject {
  const { resource, subresource } = call;
  if (subresource === "status") {
    const metadata = statusMetadata(next, live, call);
    return withField({ ...live, metadata }, "status", next["status"]);
  }
  const hasStatus = resource.subresources.some(({ name }) => name === "status");
  return hasStatus ? withField(next, "status", live["status"]) : next;
}

/** The request's metadata, with the live value of each field that a status update cannot change. */
function statusMetadata(next: JsonObject, live: JsonObject, { resource }: ObjectCall): JsonObject {
  const liveMetadata = objectAt(live, "metadata") ?? {};
  const preservedFields = resource.isCustom
    ? []
    : (METADATA_PROTECTED_FROM_STATUS.get(groupKind(resource)) ?? []);
  return preservedFields.reduce<JsonObject>(
    (metadata, field) => withField(metadata, field, liveMetadata[field]),
    objectAt(next, "metadata") ?? {},
  );
}

/**
 * Restores the live labels, annotations, finalizers and owner references in a custom resource's status
 * update. The real server records changes to them in managedFields, but does not store the changes.
 */
function restoreLiveMetadata(next: JsonObject, live: JsonObject): JsonObject {
  const liveMetadata = objectAt(live, "metadata") ?? {};
  const metadata = MUTABLE_METADATA.reduce<JsonObject>(
    (partial, field) => withField(partial, field, liveMetadata[field]),
    objectAt(next, "metadata") ?? {},
  );
  return { ...next, metadata };
}

/** Returns a copy with the field set, or removed for `undefined`. */
function withField(object: JsonObject, field: string, value: Json | undefined): JsonObject {
  if (value !== undefined) return { ...object, [field]: value };
  const { [field]: _, ...otherFields } = object;
  return otherFields;
}

/** Increments the generation if the desired state has changed. A status update never does. */
function withNextGeneration(
  next: JsonObject,
  { live, call }: { live: JsonObject; call: ObjectCall },
): JsonObject {
  if (call.subresource === "status" || !isDesiredStateChanged(next, live, call.resource)) {
    return next;
  }
  const generation = (numberAt(live, "metadata", "generation") ?? 0) + 1;
  return withMetadata(next, { generation });
}

function isDesiredStateChanged(next: JsonObject, live: JsonObject, resource: Resource): boolean {
  const generationRule = resource.strategy.generation;
  if (generationRule === "none") return false;
  const hasStatus = resource.subresources.some(({ name }) => name === "status");
  if (!isJsonEqual(desiredState(next, hasStatus), desiredState(live, hasStatus))) return true;
  return (
    generationRule === "spec-and-annotations" &&
    !isJsonEqual(annotationsOf(next), annotationsOf(live))
  );
}

function desiredState(object: JsonObject, hasStatus: boolean): JsonObject {
  const { apiVersion: _version, kind: _kind, metadata: _metadata, ...state } = object;
  return hasStatus ? withoutStatus(state) : state;
}

function annotationsOf(object: JsonObject): JsonObject {
  return objectAt(object, "metadata", "annotations") ?? {};
}

/**
 * Whether two objects differ at most in the timestamps of managedFields. Such a change is not
 * stored.
 */
function isEqualIgnoringManagerTimes(a: JsonObject, b: JsonObject): boolean {
  const { metadata: aMetadata, ...aRest } = a;
  const { metadata: bMetadata, ...bRest } = b;
  if (!isJsonEqual(aRest, bRest)) return false;
  const { managedFields: _a, ...aOtherMetadata } = objectAt(a, "metadata") ?? {};
  const { managedFields: _b, ...bOtherMetadata } = objectAt(b, "metadata") ?? {};
  return (
    isJsonEqual(aOtherMetadata, bOtherMetadata) &&
    isJsonEqual(entriesWithoutTime(aMetadata), entriesWithoutTime(bMetadata))
  );
}

function entriesWithoutTime(metadata: Json | undefined): readonly Json[] {
  return listAt(metadata, "managedFields").map((entry) => {
    if (!isJsonObject(entry)) return entry;
    const { time: _, ...otherFields } = entry;
    return otherFields;
  });
}
