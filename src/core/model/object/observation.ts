import { ClusterError } from "../base/errors.ts";
import type { JsonObject } from "./json.ts";

/** The result of a read that succeeded. `not-served`: the API server does not serve the kind. */
export type Presence =
  | { readonly kind: "present"; readonly object: JsonObject }
  | { readonly kind: "absent" }
  | { readonly kind: "not-served" };

/** Why a read or a list has no result. */
export interface ReadFailure {
  readonly reason: string;
  /** The API server or the stack's access policy forbids the read, so a retry cannot succeed. */
  readonly isForbidden?: boolean;
  /** The stack's access policy forbids the read, so no request was sent. */
  readonly isPolicyDenial?: true;
}

/** It must never be treated as `absent`, because the object may exist. */
export interface Unreadable extends ReadFailure {
  readonly kind: "unreadable";
}

/** What is known about one object. */
export type Observation = Presence | Unreadable;

/** The observation for an API error. Any other error is thrown again. */
export function unreadable(error: unknown): Unreadable {
  if (!(error instanceof ClusterError)) throw error;
  return {
    kind: "unreadable",
    reason: error.message,
    ...(error.code === "forbidden" && { isForbidden: true }),
    ...(error.isPolicyDenial && { isPolicyDenial: true }),
  };
}
