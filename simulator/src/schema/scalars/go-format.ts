import { compareText } from "../../../../src/core/model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";

/** Go prints a float without an exponent from 1e-4 up to, but not including, 1e6. */
const PLAIN_EXPONENT_LIMIT = 6;
const PLAIN_EXPONENT_MIN = -4;

/** Formats a value like Go's `%v`, which the real server's errors use: `map[a:1 b:[x y]]`. */
export function formatGoValue(value: Json): string {
  if (isJsonList(value)) return `[${value.map(formatGoValue).join(" ")}]`;
  if (!isJsonObject(value)) return formatScalar(value, String);
  const members = sortedEntries(value).map(([name, member]) => `${name}:${formatGoValue(member)}`);
  return `map[${members.join(" ")}]`;
}

/** A value as Go's `%#v` prints it: `map[string]interface {}{"a":1}`. */
export function formatGoSyntax(value: Json): string {
  const type = goTypeName(value);
  if (isJsonList(value)) return `${type}{${value.map(formatNestedSyntax).join(", ")}}`;
  if (!isJsonObject(value)) return formatScalar(value, JSON.stringify);
  const members = sortedEntries(value).map(
    ([name, member]) => `${JSON.stringify(name)}:${formatNestedSyntax(member)}`,
  );
  return `${type}{${members.join(", ")}}`;
}

/** Name of the Go type that a JSON value is decoded to, as error texts name it. */
export function goTypeName(value: Json): string {
  if (isJsonList(value)) return "[]interface {}";
  if (isJsonObject(value)) return "map[string]interface {}";
  if (typeof value === "string") return "string";
  if (typeof value === "boolean") return "bool";
  if (value === null) return "<nil>";
  return isInteger(value) ? "int64" : "float64";
}

function formatScalar(
  value: null | boolean | number | string,
  format: (value: boolean | string) => string,
): string {
  if (value === null) return "<nil>";
  return typeof value === "number" ? formatNumber(value) : format(value);
}

function formatNestedSyntax(value: Json): string {
  return value === null ? "interface {}(nil)" : formatGoSyntax(value);
}

function sortedEntries(value: JsonObject): readonly [string, Json][] {
  return Object.entries(value).toSorted(([a], [b]) => compareText(a, b));
}

function formatNumber(number: number): string {
  if (isInteger(number)) return String(number);
  const exponent = Math.floor(Math.log10(Math.abs(number)));
  const isPlain = exponent >= PLAIN_EXPONENT_MIN && exponent < PLAIN_EXPONENT_LIMIT;
  // Go pads the exponent to two digits, as in `1e-07`.
  return isPlain ? String(number) : number.toExponential().replace(/e([+-])(\d)$/, "e$10$2");
}

const HTML_CHARACTERS = /[<>&\u2028\u2029]/g;

/** Serializes like Go: sorted keys, no spaces, and escaped HTML characters. */
export function marshalGoJson(value: Json): string {
  return escapeHtmlInJson(stringifySorted(value));
}

/** Escapes HTML characters in JSON, as Go's encoder does. */
export function escapeHtmlInJson(jsonText: string): string {
  return jsonText.replaceAll(
    HTML_CHARACTERS,
    (character) => String.raw`\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function stringifySorted(value: Json): string {
  if (isJsonList(value)) return `[${value.map(stringifySorted).join(",")}]`;
  if (!isJsonObject(value)) return JSON.stringify(value);
  const members = sortedEntries(value).map(
    ([name, member]) => `${JSON.stringify(name)}:${stringifySorted(member)}`,
  );
  return `{${members.join(",")}}`;
}

/** The real server decodes larger integers as floats. */
const INTEGER_MAX = 2 ** 63;

/** Whether the server reads a number as an integer. */
export function isInteger(value: number): boolean {
  return Number.isInteger(value) && Math.abs(value) < INTEGER_MAX;
}
