import type { Codec } from "../records/state-codecs.ts";
import { textOf } from "../records/state-codecs.ts";
/** While a stack is suspended, Lockstep observes its objects but does not write them. */
export interface Suspension {
  readonly reason: string;
  /** RFC 3339. It is empty if the suspension lasts until the stack is resumed. */
  readonly until: string;
  /** RFC 3339: when it was suspended. */
  readonly since: string;
}

/** Whether the first suspension is over while the second still lasts. */
export function endsBefore(
  first: Pick<Suspension, "until">,
  second: Pick<Suspension, "until">,
): boolean {
  const secondEndMs = Date.parse(second.until);
  return Date.parse(first.until) < (Number.isNaN(secondEndMs) ? Infinity : secondEndMs);
}

/** The suspension unless it has expired. One without a valid end time does not expire. */
export function activeSuspension(
  content: { readonly suspension: Suspension | undefined } | undefined,
  nowMs: number,
): Suspension | undefined {
  const suspension = content?.suspension;
  return Date.parse(suspension?.until ?? "") <= nowMs ? undefined : suspension;
}

/** The maximum length of the reason for a suspension. */
const REASON_MAX = 1_000;

/** The keys of a suspension. They may have been written by another process, or by hand. */
export const SUSPENSION_KEYS: Codec<Suspension | undefined> = {
  read(live) {
    const since = textOf(live, "suspendedSince");
    if (since === "") return undefined;
    const reason = textOf(live, "suspendedReason").slice(0, REASON_MAX);
    return { reason, until: textOf(live, "suspendedUntil"), since };
  },
  write(suspension) {
    if (suspension === undefined) return {};
    const { since, until, reason } = suspension;
    return { suspendedSince: since, suspendedUntil: until, suspendedReason: reason };
  },
};
