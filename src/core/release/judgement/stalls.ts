import { type Period, pausePeriod, runPeriod } from "../../model/base/period.ts";
import { truncate } from "../../model/base/text.ts";
import { TEST_FAILED } from "../../rollout/hooks/state.ts";
import type { Stall } from "../../state/status/judgement.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";

/** How long an object must be down in all before `onFailure` acts, unless `onFailure.after` is set. */
export const DEFAULT_ON_FAILURE_AFTER_MS = 120_000;

const FINAL_REASONS: ReadonlySet<string> = new Set(["ProgressDeadlineExceeded", TEST_FAILED]);
const STALLS_MAX = 10;
const MESSAGE_LENGTH_MAX = 500;

export interface UnreadyPart
  extends Pick<ObjectStatus, "id" | "phase" | "cause">,
    Pick<Stall, "rollout" | "wasExcused"> {
  /** For how long its pods have been down, if they had been ready. */
  readonly down?: Period;
}

/**
 * Adds up the time for which each object is down or stalled, until it is ready. The time need not be
 * continuous, because a workload that never becomes ready is not stalled while its container runs.
 */
export function advanceStalls(
  previous: readonly Stall[],
  unready: readonly UnreadyPart[],
  nowMs: number,
): readonly Stall[] {
  const stalls = unready.flatMap(({ cause, down, id, phase, rollout, wasExcused }): Stall | [] => {
    const known = previous.find((each) => each.id === id);
    if (phase !== "Stalled") {
      const stalled = pausePeriod(known?.stalled, nowMs);
      return known && stalled ? { ...known, stalled } : [];
    }
    const reason = cause?.reason ?? "Stalled";
    // The messages of a crash loop keep changing.
    const message =
      known?.reason === reason ? known.message : truncate(cause?.message ?? "", MESSAGE_LENGTH_MAX);
    const stalled = down ?? runPeriod(known?.stalled, nowMs);
    const blame = { ...(rollout !== undefined && { rollout }), ...(wasExcused && { wasExcused }) };
    return { id, reason, message, stalled, ...blame };
  });
  return stalls
    .toSorted((a, b) => a.stalled.from.localeCompare(b.stalled.from))
    .slice(0, STALLS_MAX);
}

/**
 * When `onFailure` acts if the stalls continue; `undefined` while nothing is stalled. An object that
 * has missed its progress deadline has waited long enough. A failed test acts at once too, as in Flux.
 * With no wait at all, a workload need not be down between its crashes.
 */
export function findActionTime(stalls: readonly Stall[], afterMs: number): number | undefined {
  const timesMs = stalls.flatMap(({ reason, stalled: { from, to }, wasExcused }) =>
    to === undefined || afterMs === 0
      ? Date.parse(from) + (FINAL_REASONS.has(reason) && !wasExcused ? 0 : afterMs)
      : [],
  );
  return timesMs.length === 0 ? undefined : Math.min(...timesMs);
}
