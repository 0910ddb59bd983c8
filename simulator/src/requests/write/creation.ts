import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { invalidObject } from "../../base/field-error.ts";
import { withMetadata } from "../../base/fields.ts";
import { alreadyExists, forbidden, notFound, unclassifiedError } from "../../base/status-error.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { NAMESPACES } from "../../kinds/model/collections.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { trackUpdate } from "../../ownership/tracking.ts";
import { decodeWriteRequest } from "../body/object-body.ts";
import { ensureNamespaceMatches, locationOf } from "../call/identity.ts";
import { type CallResult, type ObjectCall, withWarnings } from "../call/object-call.ts";
import type { WriteRequest } from "../call/options.ts";
import { checkMetadata } from "../metadata/metadata-checks.ts";
import {
  dedupeOwners,
  trackWithinLimits,
  type WriteResult,
  writerOf,
  writeWarnings,
} from "./write-rules.ts";

/** Handles a `POST` to a collection. @throws {StatusError} */
export function createObject(call: ObjectCall, context: ClusterContext): CallResult {
  const { resource } = call;
  const { object, warnings, options } = decodeWriteRequest(call, resource, context);
  return withWarnings(warnings, () => createDecoded(object, { call, context, options }));
}

function createDecoded(object: JsonObject, request: WriteRequest): CallResult {
  const { call, context } = request;
  const { resource } = call;
  const withNamespace = ensureNamespaceMatches(object, call);
  const next = resource.strategy.setDefaults(wipeSystemFields(withNamespace));
  const objectWithManagedFields = trackWithinLimits(next, () =>
    trackUpdate({ ...writerOf(request), live: undefined, next }),
  );
  if (resource.handleVirtualCreate !== undefined) {
    return {
      code: 201,
      body: resource.handleVirtualCreate(objectWithManagedFields, context, request.options),
      warnings: [],
    };
  }
  const created = insertObject(objectWithManagedFields, request);
  return { code: 201, body: created.object, warnings: created.warnings };
}

/** The length of a generated name's random suffix. */
const SUFFIX_LENGTH = 5;
/** A longer `generateName` is truncated, so that the name fits a DNS label's 63 characters. */
const PREFIX_LENGTH_MAX = 63 - SUFFIX_LENGTH;
/** The number of attempts to generate an unused name. */
const NAME_ATTEMPTS_MAX = 8;

/**
 * Sets the system fields of a new object, then admits, validates and stores it.
 *
 * @param objectWithManagedFields Already has defaults and managedFields.
 * @throws {StatusError} 404 if its namespace is missing, 422 if it is invalid, 409 if it exists.
 */
export function insertObject(
  objectWithManagedFields: JsonObject,
  { call, context, options }: WriteRequest,
): WriteResult {
  const { resource } = call;
  const { strategy } = resource;
  checkNamespace(call, {
    name: textAt(objectWithManagedFields, "metadata", "name") ?? "",
    context,
  });
  const { object, warnings: ownerWarnings } = dedupeOwners(objectWithManagedFields);
  const initializedObject = withSystemFields(object, call, context);
  const preparedObject = withGeneration(
    strategy.prepareCreate(initializedObject, context),
    resource,
  );
  const next = strategy.setDefaults(preparedObject);
  const name = textAt(next, "metadata", "name") ?? "";
  const errors = [
    ...checkMetadata(next, resource),
    ...(strategy.validateCreate?.(next) ?? []),
    ...strategy.validate(next, context),
  ];
  if (errors.length > 0) {
    throw invalidObject({ group: resource.group, kind: resource.kind, name }, errors);
  }
  const warnings = [...ownerWarnings, ...writeWarnings(next, undefined, call)];
  const location = { ...locationOf(call), name };
  const existing = context.store.get(location);
  if (existing !== undefined) throw alreadyExists(resource, existing).withWarnings(warnings);
  if (options.isDryRun) return { object: next, warnings };
  if ((textAt(next, "metadata", "resourceVersion") ?? "") !== "") {
    throw unclassifiedError("resourceVersion should not be set on objects to be created");
  }
  return { object: context.store.put(location, next), warnings };
}

/** Sets the generated name, uid and creation time. */
function withSystemFields(
  object: JsonObject,
  call: ObjectCall,
  context: ClusterContext,
): JsonObject {
  const metadata = objectAt(object, "metadata") ?? {};
  return withMetadata(object, {
    ...generatedName(metadata, call, context),
    uid: context.newUid(),
    creationTimestamp: formatTimestamp(context.now()),
  });
}

/** Drops `selfLink` and the deletion fields, which a client cannot set on a new object. */
export function wipeSystemFields(object: JsonObject): JsonObject {
  const {
    selfLink: _link,
    deletionTimestamp: _time,
    deletionGracePeriodSeconds: _seconds,
    ...metadata
  } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}

/** Drops the resourceVersion, which is ignored when the object does not exist. */
export function withoutResourceVersion(object: JsonObject): JsonObject {
  const { resourceVersion: _, ...metadata } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}

function generatedName(
  metadata: JsonObject,
  call: ObjectCall,
  context: ClusterContext,
): JsonObject {
  const prefix = textAt(metadata, "generateName") ?? "";
  if (prefix === "" || (textAt(metadata, "name") ?? "") !== "") return {};
  const location = locationOf(call);
  let name = "";
  for (let attempt = 0; attempt < NAME_ATTEMPTS_MAX; attempt += 1) {
    name = prefix.slice(0, PREFIX_LENGTH_MAX) + context.randomString(SUFFIX_LENGTH);
    if (context.store.get({ ...location, name }) === undefined) break;
  }
  return { name };
}

function withGeneration(object: JsonObject, { strategy }: Resource): JsonObject {
  if (strategy.generation === "none") return object;
  return withMetadata(object, { generation: 1 });
}

/** @throws {StatusError} 404 if the namespace is missing, 403 if it is terminating. */
function checkNamespace(
  { resource, namespace }: ObjectCall,
  { name, context }: { name: string; context: ClusterContext },
): void {
  if (!resource.isNamespaced) return;
  const namespaceObject = context.store.get({ ...NAMESPACES, namespace: "", name: namespace });
  if (namespaceObject === undefined) throw notFound(NAMESPACES, namespace);
  if (!isTerminating(namespaceObject)) return;
  throw forbidden(resource, {
    name,
    detail: `unable to create new content in namespace ${namespace} because it is being terminated`,
    causes: [
      {
        reason: "NamespaceTerminating",
        message: `namespace ${namespace} is being terminated`,
        field: "metadata.namespace",
      },
    ],
  });
}
