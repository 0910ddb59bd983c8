import type { Certificate } from "../../../model/base/cryptography.ts";

type Validity = Pick<Certificate, "notBeforeMs" | "notAfterMs">;

/** A certificate is about to expire in the last tenth of its life, but for no longer than this. */
const ABOUT_TO_EXPIRE_MS_MAX = 30 * 86_400_000;

/** The dates of a reissued certificate move in this many steps per lifetime. */
const STEPS = 100;

/**
 * When a certificate is due: at the start of the last third of its life. A renewal may restart pods,
 * which an upgrade of the agent or a take-over must not do. So one that was due before then waits until
 * it is about to expire.
 * @param sinceMs When Lockstep began to renew the stack's certificates.
 */
export function findRenewalTime({ notBeforeMs, notAfterMs }: Validity, sinceMs: number): number {
  const lifetimeMs = notAfterMs - notBeforeMs;
  const lastThirdMs = notAfterMs - Math.floor(lifetimeMs / 3);
  if (lastThirdMs > sinceMs) return lastThirdMs;
  return notAfterMs - Math.min(Math.floor(lifetimeMs / 10), ABOUT_TO_EXPIRE_MS_MAX);
}

/**
 * The dates for a reissue of a rendered certificate, which may be as old as the live one. They move in
 * steps, so that each pass gets the same result, and start one step early, in case a client's clock lags.
 */
export function findNewValidity({ notBeforeMs, notAfterMs }: Validity, nowMs: number): Validity {
  const stepMs = Math.ceil((notAfterMs - notBeforeMs) / STEPS);
  const shiftMs = Math.max(0, Math.floor((nowMs - notBeforeMs) / stepMs) - 1) * stepMs;
  return { notBeforeMs: notBeforeMs + shiftMs, notAfterMs: notAfterMs + shiftMs };
}
