import type { RolloutProgress } from "../../core/report/history/observation.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";

export type ReleaseOutcome = "deployed" | "failed" | "failed-late";

/**
 * What became of the release that runs. `undefined` while there is nothing to record yet.
 * @param record The rollout of the active revision. A revision that has written nothing has none.
 * @param progress Of the stack's own objects, at present.
 */
export function findReleaseOutcome(
  record: RolloutRecord | undefined,
  progress: RolloutProgress,
  hasChildren: boolean,
): ReleaseOutcome | undefined {
  if (record === undefined) return progress.isDone ? "deployed" : undefined;
  // A parent's outcome includes its children, which are no part of its release.
  if (record.outcome === "succeeded" || (hasChildren && record.healthy !== undefined)) {
    // Deleted objects come back without a new rollout, and their record must not precede them.
    return progress.isDone || progress.cause !== undefined ? "deployed" : undefined;
  }
  if (record.outcome !== "failed") return undefined;
  return record.failedLate === true ? "failed-late" : "failed";
}
