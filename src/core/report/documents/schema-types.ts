import { z } from "zod";
import { UNADOPTED_REASONS } from "../../drift/adopt/adoption.ts";
import type { Json } from "../../model/object/json.ts";
import { type RedactedValue, redactStored } from "./redaction.ts";

/** A redacted value. It is redacted again when parsed. */
export const redactedValueSchema = z.json().transform(redactStored);

/** Why a live value cannot be adopted. */
export const unadoptedReason = z.enum(UNADOPTED_REASONS);

/** The output type of a schema, deeply read-only. */
export type ReadonlyOutput<Schema extends z.ZodType> = Immutable<z.output<Schema>>;

/**
 * A deeply read-only type. JSON values are read-only already, and redacted values must keep their
 * brand.
 */
type Immutable<Value> = Json extends Value
  ? Value
  : Value extends RedactedValue
    ? Value
    : { readonly [Key in keyof Value]: Immutable<Value[Key]> };
