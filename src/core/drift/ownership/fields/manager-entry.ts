import { memoizeLast } from "../../../model/base/memoize.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../model/object/json.ts";
import type { FieldSet } from "./field-set.ts";
import { parseFieldSet } from "./fields-v1.ts";

/** One entry of `metadata.managedFields`. */
export interface ManagerEntry {
  readonly manager: string;
  readonly operation: "Apply" | "Update";
  /** Empty for the main resource. */
  readonly subresource: string;
  readonly apiVersion: string;
  /** RFC 3339 in whole seconds, or `undefined` if the entry has no time. */
  readonly time: string | undefined;
  readonly fields: FieldSet;
  /** The original entry, so that unchanged entries are sent back exactly as read. */
  readonly raw: JsonObject;
}

/** The parsed `metadata.managedFields` of a live object. */
interface ManagerEntries {
  /** In the server's order. */
  readonly entries: readonly ManagerEntry[];
  /** The number of entries that could not be parsed. Their fields are unknown. */
  readonly unparsableCount: number;
  /**
   * The object has no entries, because the list was reset or a cache or proxy dropped it. No field
   * can be attributed to a manager.
   */
  readonly isStripped: boolean;
}

/**
 * Parses `managedFields`, and counts malformed entries instead of throwing.
 *
 * Only the last result is cached. Parsed sets are far larger than their JSON, and one decision
 * reads the same object many times.
 */
export const readManagerEntries = memoizeLast(parseAllEntries);

/** Parses only the entries of these managers. */
export function readEntriesOf(
  live: JsonObject,
  managers: readonly string[],
): readonly ManagerEntry[] {
  return listAt(live, "metadata", "managedFields")
    .filter((raw) => managers.includes(textAt(raw, "manager") ?? ""))
    .flatMap((raw) => readEntry(raw) ?? []);
}

function parseAllEntries(live: JsonObject): ManagerEntries {
  const rawEntries = listAt(live, "metadata", "managedFields");
  const entries = rawEntries.flatMap((raw) => readEntry(raw) ?? []);
  return {
    entries,
    unparsableCount: rawEntries.length - entries.length,
    isStripped: rawEntries.length === 0,
  };
}

function readEntry(raw: Json): ManagerEntry | undefined {
  const operation = textAt(raw, "operation");
  const fieldsV1 = objectAt(raw, "fieldsV1");
  if (!isJsonObject(raw) || fieldsV1 === undefined) return undefined;
  if (operation !== "Apply" && operation !== "Update") return undefined;
  const fields = parseFieldSet(fieldsV1);
  if (!fields.ok) return undefined;
  return {
    manager: textAt(raw, "manager") ?? "",
    operation,
    subresource: textAt(raw, "subresource") ?? "",
    apiVersion: textAt(raw, "apiVersion") ?? "",
    time: textAt(raw, "time"),
    fields: fields.value,
    raw,
  };
}

/**
 * Whether this is the manager's Apply entry for the main resource. An object has at most one,
 * across all API versions.
 */
export function isOwnEntry(entry: ManagerEntry, manager: string): boolean {
  return entry.manager === manager && entry.operation === "Apply" && entry.subresource === "";
}

/**
 * The key by which the server distinguishes entries. For an Apply entry it excludes the API
 * version.
 */
export function entryIdentity(entry: ManagerEntry): string {
  const version = entry.operation === "Update" ? entry.apiVersion : "";
  return JSON.stringify([entry.manager, entry.operation, entry.subresource, version]);
}
