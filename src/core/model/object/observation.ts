import type { JsonObject } from "./json.ts";

/**
 * The result of reading one object. `unreadable` must never be treated as `absent`: it allows no
 * decision.
 */
export type Observation =
  | { readonly kind: "present"; readonly object: JsonObject }
  | { readonly kind: "absent" }
  | { readonly kind: "not-served" }
  | {
      readonly kind: "unreadable";
      readonly reason: string;
      /** The stack's access policy forbids the read, so no request was sent. */
      readonly isPolicyDenial?: true;
    };
