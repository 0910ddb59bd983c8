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
import { portNameErrors } from "../../base/name-syntax.ts";
import type { Strategy } from "../model/resource.ts";

/** Returns the real server's error messages for a string, or an empty list if it is valid. */
type StringValidator = (value: string) => readonly string[];

export type ObjectCheck = (object: JsonObject, fieldPath: string) => readonly FieldError[];

function syntaxErrors(
  path: string,
  value: string,
  validate: StringValidator,
): readonly FieldError[] {
  return validate(value).map((detail) => invalid(path, value, detail));
}

/**
 * Validates a required string. In this and the following functions, `path` is the field path for error
 * messages, and its last segment names the field to read from `parent`.
 */
export function requiredStringErrors(
  parent: JsonObject,
  path: string,
  validate: StringValidator = () => [],
): readonly FieldError[] {
  const value = textAt(parent, lastFieldName(path)) ?? "";
  return value === "" ? [required(path)] : syntaxErrors(path, value, validate);
}

/** Validates a string if it is set and not empty. */
export function optionalStringErrors(
  parent: JsonObject,
  path: string,
  validate: StringValidator,
): readonly FieldError[] {
  const value = textAt(parent, lastFieldName(path)) ?? "";
  return value === "" ? [] : syntaxErrors(path, value, validate);
}

/** Validates an object if it is set. */
export function objectErrors(
  parent: JsonObject,
  path: string,
  check: ObjectCheck,
): readonly FieldError[] {
  const child = objectAt(parent, lastFieldName(path));
  return child === undefined ? [] : check(child, path);
}

/** Validates each object in a list. */
export function itemErrors(
  parent: JsonObject,
  path: string,
  check: (item: JsonObject, fieldPath: string, index: number) => readonly FieldError[],
): readonly FieldError[] {
  return listAt(parent, lastFieldName(path)).flatMap((each, index) =>
    isJsonObject(each) ? check(each, `${path}[${index}]`, index) : [],
  );
}

/** Validates each string in a list. */
export function stringListErrors(
  parent: JsonObject,
  path: string,
  validate: StringValidator,
): readonly FieldError[] {
  return listAt(parent, lastFieldName(path)).flatMap((each, index) =>
    syntaxErrors(`${path}[${index}]`, typeof each === "string" ? each : "", validate),
  );
}

/** Validates a string against its allowed values, if it is set. */
export function enumErrors(
  parent: JsonObject,
  path: string,
  choices: readonly string[],
): readonly FieldError[] {
  const value = textAt(parent, lastFieldName(path));
  if (value === undefined || choices.includes(value)) return [];
  return [notSupported(path, value, choices)];
}

/** Rejects a negative number. */
export function negativeErrors(parent: JsonObject, path: string): readonly FieldError[] {
  const value = parent[lastFieldName(path)];
  if (typeof value !== "number" || value >= 0) return [];
  return [invalid(path, value, "must be greater than or equal to 0")];
}

export function lastFieldName(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}

/**
 * Returns an update validator that rejects any change to the field at `path`, such as `spec.selector`.
 */
export function immutableField(path: string): Strategy["validateUpdate"] {
  const segments = path.split(".");
  return (next, live) => {
    const value = valueAt(next, ...segments);
    if (isJsonEqual(value ?? null, valueAt(live, ...segments) ?? null)) return [];
    return [invalidOrAbsent(path, value, "field is immutable")];
  };
}

export const PORT_MAX = 65_535;

/** The port protocols, in the order in which the real server's error message lists them. */
export const PROTOCOLS = ["SCTP", "TCP", "UDP"];

const PORT_MESSAGE = "must be between 1 and 65535, inclusive";

export function portNumberErrors(field: string, port: Json): readonly FieldError[] {
  const isValidPort = typeof port === "number" && port >= 1 && port <= PORT_MAX;
  return isValidPort ? [] : [invalid(field, port, PORT_MESSAGE)];
}

/** Validates a port number or a port name. */
export function portErrors(field: string, port: Json): readonly FieldError[] {
  if (typeof port !== "string") return portNumberErrors(field, port);
  return portNameErrors(port).map((detail) => invalid(field, port, detail));
}

const PERCENT = /^[0-9]+%$/;

const PERCENT_MESSAGE =
  "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')";

const PERCENT_MAX = 100;

/** Validates a non-negative integer or a percentage, such as `25%`. */
export function intOrPercentErrors(field: string, intOrPercent: Json): readonly FieldError[] {
  if (typeof intOrPercent === "string") {
    return PERCENT.test(intOrPercent) ? [] : [invalid(field, intOrPercent, PERCENT_MESSAGE)];
  }
  if (typeof intOrPercent === "number" && intOrPercent >= 0) return [];
  return [invalid(field, intOrPercent, "must be greater than or equal to 0")];
}

/** Rejects a percentage over 100. */
export function over100PercentErrors(field: string, intOrPercent: Json): readonly FieldError[] {
  const exceedsMax =
    typeof intOrPercent === "string" &&
    PERCENT.test(intOrPercent) &&
    Number.parseInt(intOrPercent, 10) > PERCENT_MAX;
  return exceedsMax ? [invalid(field, intOrPercent, "must not be greater than 100%")] : [];
}

/** Whether an integer or percentage is zero. An invalid string counts as zero, as on the real server. */
export function isZeroOrInvalid(intOrPercent: Json | undefined): boolean {
  if (typeof intOrPercent === "string") {
    return !PERCENT.test(intOrPercent) || Number.parseInt(intOrPercent, 10) === 0;
  }
  return intOrPercent === undefined || intOrPercent === 0;
}

/**
 * Validates a group of mutually exclusive fields. One of the `choices` must be set in `parent`. The
 * first that is set is validated, and any others are errors.
 * @param description Names the choice in messages, such as `volume type`.
 */
export function oneOfErrors(
  parent: JsonObject,
  fieldPath: string,
  choices: Iterable<readonly [string, ObjectCheck]>,
  description: string,
): readonly FieldError[] {
  const setChoices = [...choices].filter(([field]) => isJsonObject(parent[field]));
  if (setChoices.length === 0) return [required(fieldPath, `must specify a ${description}`)];
  return setChoices.flatMap(([field, check], index) =>
    index === 0
      ? objectErrors(parent, `${fieldPath}.${field}`, check)
      : [forbidden(`${fieldPath}.${field}`, `may not specify more than 1 ${description}`)],
  );
}
