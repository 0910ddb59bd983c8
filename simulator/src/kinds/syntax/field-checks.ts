import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  invalidOrAbsent,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { portName } from "../../base/name-syntax.ts";
import type { Strategy } from "../model/resource.ts";

/** Returns the real server's error messages for a string. Empty if it is valid. */
type Syntax = (text: string) => readonly string[];

export type ObjectCheck = (object: JsonObject, at: string) => readonly FieldError[];

function syntaxErrors(path: string, text: string, syntax: Syntax): readonly FieldError[] {
  return syntax(text).map((detail) => invalid(path, text, detail));
}

/** Validates a required string. */
export function requiredErrors(
  owner: JsonObject,
  path: string,
  syntax: Syntax = () => [],
): readonly FieldError[] {
  const text = textAt(owner, fieldOf(path)) ?? "";
  return text === "" ? [required(path)] : syntaxErrors(path, text, syntax);
}

/** Validates a string if it is set and not empty. */
export function optionalErrors(
  owner: JsonObject,
  path: string,
  syntax: Syntax,
): readonly FieldError[] {
  const text = textAt(owner, fieldOf(path)) ?? "";
  return text === "" ? [] : syntaxErrors(path, text, syntax);
}

/** Validates an object if it is set. */
export function objectErrors(
  owner: JsonObject,
  path: string,
  check: ObjectCheck,
): readonly FieldError[] {
  const part = objectAt(owner, fieldOf(path));
  return part === undefined ? [] : check(part, path);
}

/**
 * Validates each object in a list.
 * @param path The list's field path, whose last part is its name in `parent`.
 */
export function itemErrors(
  owner: JsonObject,
  path: string,
  check: (item: JsonObject, at: string, index: number) => readonly FieldError[],
): readonly FieldError[] {
  return listAt(owner, fieldOf(path)).flatMap((each, index) =>
    isJsonObject(each) ? check(each, `${path}[${index}]`, index) : [],
  );
}

/** Validates each string in a list. */
export function textErrors(owner: JsonObject, path: string, syntax: Syntax): readonly FieldError[] {
  return listAt(owner, fieldOf(path)).flatMap((each, index) =>
    syntaxErrors(`${path}[${index}]`, typeof each === "string" ? each : "", syntax),
  );
}

/** Validates a string against its allowed values, if it is set. */
export function enumErrors(
  owner: JsonObject,
  path: string,
  choices: readonly string[],
): readonly FieldError[] {
  const value = textAt(owner, fieldOf(path));
  if (value === undefined || choices.includes(value)) return [];
  return [notSupported(path, value, choices)];
}

/** Rejects a negative number. */
export function negativeErrors(owner: JsonObject, path: string): readonly FieldError[] {
  const value = owner[fieldOf(path)];
  if (typeof value !== "number" || value >= 0) return [];
  return [invalid(path, value, "must be greater than or equal to 0")];
}

export function fieldOf(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}

/** The update check for an immutable field, such as `spec.selector`. */
export function immutableField(path: string): Strategy["validateUpdate"] {
  const steps = path.split(".");
  return (next, live) => {
    const value = valueAt(next, ...steps);
    if (isJsonEqual(value ?? null, valueAt(live, ...steps) ?? null)) return [];
    return [invalidOrAbsent(path, value, "field is immutable")];
  };
}

export const PORT_MAX = 65_535;

/** The protocols, in the order of the error message. */
export const PROTOCOLS = ["SCTP", "TCP", "UDP"];

const PORT_TEXT = "must be between 1 and 65535, inclusive";

export function portNumberErrors(field: string, port: Json): readonly FieldError[] {
  const isPort = typeof port === "number" && port >= 1 && port <= PORT_MAX;
  return isPort ? [] : [invalid(field, port, PORT_TEXT)];
}

/** Validates a port number or a port name. */
export function portErrors(field: string, port: Json): readonly FieldError[] {
  if (typeof port !== "string") return portNumberErrors(field, port);
  return portName(port).map((detail) => invalid(field, port, detail));
}

const PERCENT = /^[0-9]+%$/;

const PERCENT_TEXT =
  "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')";

const PERCENT_MAX = 100;

/** Validates a non-negative integer or a percentage, such as `25%`. */
export function intOrPercentErrors(field: string, intOrPercent: Json): readonly FieldError[] {
  if (typeof intOrPercent === "string") {
    return PERCENT.test(intOrPercent) ? [] : [invalid(field, intOrPercent, PERCENT_TEXT)];
  }
  if (typeof intOrPercent === "number" && intOrPercent >= 0) return [];
  return [invalid(field, intOrPercent, "must be greater than or equal to 0")];
}

/** Rejects a percentage over 100. */
export function overLimitErrors(field: string, intOrPercent: Json): readonly FieldError[] {
  const isOver =
    typeof intOrPercent === "string" &&
    PERCENT.test(intOrPercent) &&
    Number.parseInt(intOrPercent, 10) > PERCENT_MAX;
  return isOver ? [invalid(field, intOrPercent, "must not be greater than 100%")] : [];
}

/** Whether an integer or percentage is zero. An invalid string counts as zero. */
export function isZeroOrInvalid(intOrPercent: Json | undefined): boolean {
  if (typeof intOrPercent === "string") {
    return !PERCENT.test(intOrPercent) || Number.parseInt(intOrPercent, 10) === 0;
  }
  return intOrPercent === undefined || intOrPercent === 0;
}

/**
 * Validates the first of the `choices` that `parent` has, and forbids the others.
 * @param description Names the choice in messages, such as `volume type`.
 */
export function oneOfErrors(
  owner: JsonObject,
  at: string,
  choices: Iterable<readonly [string, ObjectCheck]>,
  what: string,
): readonly FieldError[] {
  const given = [...choices].filter(([field]) => isJsonObject(owner[field]));
  if (given.length === 0) return [required(at, `must specify a ${what}`)];
  return given.flatMap(([field, check], index) =>
    index === 0
      ? objectErrors(owner, `${at}.${field}`, check)
      : [forbidden(`${at}.${field}`, `may not specify more than 1 ${what}`)],
  );
}
