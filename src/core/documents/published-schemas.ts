import { z } from "zod";
import { UNADOPTED_REASONS } from "../adopt/adoption.ts";
import type { Json } from "../object/json.ts";
import { type RedactedValue, redactAgain } from "./redaction.ts";

/** A value that was redacted. */
export const redacted = z.json().transform(redactAgain);

/** Why a live value is in no adopt edit. */
export const unadoptedReason = z.enum(UNADOPTED_REASONS);

/** The type of what a schema reads, read-only at every depth. */
export type Published<Schema extends z.ZodType> = Immutable<z.output<Schema>>;

/** JSON values are read-only already, and a redacted one must keep its brand. */
type Immutable<Value> = Json extends Value
  ? Value
  : Value extends RedactedValue
    ? Value
    : { readonly [Key in keyof Value]: Immutable<Value[Key]> };
