import type { Json } from "../../../src/core/object/json.ts";
import { quotedText } from "./quoted-text.ts";
import { detailsOf, groupKind, StatusError } from "./status-error.ts";

/** One validation error in a 422 response, like apimachinery's `field.Error`. */
export interface Fault {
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
  /** It is empty if `kind` is explanation enough. */
  readonly detail: string;
  /** For `not-supported`. */
  readonly supported?: readonly string[];
}

export function required(field: string, detail = ""): Fault {
  return { kind: "required", field, detail };
}

/** @param detail The API server's wording. */
export function invalid(field: string, value: Json, detail: string): Fault {
  return { kind: "invalid", field, value, detail };
}

export function notSupported(field: string, value: Json, supported: readonly string[]): Fault {
  return { kind: "not-supported", field, value, detail: "", supported };
}

export function forbidden(field: string, detail: string): Fault {
  return { kind: "forbidden", field, detail };
}

export function duplicate(field: string, value: Json): Fault {
  return { kind: "duplicate", field, value, detail: "" };
}

export function missing(field: string, value: Json): Fault {
  return { kind: "not-found", field, value, detail: "" };
}

export function tooManyBytes(field: string, max: number): Fault {
  return { kind: "too-long", field, detail: `may not be more than ${max} bytes` };
}

/** Like `invalid`, for a value that may be absent. The server prints that as `null`. */
export function invalidOrAbsent(field: string, value: Json | undefined, detail: string): Fault {
  return value === undefined ? { kind: "invalid", field, detail } : invalid(field, value, detail);
}

interface InvalidObject {
  readonly group: string;
  readonly kind: string;
  readonly name: string;
}

const REASONS: Readonly<Record<Fault["kind"], string>> = {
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

const HEADS: Readonly<Record<Fault["kind"], string>> = {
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
const NULL_SHOWN: ReadonlySet<Fault["kind"]> = new Set([
  "invalid",
  "not-supported",
  "duplicate",
  "type-invalid",
  "not-found",
  "immutable",
]);
/** The error kinds that never print their value. */
const VALUE_HIDDEN: ReadonlySet<Fault["kind"]> = new Set(["required", "forbidden", "too-long"]);

/**
 * The 422 response for all errors of an object. A duplicate appears once in the message, but twice
 * in the causes.
 */
export function invalidObject(object: InvalidObject, faults: readonly Fault[]): StatusError {
  const told = [...new Set(faults.map((fault) => `${fault.field}: ${faultText(fault)}`))];
  const all = told.length === 1 ? (told[0] ?? "") : `[${told.join(", ")}]`;
  return new StatusError(422, {
    reason: "Invalid",
    message: `${groupKind(object)} "${object.name}" is invalid: ${all}`,
    details: detailsOf(object, { causes: faults.map(causeOf) }),
  });
}

function causeOf(fault: Fault): { reason: string; message: string; field: string } {
  return { reason: REASONS[fault.kind], message: faultText(fault), field: fault.field };
}

/** The API server's text for an error, without the field path. */
export function faultText(fault: Fault): string {
  return fault.detail === "" ? headOf(fault) : `${headOf(fault)}: ${fault.detail}`;
}

function headOf({ kind, value, supported }: Fault): string {
  const head = HEADS[kind];
  if (VALUE_HIDDEN.has(kind) || (value === undefined && !NULL_SHOWN.has(kind))) return head;
  return `${head}: ${valueText(value)}${kind === "not-supported" ? supportedText(supported) : ""}`;
}

function supportedText(supported: readonly string[] | undefined): string {
  if (supported === undefined || supported.length === 0) return "";
  return `: supported values: ${supported.map((value) => quotedText(value)).join(", ")}`;
}

function valueText(value: Json | undefined): string {
  if (value === undefined) return "null";
  return typeof value === "string" ? quotedText(value) : JSON.stringify(value);
}
