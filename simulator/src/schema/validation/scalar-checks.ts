import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, tooManyBytes } from "../../base/field-error.ts";
import { formatGoValue, isInteger } from "../scalars/go-format.ts";
import { compilePattern, isCheckedFormat, matchesFormat } from "../scalars/string-formats.ts";
import type { Schema } from "../schema.ts";

/** Checks a value's type, and returns at most one error. */
export function checkType(value: Json, schema: Schema, path: string): readonly FieldError[] {
  const types = schema.type === "int-or-string" ? ["integer", "string"] : [schema.type];
  const actual = typeOf(value);
  if (schema.type === "any" || (value === null && schema.isNullable)) return [];
  if (value !== null && isCheckedFormat(schema.format)) {
    // As on the real server, a list is accepted where a formatted string is expected. For any other
    // value, the error names its format (such as `int64`) instead of its type.
    if (typeof value === "string" || isJsonList(value)) return [];
    return [wrongTypeError(path, { expected: schema.format, actual: formatOf(value) })];
  }
  const isValid = types.some(
    (type) => type === actual || (type === "number" && actual === "integer"),
  );
  return isValid ? [] : [wrongTypeError(path, { expected: types.join(","), actual })];
}

function wrongTypeError(field: string, type: { expected: string; actual: string }): FieldError {
  const detail = `${field} in body must be of type ${type.expected}: "${type.actual}"`;
  return { kind: "type-invalid", field, value: type.actual, detail };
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
  const factor = numericRule("multipleOf");
  return [
    ...(factor === undefined ? [] : checkMultipleOf(value, factor, { path, isIntegral })),
    ...checkBounds(value, {
      min: numericRule("minimum"),
      max: numericRule("maximum"),
      rules,
      path,
    }),
  ];

  function numericRule(keyword: string): number | undefined {
    const raw = numberAt(rules, keyword);
    return raw === undefined || !isIntegral ? raw : Math.trunc(raw);
  }
}

interface Bounds {
  readonly min: number | undefined;
  readonly max: number | undefined;
  readonly rules: JsonObject;
  readonly path: string;
}

function checkBounds(value: number, bounds: Bounds): readonly FieldError[] {
  return [...minimumErrors(value, bounds), ...maximumErrors(value, bounds)].map((text) =>
    inBodyError(bounds.path, value, `should be ${text}`),
  );
}

function minimumErrors(value: number, { min, rules }: Bounds): readonly string[] {
  if (min === undefined || value > min) return [];
  if (rules["exclusiveMinimum"] === true) return [`greater than ${formatGoValue(min)}`];
  return value === min ? [] : [`greater than or equal to ${formatGoValue(min)}`];
}

function maximumErrors(value: number, { max, rules }: Bounds): readonly string[] {
  if (max === undefined || value < max) return [];
  if (rules["exclusiveMaximum"] === true) return [`less than ${formatGoValue(max)}`];
  return value === max ? [] : [`less than or equal to ${formatGoValue(max)}`];
}

function checkMultipleOf(
  value: number,
  factor: number,
  { path, isIntegral }: { readonly path: string; readonly isIntegral: boolean },
): readonly FieldError[] {
  if (factor <= 0) {
    const detail = `factor MultipleOf declared for ${path} must be positive: ${formatGoValue(factor)}`;
    return [invalid(path, factor, detail)];
  }
  // For a factor below 1, multiply by its inverse to avoid rounding errors: 0.3 / 0.1 is not
  // exactly 3.
  const quotient = factor < 1 && !isIntegral ? (1 / factor) * value : value / factor;
  if (Number.isInteger(quotient) && Math.abs(quotient) <= Number.MAX_SAFE_INTEGER) return [];
  return [inBodyError(path, value, `should be a multiple of ${formatGoValue(factor)}`)];
}

/** Checks a string. Returns the first length or pattern error, and any format error. */
export function checkString(text: string, schema: Schema, path: string): readonly FieldError[] {
  const isNumber = schema.type === "integer" || schema.type === "number";
  const formatErrors = isNumber || matchesFormat(text, schema.format) ? [] : [wrongFormatError()];
  return [...checkLengthAndPattern(text, schema, path), ...formatErrors];

  function wrongFormatError(): FieldError {
    const detail = `${path} in body must be of type ${schema.format}: ${JSON.stringify(text)}`;
    return { kind: "type-invalid", field: path, value: text, detail };
  }
}

function checkLengthAndPattern(
  text: string,
  { rules }: Schema,
  path: string,
): readonly FieldError[] {
  const length = Array.from(text).length;
  const max = numberAt(rules, "maxLength") ?? Number.POSITIVE_INFINITY;
  const min = numberAt(rules, "minLength") ?? 0;
  const pattern = textAt(rules, "pattern") ?? "";
  if (length > max) {
    // Like the real server, this counts characters although the message says bytes.
    return [tooManyBytes(path, max)];
  }
  if (length < min) return [inBodyError(path, text, `should be at least ${min} chars long`)];
  return pattern === "" || matches(text, pattern)
    ? []
    : [inBodyError(path, text, `should match '${pattern}'`)];
}

/** An invalid pattern, which an earlier version may have stored, accepts every string. */
function matches(text: string, pattern: string): boolean {
  const compiled = compilePattern(pattern);
  return typeof compiled === "string" || compiled.test(text);
}

function inBodyError(path: string, value: Json, text: string): FieldError {
  return invalid(path, value, `${path} in body ${text}`);
}
