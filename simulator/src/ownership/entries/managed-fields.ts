import { EMPTY_SET, type FieldSet } from "../../../../src/core/drift/ownership/fields/field-set.ts";
import {
  formatFieldSet,
  parseFieldSet,
} from "../../../../src/core/drift/ownership/fields/fields-v1.ts";
import { compareText } from "../../../../src/core/model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { formatTimestamp, parseTimestamp } from "../../base/timestamps.ts";
import { type Manager, type Managers, managerIdentity, NO_MANAGERS } from "./field-manager.ts";

/**
 * Parses `metadata.managedFields`. Of two entries with the same identity, the later one wins.
 * @returns `undefined` if any entry is invalid.
 */
export function decodeManagedFields(managedFields: Json | undefined): Managers | undefined {
  const managers = new Map<string, Manager>();
  if (!isJsonList(managedFields)) return managers;
  for (const entry of managedFields) {
    const manager = readManager(entry);
    if (manager === undefined) return undefined;
    managers.set(managerIdentity(manager), manager);
  }
  return managers;
}

/**
 * The managers of a stored object. There are none if the object is missing or has an invalid entry.
 */
export function managersOf(object: JsonObject | undefined): Managers {
  return decodeManagedFields(valueAt(object, "metadata", "managedFields")) ?? NO_MANAGERS;
}

function readManager(entry: Json): Manager | undefined {
  const operation = textAt(entry, "operation");
  const apiVersion = textAt(entry, "apiVersion") ?? "";
  const isKnownOperation = operation === "Apply" || operation === "Update";
  if (!isKnownOperation || apiVersion === "" || textAt(entry, "fieldsType") !== "FieldsV1") {
    return undefined;
  }
  const fields = fieldsOf(isJsonObject(entry) ? entry["fieldsV1"] : undefined);
  if (fields === undefined) return undefined;
  return {
    name: textAt(entry, "manager") ?? "",
    operation,
    subresource: textAt(entry, "subresource") ?? "",
    apiVersion,
    timeSeconds: secondsOf(textAt(entry, "time")),
    fields,
  };
}

function fieldsOf(fieldsV1: Json | undefined): FieldSet | undefined {
  if (fieldsV1 === undefined || fieldsV1 === null) return EMPTY_SET;
  return isJsonObject(fieldsV1) ? parseFieldsV1(fieldsV1) : undefined;
}

function secondsOf(time: string | undefined): number | undefined {
  const ms = parseTimestamp(time);
  return ms === undefined ? undefined : Math.floor(ms / 1000);
}

/** Replaces the object's `managedFields`. */
export function withManagers(object: JsonObject, managers: readonly Manager[]): JsonObject {
  const oldMetadata = objectAt(object, "metadata");
  const { managedFields: _, ...metadata } = oldMetadata ?? {};
  if (managers.length > 0) {
    const managedFields = encodeManagedFields(managers);
    return { ...object, metadata: { ...metadata, managedFields } };
  }
  return oldMetadata === undefined || !Object.hasOwn(oldMetadata, "managedFields")
    ? object
    : { ...object, metadata };
}

/**
 * `metadata.managedFields` in the real server's order: Apply entries first, then by time, name, version
 * and subresource.
 */
function encodeManagedFields(managers: readonly Manager[]): readonly JsonObject[] {
  return managers.toSorted(compareManagers).map(formatManager);
}

function compareManagers(a: Manager, b: Manager): number {
  return (
    compareText(a.operation, b.operation) ||
    (a.timeSeconds ?? 0) - (b.timeSeconds ?? 0) ||
    compareText(a.name, b.name) ||
    compareText(a.apiVersion, b.apiVersion) ||
    compareText(a.subresource, b.subresource)
  );
}

function formatManager(manager: Manager): JsonObject {
  const { name, operation, apiVersion, timeSeconds, fields, subresource } = manager;
  return {
    ...(name === "" ? {} : { manager: name }),
    operation,
    apiVersion,
    ...(timeSeconds === undefined ? {} : { time: formatTimestamp(timeSeconds * 1000) }),
    fieldsType: "FieldsV1",
    fieldsV1: formatFieldsV1(fields),
    ...(subresource === "" ? {} : { subresource }),
  };
}

/**
 * Caches the conversion between `fieldsV1` JSON and field sets in both directions. Both forms are
 * immutable, and most entries stay unchanged over many writes.
 */
const SET_BY_JSON = new WeakMap<JsonObject, FieldSet>();
const JSON_BY_SET = new WeakMap<FieldSet, JsonObject>();

/** Parses a `fieldsV1` value. Returns `undefined` if it is invalid. */
function parseFieldsV1(fieldsV1: JsonObject): FieldSet | undefined {
  const cached = SET_BY_JSON.get(fieldsV1);
  if (cached !== undefined) return cached;
  const parsed = parseFieldSet(fieldsV1);
  if (!parsed.ok) return undefined;
  SET_BY_JSON.set(fieldsV1, parsed.value);
  return parsed.value;
}

/** The canonical `fieldsV1` value of a set. */
function formatFieldsV1(set: FieldSet): JsonObject {
  const cached = JSON_BY_SET.get(set);
  if (cached !== undefined) return cached;
  const fieldsV1 = formatFieldSet(set);
  JSON_BY_SET.set(set, fieldsV1);
  SET_BY_JSON.set(fieldsV1, set);
  return fieldsV1;
}
