import {
  type Json,
  type JsonObject,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { ageSince } from "./human-duration.ts";

/** One column of `kubectl get`. */
export interface Column {
  readonly name: string;
  readonly type: string;
  readonly format: string;
  readonly description: string;
  /** A column of priority 0 is always shown, and one of priority 1 only with `-o wide`. */
  readonly priority: number;
  /** Computes the cell. `now` is in epoch milliseconds. */
  readonly cell: (object: JsonObject, now: number) => Json;
}

type Cell = Column["cell"];

/** A string column. Its description stays empty, because kubectl does not show it. */
export function column(name: string, cell: Cell, overrides: Partial<Column> = {}): Column {
  return { name, type: "string", format: "", description: "", priority: 0, cell, ...overrides };
}

/** A column that is shown with `-o wide` only. */
export function wideColumn(name: string, cell: Cell): Column {
  return column(name, cell, { priority: 1 });
}

/** A column whose cells are whole numbers. */
export function countColumn(name: string, cell: Cell): Column {
  return column(name, cell, { type: "integer" });
}

export const NAME_COLUMN = column("Name", stringCell("metadata", "name"), { format: "name" });

export const AGE_COLUMN = column("Age", ageCell("metadata", "creationTimestamp"));

/** A cell that shows the string at a path, or an empty string if there is none. */
export function stringCell(...path: readonly string[]): Cell {
  return (object) => textAt(object, ...path) ?? "";
}

/** A cell that shows the number at a path, or 0 if there is none. */
export function countCell(...path: readonly string[]): Cell {
  return (object) => numberAt(object, ...path) ?? 0;
}

/** A cell that shows the age of the timestamp at a path. */
export function ageCell(...path: readonly string[]): Cell {
  return (object, now) => ageSince(textAt(object, ...path), now);
}

/** Formats a number or string, such as a port. Returns `fallback` for anything else. */
export function formatScalar(value: Json | undefined, fallback: string): string {
  return typeof value === "string" || typeof value === "number" ? String(value) : fallback;
}

/** Joins the first `max` strings and counts the rest. Returns `fallback` if there are none. */
export function joinTruncated(
  parts: readonly string[],
  { max, fallback }: { max: number; fallback: string },
): string {
  if (parts.length === 0) return fallback;
  const joined = parts.slice(0, max).join(",");
  return parts.length > max ? `${joined} + ${String(parts.length - max)} more...` : joined;
}
