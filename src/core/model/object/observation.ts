import type { JsonObject } from "./json.ts";

/**
 * The result of reading one object. `not-served`: the API server does not serve its kind.
 * `unreadable` must never be treated as `absent`, because the object may exist.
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
