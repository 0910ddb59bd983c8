import { z } from "zod";
import { type RedactedValue, redactStored } from "../masking/redaction.ts";
import type { Json } from "../object/json.ts";

/** A redacted value. It is redacted again when parsed. */
export const redactedValueSchema = z.json().transform(redactStored);

/** Time that counts, without the pauses: each moves `from` forward by its length. RFC 3339. */
export const periodSchema = z.object({
  from: z.string(),
  /** Set while the period is paused, and once it has ended. */
  to: z.string().exactOptional(),
});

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
