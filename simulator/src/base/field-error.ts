import type { Json } from "../../../src/core/model/object/json.ts";
import { goQuote } from "./go-quote.ts";
import { groupKind, StatusError, statusDetails } from "./status-error.ts";

/** One validation error in a 422 response, like apimachinery's `field.Error`. */
export interface FieldError {
  readonly kind:
    | "required"
    | "invalid"
    | "not-supported"
    | "forbidden"
    | "duplicate"
    | "too-long"
    | "too-many"
    | "type-invalid"
    | "not-found"
    | "immutable";
  /** Such as `spec.template.spec.containers[0].name`. */
  readonly field: string;
  readonly value?: Json;
  /** The explanation. It may be empty. */
  readonly detail: string;
  /** The allowed values. Set only if `kind` is `not-supported`. */
  readonly supported?: readonly string[];
}

export function required(field: string, detail = ""): FieldError {
  return { kind: "required", field, detail };
}

/** @param detail The explanation, in the real API server's wording. */
export function invalid(field: string, value: Json, detail: string): FieldError {
  return { kind: "invalid", field, value, detail };
}

export function notSupported(field: string, value: Json, supported: readonly string[]): FieldError {
  return { kind: "not-supported", field, value, detail: "", supported };
}

export function forbidden(field: string, detail: string): FieldError {
  return { kind: "forbidden", field, detail };
}

export function duplicate(field: string, value: Json): FieldError {
  return { kind: "duplicate", field, value, detail: "" };
}

export function valueNotFound(field: string, value: Json): FieldError {
  return { kind: "not-found", field, value, detail: "" };
}

export function tooManyBytes(field: string, max: number): FieldError {
  return { kind: "too-long", field, detail: `may not be more than ${max} bytes` };
}

/** Like `invalid`, for a value that may be absent. The message shows an absent value as `null`. */
export function invalidOrAbsent(
  field: string,
  value: Json | undefined,
  detail: string,
): FieldError {
  return value === undefined ? { kind: "invalid", field, detail } : invalid(field, value, detail);
}

interface InvalidObject {
  readonly group: string;
  readonly kind: string;
  readonly name: string;
}

const REASONS: Readonly<Record<FieldError["kind"], string>> = {
  required: "FieldValueRequired",
  invalid: "FieldValueInvalid",
  "not-supported": "FieldValueNotSupported",
  forbidden: "FieldValueForbidden",
  duplicate: "FieldValueDuplicate",
  "too-long": "FieldValueTooLong",
  "too-many": "FieldValueTooMany",
  "type-invalid": "FieldValueTypeInvalid",
  "not-found": "FieldValueNotFound",
  immutable: "FieldValueInvalid",
};

const ERROR_TYPE_LABELS: Readonly<Record<FieldError["kind"], string>> = {
  required: "Required value",
  invalid: "Invalid value",
  "not-supported": "Unsupported value",
  forbidden: "Forbidden",
  duplicate: "Duplicate value",
  "too-long": "Too long",
  "too-many": "Too many",
  "type-invalid": "Invalid value",
  "not-found": "Not found",
  immutable: "Invalid value",
};

/** The error kinds that print `null` for a missing value. */
const KINDS_PRINTING_NULL: ReadonlySet<FieldError["kind"]> = new Set([
  "invalid",
  "not-supported",
  "duplicate",
  "type-invalid",
  "not-found",
  "immutable",
]);
/** The error kinds that never print their value. */
const KINDS_HIDING_VALUE: ReadonlySet<FieldError["kind"]> = new Set([
  "required",
  "forbidden",
  "too-long",
]);

/**
 * The 422 response for all errors of an object. As on the real server, an error that occurs twice
 * appears once in the message, but twice in the causes.
 */
export function invalidObject(object: InvalidObject, errors: readonly FieldError[]): StatusError {
  const messages = [
    ...new Set(errors.map((error) => `${error.field}: ${formatFieldError(error)}`)),
  ];
  const summary = messages.length === 1 ? (messages[0] ?? "") : `[${messages.join(", ")}]`;
  return new StatusError(422, {
    reason: "Invalid",
    message: `${groupKind(object)} "${object.name}" is invalid: ${summary}`,
    details: statusDetails(object, { causes: errors.map(causeOf) }),
  });
}

function causeOf(error: FieldError): { reason: string; message: string; field: string } {
  return { reason: REASONS[error.kind], message: formatFieldError(error), field: error.field };
}

/** The API server's text for an error, without the field path. */
export function formatFieldError(error: FieldError): string {
  return error.detail === ""
    ? formatTypeAndValue(error)
    : `${formatTypeAndValue(error)}: ${error.detail}`;
}

function formatTypeAndValue({ kind, value, supported }: FieldError): string {
  const label = ERROR_TYPE_LABELS[kind];
  if (KINDS_HIDING_VALUE.has(kind) || (value === undefined && !KINDS_PRINTING_NULL.has(kind))) {
    return label;
  }
  return `${label}: ${formatValue(value)}${kind === "not-supported" ? formatSupportedValues(supported) : ""}`;
}

function formatSupportedValues(supported: readonly string[] | undefined): string {
  if (supported === undefined || supported.length === 0) return "";
  return `: supported values: ${supported.map((value) => goQuote(value)).join(", ")}`;
}

function formatValue(value: Json | undefined): string {
  if (value === undefined) return "null";
  return typeof value === "string" ? goQuote(value) : JSON.stringify(value);
}
