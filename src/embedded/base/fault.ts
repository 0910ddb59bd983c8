import type { Json } from "../../core/object/json.ts";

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
