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
  /** 0 is always shown, 1 with `-o wide`. */
  readonly priority: number;
  /** Computes the cell. `now` is in epoch milliseconds. */
  readonly cell: (object: JsonObject, now: number) => Json;
}

type Cell = Column["cell"];

/** A string column. Its description stays empty, because kubectl does not show it. */
export function column(name: string, cell: Cell, more: Partial<Column> = {}): Column {
  return { name, type: "string", format: "", description: "", priority: 0, cell, ...more };
}

/** A column that is shown with `-o wide` only. */
export function wideColumn(name: string, cell: Cell): Column {
  return column(name, cell, { priority: 1 });
}

/** A column whose cells are whole numbers. */
export function countColumn(name: string, cell: Cell): Column {
  return column(name, cell, { type: "integer" });
}

export const NAME_COLUMN = column("Name", textCell("metadata", "name"), { format: "name" });

export const AGE_COLUMN = column("Age", ageCell("metadata", "creationTimestamp"));

/** The text at a path, empty when there is none. */
export function textCell(...steps: readonly string[]): Cell {
  return (object) => textAt(object, ...steps) ?? "";
}

/** The number at a path, 0 when there is none. */
export function countCell(...steps: readonly string[]): Cell {
  return (object) => numberAt(object, ...steps) ?? 0;
}

/** The age of the timestamp at a path. */
export function ageCell(...steps: readonly string[]): Cell {
  return (object, now) => ageSince(textAt(object, ...steps), now);
}

/** Formats a number or string, such as a port. Returns `fallback` for anything else. */
export function scalarText(value: Json | undefined, otherwise: string): string {
  return typeof value === "string" || typeof value === "number" ? String(value) : otherwise;
}

/** Joins the first `max` strings and counts the rest. Returns `fallback` if there are none. */
export function someOf(
  texts: readonly string[],
  { max, otherwise }: { max: number; otherwise: string },
): string {
  if (texts.length === 0) return otherwise;
  const shown = texts.slice(0, max).join(",");
  return texts.length > max ? `${shown} + ${String(texts.length - max)} more...` : shown;
}
