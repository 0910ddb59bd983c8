import { memoizeLast } from "../../base/memoize.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../object/json.ts";
import type { FieldSet } from "./field-set.ts";
import { parseFieldSet } from "./fields-v1.ts";

/** One entry of `metadata.managedFields`. */
export interface ManagerEntry {
  readonly manager: string;
  readonly operation: "Apply" | "Update";
  /** Empty for the main resource. */
  readonly subresource: string;
  readonly apiVersion: string;
  /** RFC 3339 with whole seconds, as the server wrote it; `undefined` when it has none. */
  readonly time: string | undefined;
  readonly fields: FieldSet;
  /** The entry as read: what stays is sent back exactly so. */
  readonly raw: JsonObject;
}

/** What `metadata.managedFields` of one live object says. */
interface ManagerEntries {
  /** In the server's order. */
  readonly entries: readonly ManagerEntry[];
  /** How many entries could not be read; what they own is unknown. */
  readonly undecodable: number;
  /** No ownership at all: the list was reset, or a cache or proxy dropped it. Nothing may be attributed. */
  readonly isStripped: boolean;
}

/**
 * Reads the ownership of a live object. Never throws: what is malformed is counted. Only the last result is kept, because
 * parsed sets are far larger than their text, and a decision asks about the same object many times.
 */
export const readManagerEntries = memoizeLast(readAll);

/** The entries under these names alone: the others are not even parsed. */
export function readEntriesOf(
  live: JsonObject,
  managers: readonly string[],
): readonly ManagerEntry[] {
  return listAt(live, "metadata", "managedFields")
    .filter((raw) => managers.includes(textAt(raw, "manager") ?? ""))
    .flatMap((raw) => readEntry(raw) ?? []);
}

function readAll(live: JsonObject): ManagerEntries {
  const raws = listAt(live, "metadata", "managedFields");
  const entries = raws.flatMap((raw) => readEntry(raw) ?? []);
  return { entries, undecodable: raws.length - entries.length, isStripped: raws.length === 0 };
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

/** Whether the entry is our Apply entry of the main resource, at whatever API version: an object has at most one. */
export function isOwnEntry(entry: ManagerEntry, manager: string): boolean {
  return entry.manager === manager && entry.operation === "Apply" && entry.subresource === "";
}

/** The server's identity of an entry; an Apply entry is the same at every version. */
export function identityOf(entry: ManagerEntry): string {
  const version = entry.operation === "Update" ? entry.apiVersion : "";
  return JSON.stringify([entry.manager, entry.operation, entry.subresource, version]);
}
