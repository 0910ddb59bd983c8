import type { Json } from "../../core/object/json.ts";
import { quotedText } from "./quoted-text.ts";
import { detailsOf, groupKind, StatusError } from "./status-error.ts";

/** One thing that is wrong with an object, as the API server says it in a 422. */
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
  /** Empty when the kind says it all. */
  readonly detail: string;
  /** For `not-supported`. */
  readonly supported?: readonly string[];
}

/** A field is missing. */
export function required(field: string, detail = ""): Fault {
  return { kind: "required", field, detail };
}

/** A value is wrong, and why in the server's words. */
export function invalid(field: string, value: Json, detail: string): Fault {
  return { kind: "invalid", field, value, detail };
}

/** A value is none of those that are known. */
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

/** A wrong value that may be absent: the server then shows `null`. */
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

/** Kinds of faults that show their value, null when there is none. */
const NULL_SHOWN: ReadonlySet<Fault["kind"]> = new Set([
  "invalid",
  "not-supported",
  "duplicate",
  "type-invalid",
  "not-found",
  "immutable",
]);
/** Kinds of faults that never show one. */
const VALUE_HIDDEN: ReadonlySet<Fault["kind"]> = new Set(["required", "forbidden", "too-long"]);

/** The 422 that tells all faults of an object at once; a fault that is found twice is said once but listed twice. */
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

/** One fault without its field, as the server words it. */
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
