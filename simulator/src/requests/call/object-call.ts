import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { StatusError } from "../../base/status-error.ts";
import type { Resource } from "../../kinds/model/resource.ts";

/** A request about objects, after routing. */
export interface ObjectCall {
  readonly verb: "get" | "list" | "create" | "update" | "patch" | "delete" | "deletecollection";
  readonly resource: Resource;
  /** Empty for a cluster-scoped kind, and for a request across all namespaces. */
  readonly namespace: string;
  /** Empty for collections. */
  readonly name: string;
  /** Empty for the object itself. */
  readonly subresource: string;
  /** The query parameters, such as `fieldManager`, `force`, `dryRun`, `labelSelector` and `limit`. */
  readonly query: URLSearchParams;
  /**
   * The media type in lower case and without parameters, such as `application/apply-patch+yaml`. Empty
   * if the request has no body.
   */
  readonly contentType: string;
  readonly body: string;
  /** The `User-Agent` header. Its part before the first `/` is the default field manager. */
  readonly userAgent: string;
}

/** The result of a successful request. A failed one throws `StatusError`. */
export interface CallResult {
  /** The HTTP status code: 200, 201 or 202. */
  readonly code: number;
  readonly body: JsonObject;
  /** Sent as `text/plain` instead of `body`, for `pods/log`. */
  readonly text?: string;
  /** Texts of `Warning` headers. */
  readonly warnings: readonly string[];
}

/**
 * Calls `run`, and puts `warnings` before the warnings of its result, or of the `StatusError` that it
 * throws.
 */
export function withWarnings<T extends { readonly warnings: readonly string[] }>(
  warnings: readonly string[],
  run: () => T,
): T {
  try {
    const result = run();
    return { ...result, warnings: [...warnings, ...result.warnings] };
  } catch (error) {
    if (!(error instanceof StatusError) || warnings.length === 0) throw error;
    throw error.withWarnings(warnings);
  }
}
