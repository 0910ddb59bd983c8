import {
  type ManagerEntry,
  readManagerEntries,
} from "../../../src/core/drift/ownership/fields/manager-entry.ts";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";

/**
 * Builds a raw `managedFields` entry as kube-apiserver 1.34 writes it, for `manager` or
 * `manager/Operation`.
 */
export function rawEntry(
  entryName: string,
  fieldsV1: JsonObject,
  overrides: JsonObject = {},
): JsonObject {
  const [manager = "", operation = "Update"] = entryName.split("/");
  return {
    manager,
    operation,
    apiVersion: "v1",
    time: "2026-01-01T00:00:00Z",
    fieldsType: "FieldsV1",
    fieldsV1,
    ...overrides,
  };
}

/** The body with these entries and a resourceVersion. */
export function withManagedFields(body: JsonObject, entries: readonly JsonObject[]): JsonObject {
  const metadata = objectAt(body, "metadata") ?? {};
  return { ...body, metadata: { ...metadata, resourceVersion: "7", managedFields: entries } };
}

/** Finds the parsed `managedFields` entry for `manager/Operation`. */
export function entryOf(live: JsonObject, entryName: string): ManagerEntry {
  const found = readManagerEntries(live).entries.find(
    (entry) => `${entry.manager}/${entry.operation}` === entryName,
  );
  if (found === undefined) throw new Error(`no entry of ${entryName}`);
  return found;
}
