import { goQuote } from "../../base/go-quote.ts";
import { StatusError, unclassifiedError } from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";

/** Matches a resourceVersion, which is an unsigned 64-bit number. */
const VERSION = /^[0-9]{1,20}$/;

/** Go's error message for an invalid resourceVersion. `undefined` if it is valid or empty. */
export function resourceVersionError(resourceVersion: string): string | undefined {
  return resourceVersion === "" || VERSION.test(resourceVersion)
    ? undefined
    : `strconv.ParseUint: parsing ${goQuote(resourceVersion)}: invalid syntax`;
}

/** Parses a resourceVersion. An empty one is 0. @throws {StatusError} 500 if it is invalid. */
export function parseResourceVersion(resourceVersion: string): number {
  const error = resourceVersionError(resourceVersion);
  if (error === undefined) return Number(resourceVersion);
  throw unclassifiedError(`resourceVersion: Invalid value: ${goQuote(resourceVersion)}: ${error}`);
}

/**
 * Rejects a resourceVersion that the store has not reached. Older ones are accepted, because reads
 * are always current.
 * @throws {StatusError} 500 for an invalid resourceVersion, 504 for a future one.
 */
export function checkNotInFuture(
  resourceVersion: string,
  { store }: Pick<ClusterContext, "store">,
): void {
  const requested = parseResourceVersion(resourceVersion);
  if (requested > store.revision) throw tooLargeVersionError(requested, store.revision);
}

/** The error for a resourceVersion that the store has not reached. */
export function tooLargeVersionError(requested: number, current: number): StatusError {
  return new StatusError(504, {
    reason: "Timeout",
    message: `Timeout: Too large resource version: ${requested}, current: ${current}`,
    details: {
      causes: [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }],
      retryAfterSeconds: 1,
    },
  });
}
