import { type AgentError, ForgeError } from "../../core/model/base/errors.ts";

/** A delay that doubles with each failure in a row. */
export interface Backoff {
  readonly firstMs: number;
  /** The longest delay. The default is `firstMs`, which gives a constant delay. */
  readonly maxMs?: number;
}

interface Failure {
  readonly atMs: number;
  /** Failures in a row, including this one. The default is 1. */
  readonly count?: number;
  readonly error?: unknown;
}

/** When to try again: after the backoff, but never before a rate-limited forge allows it. */
export function nextAttemptAtMs(
  { firstMs, maxMs = firstMs }: Backoff,
  { atMs, count = 1, error }: Failure,
): number {
  const delayMs = Math.min(firstMs * 2 ** (count - 1), maxMs);
  const allowedAtMs = error instanceof ForgeError ? error.retryAtMs : undefined;
  return Math.max(atMs + delayMs, allowedAtMs ?? 0);
}

/** How often an error that may pass is tried again before it counts as lasting. */
const PASSING_FAILURES_MAX = 5;

export function isLasting({ count, error }: { count: number; error: AgentError }): boolean {
  return error.retry !== "after-wait" || count > PASSING_FAILURES_MAX;
}
