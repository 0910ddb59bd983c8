import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, tooManyBytes } from "../../base/field-error.ts";
import { goText, isInteger } from "../scalars/go-text.ts";
import { compilePattern, isCheckedFormat, isOfFormat } from "../scalars/text-format.ts";
import type { Schema } from "../schema.ts";

/** Checks a value's type, and returns at most one error. */
export function checkType(value: Json, schema: Schema, path: string): readonly FieldError[] {
  const types = schema.type === "int-or-string" ? ["integer", "string"] : [schema.type];
  const found = typeOf(value);
  if (schema.type === "any" || (value === null && schema.isNullable)) return [];
  if (value !== null && isCheckedFormat(schema.format)) {
    // As on the real server, a list passes for a formatted string, and other values are named by
    // their format.
    if (typeof value === "string" || isJsonList(value)) return [];
    return [wrongType(path, { expected: schema.format, found: formatOf(value) })];
  }
  const isFit = types.some((type) => type === found || (type === "number" && found === "integer"));
  return isFit ? [] : [wrongType(path, { expected: types.join(","), found })];
}

function wrongType(field: string, type: { expected: string; found: string }): FieldError {
  const detail = `${field} in body must be of type ${type.expected}: "${type.found}"`;
  return { kind: "type-invalid", field, value: type.found, detail };
}

function typeOf(value: Json): string {
  if (value === null) return "null";
  if (isJsonList(value)) return "array";
  if (isJsonObject(value)) return "object";
  if (typeof value !== "number") return typeof value;
  return isInteger(value) ? "integer" : "number";
}

function formatOf(value: Json): string {
  if (typeof value !== "number") return "";
  return isInteger(value) ? "int64" : "float64";
}

/**
 * Checks a number's bounds and `multipleOf`. Like the real server, it truncates fractional bounds
 * for an integer.
 */
export function checkNumber(value: number, { rules }: Schema, path: string): readonly FieldError[] {
  const isIntegral = isInteger(value);
  const step = boundOf("multipleOf");
  return [
    ...(step === undefined ? [] : checkStep(value, step, { path, isWhole: isIntegral })),
    ...checkBounds(value, { least: boundOf("minimum"), most: boundOf("maximum"), rules, path }),
  ];

  function boundOf(keyword: string): number | undefined {
    const written = numberAt(rules, keyword);
    return written === undefined || !isIntegral ? written : Math.trunc(written);
  }
}

interface Bounds {
  readonly least: number | undefined;
  readonly most: number | undefined;
  readonly rules: JsonObject;
  readonly path: string;
}

function checkBounds(value: number, bounds: Bounds): readonly FieldError[] {
  return [...lowError(value, bounds), ...highError(value, bounds)].map((text) =>
    inBody(bounds.path, value, `should be ${text}`),
  );
}

function lowError(value: number, { least: min, rules }: Bounds): readonly string[] {
  if (min === undefined || value > min) return [];
  if (rules["exclusiveMinimum"] === true) return [`greater than ${goText(min)}`];
  return value === min ? [] : [`greater than or equal to ${goText(min)}`];
}

function highError(value: number, { most: max, rules }: Bounds): readonly string[] {
  if (max === undefined || value < max) return [];
  if (rules["exclusiveMaximum"] === true) return [`less than ${goText(max)}`];
  return value === max ? [] : [`less than or equal to ${goText(max)}`];
}

function checkStep(
  value: number,
  step: number,
  { path, isWhole: isIntegral }: { readonly path: string; readonly isWhole: boolean },
): readonly FieldError[] {
  if (step <= 0) {
    const detail = `factor MultipleOf declared for ${path} must be positive: ${goText(step)}`;
    return [invalid(path, step, detail)];
  }
  const times = step < 1 && !isIntegral ? (1 / step) * value : value / step;
  if (Number.isInteger(times) && Math.abs(times) <= Number.MAX_SAFE_INTEGER) return [];
  return [inBody(path, value, `should be a multiple of ${goText(step)}`)];
}

/** Checks a string. Returns the first length or pattern error, and any format error. */
export function checkText(text: string, schema: Schema, path: string): readonly FieldError[] {
  const isNumber = schema.type === "integer" || schema.type === "number";
  const format = isNumber || isOfFormat(text, schema.format) ? [] : [wrongFormat()];
  return [...checkShape(text, schema, path), ...format];

  function wrongFormat(): FieldError {
    const detail = `${path} in body must be of type ${schema.format}: ${JSON.stringify(text)}`;
    return { kind: "type-invalid", field: path, value: text, detail };
  }
}

function checkShape(text: string, { rules }: Schema, path: string): readonly FieldError[] {
  const length = Array.from(text).length;
  const max = numberAt(rules, "maxLength") ?? Number.POSITIVE_INFINITY;
  const min = numberAt(rules, "minLength") ?? 0;
  const pattern = textAt(rules, "pattern") ?? "";
  if (length > max) {
    // Like the real server, this counts characters although the message says bytes.
    return [tooManyBytes(path, max)];
  }
  if (length < min) return [inBody(path, text, `should be at least ${min} chars long`)];
  return pattern === "" || matches(text, pattern)
    ? []
    : [inBody(path, text, `should match '${pattern}'`)];
}

function matches(text: string, pattern: string): boolean {
  return compilePattern(pattern)?.test(text) ?? true;
}

function inBody(path: string, value: Json, text: string): FieldError {
  return invalid(path, value, `${path} in body ${text}`);
}
