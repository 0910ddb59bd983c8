import jsonPatch, { type Operation } from "fast-json-patch";
import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import {
  generationOf,
  resourceVersionOf,
  uidOf,
} from "../../../src/core/model/object/live-object.ts";
import { applyAs, updateAs } from "../ownership/server-model.ts";

/**
 * Models a forced server-side apply: field ownership, uid, and a new resourceVersion if anything
 * changed.
 */
export function applyObject(
  live: JsonObject | undefined,
  config: JsonObject,
  manager = "lockstep",
): JsonObject {
  const before = live ?? newObject(config);
  const after = applyAs(
    manager,
    ownableFields(before),
    withoutManagedFields(ownableFields(config)),
  );
  return buildStoredObject(before, after, { isNew: live === undefined });
}

/** Models an apply without field ownership, for an object that has only one writer. */
export function replaceObject(live: JsonObject | undefined, config: JsonObject): JsonObject {
  const { apiVersion = "", kind = "", metadata: _, ...content } = config;
  const configMetadata = objectAt(withoutManagedFields(config), "metadata") ?? {};
  const { resourceVersion: _old, ...existingMetadata } =
    objectAt(live ?? newObject(config), "metadata") ?? {};
  const metadata = { ...existingMetadata, ...configMetadata };
  const { resourceVersion: __, ...liveMetadata } = objectAt(live ?? {}, "metadata") ?? {};
  const isSame =
    live !== undefined &&
    isJsonEqual({ ...live, metadata: liveMetadata }, { apiVersion, kind, ...content, metadata });
  return isSame
    ? live
    : {
        apiVersion,
        kind,
        ...content,
        metadata: { ...metadata, resourceVersion: nextResourceVersion() },
      };
}

/** Models a merge patch by a manager. `null` removes a field. It cannot write the status. */
export function editObject(live: JsonObject, manager: string, patch: JsonObject): JsonObject {
  const ownablePart = ownableFields(live);
  const after = updateAs(
    manager,
    ownablePart,
    mergePatch(withoutManagedFields(ownablePart), patch),
  );
  return buildStoredObject(live, after, { isNew: false });
}

/** The last resourceVersion issued. All objects share this counter. */
let lastResourceVersion = 100;

function nextResourceVersion(): string {
  lastResourceVersion += 1;
  return String(lastResourceVersion);
}

function newObject(config: JsonObject): JsonObject {
  const name = textAt(config, "metadata", "name") ?? "";
  const namespace = textAt(config, "metadata", "namespace");
  return {
    apiVersion: config["apiVersion"] ?? "",
    kind: config["kind"] ?? "",
    metadata: {
      name,
      ...(namespace === undefined ? {} : { namespace }),
      uid: `uid-${name}-${nextResourceVersion()}`,
      generation: 0,
    },
  };
}

/** The fields that managers can own, without identity, status and subresource entries. */
function ownableFields(object: JsonObject): JsonObject {
  const { apiVersion: _, kind: __, status: ___, metadata: ____, ...content } = object;
  const metadata = objectAt(object, "metadata") ?? {};
  const labelsAndAnnotations = ["labels", "annotations"].flatMap((key) => {
    const value = valueAt(metadata, key);
    return value === undefined ? [] : [[key, value] as const];
  });
  const managedFields = listAt(metadata, "managedFields").filter(
    (each) => !isSubresourceEntry(each),
  );
  return { ...content, metadata: { ...Object.fromEntries(labelsAndAnnotations), managedFields } };
}

/** Removes `managedFields` and `resourceVersion`. */
function withoutManagedFields(ownablePart: JsonObject): JsonObject {
  const {
    managedFields: _,
    resourceVersion: __,
    ...metadata
  } = objectAt(ownablePart, "metadata") ?? {};
  return { ...ownablePart, metadata };
}

function buildStoredObject(
  before: JsonObject,
  after: JsonObject,
  { isNew }: { readonly isNew: boolean },
): JsonObject {
  const { labels: _, annotations: __, ...serverMetadata } = objectAt(before, "metadata") ?? {};
  const { metadata: ___, ...content } = after;
  const { apiVersion = "", kind = "", status } = before;
  const writtenMetadata = objectAt(withoutManagedFields(after), "metadata");
  const metadata = { ...serverMetadata, ...writtenMetadata, ...managedFieldsOf(before, after) };
  const body = { apiVersion, kind, ...content, ...(status === undefined ? {} : { status }) };
  if (!isNew && isJsonEqual({ ...body, metadata }, before)) return before;
  const hasSpecChanged = isNew || !isJsonEqual(valueAt(before, "spec"), valueAt(content, "spec"));
  const generation = (generationOf(before) ?? 1) + (hasSpecChanged ? 1 : 0);
  return { ...body, metadata: { ...metadata, generation, resourceVersion: nextResourceVersion() } };
}

/**
 * The `managedFields` after a write, with the old resourceVersion so that a no-op compares equal.
 */
function managedFieldsOf(before: JsonObject, after: JsonObject): JsonObject {
  const mainEntries = listAt(after, "metadata", "managedFields").filter(isJsonObject);
  const datedEntries = mainEntries.map((entry) => ({
    ...entry,
    apiVersion: before["apiVersion"] ?? "",
    time: "2026-01-01T00:00:00Z",
  }));
  const subresourceEntries = listAt(before, "metadata", "managedFields").filter(isSubresourceEntry);
  const resourceVersion = resourceVersionOf(before);
  return {
    ...(resourceVersion === "" ? {} : { resourceVersion }),
    managedFields: [...datedEntries, ...subresourceEntries],
  };
}

function isSubresourceEntry(entry: Json): boolean {
  return textAt(entry, "subresource") !== undefined;
}

export function mergePatch(value: JsonObject, patch: JsonObject): JsonObject {
  const removedKeys = new Set(Object.keys(patch).filter((key) => patch[key] === null));
  const keptFields = Object.entries(value).filter(([key]) => !removedKeys.has(key));
  const patchedEntries = Object.entries(patch).flatMap(
    ([key, patchValue]): (readonly [string, Json])[] => {
      if (patchValue === null) return [];
      const currentValue = valueAt(value, key);
      const isMerged = isJsonObject(patchValue) && isJsonObject(currentValue);
      return [[key, isMerged ? mergePatch(currentValue, patchValue) : patchValue]];
    },
  );
  return { ...Object.fromEntries(keptFields), ...Object.fromEntries(patchedEntries) };
}

/** The live object as the server would store it with this status, written by its controller. */
export function withStatus(live: JsonObject, status: JsonObject): JsonObject {
  const metadata = objectAt(live, "metadata") ?? {};
  const entry: JsonObject = {
    manager: "controller",
    operation: "Update",
    apiVersion: live["apiVersion"] ?? "",
    time: "2026-01-01T00:00:00Z",
    fieldsType: "FieldsV1",
    fieldsV1: {
      "f:status": Object.fromEntries(Object.keys(status).map((key) => [`f:${key}`, {}])),
    },
    subresource: "status",
  };
  const mainEntries = listAt(metadata, "managedFields").filter((each) => !isSubresourceEntry(each));
  return {
    ...live,
    status,
    metadata: {
      ...metadata,
      managedFields: [...mainEntries, entry],
      resourceVersion: nextResourceVersion(),
    },
  };
}

/** The live object after a JSON patch. Throws if the patch is invalid for it. */
export function applyJsonPatch(live: JsonObject, patch: readonly Operation[]): JsonObject {
  // The flags mean: validate the operations, and do not mutate `live`.
  const patched = jsonPatch.applyPatch(live, [...patch], true, false).newDocument;
  const remainingAnnotations = objectAt(patched, "metadata", "annotations") ?? {};
  const removedKeys = Object.keys(objectAt(live, "metadata", "annotations") ?? {}).filter(
    (key) => !(key in remainingAnnotations),
  );
  const metadata = { ...objectAt(patched, "metadata"), resourceVersion: nextResourceVersion() };
  if (removedKeys.length === 0) return { ...patched, metadata };
  // The server also drops a removed field from managedFields, which `editObject` models.
  const annotations = objectAt(live, "metadata", "annotations") ?? {};
  return editObject({ ...patched, metadata: { ...metadata, annotations } }, "lockstep", {
    metadata: { annotations: Object.fromEntries(removedKeys.map((key) => [key, null])) },
  });
}

/**
 * Whether the body's uid or resourceVersion differs from the live object's, which the server
 * rejects as a conflict.
 */
export function isOutdated(live: JsonObject | undefined, body: JsonObject): boolean {
  const uid = uidOf(body);
  const version = resourceVersionOf(body);
  if (live === undefined) return uid !== "";
  return (
    (uid !== "" && uid !== uidOf(live)) || (version !== "" && version !== resourceVersionOf(live))
  );
}
