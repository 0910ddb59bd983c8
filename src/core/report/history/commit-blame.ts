import { isGoodRollout, type RolloutRecord } from "../documents/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../documents/status-document.ts";
import { withoutReady } from "../documents/status-predicates.ts";
import { assess } from "../verdict/assessment.ts";

type Records = readonly RolloutRecord[];

/**
 * The status as far as the newest rollout answers for it. If that has succeeded, an object that is stalled or
 * replacing its pods is left out. While it is in progress, such an object has not failed it.
 */
export function withoutUnblamed(status: StackStatus, [newest]: Records): StackStatus {
  const isOpen = newest?.outcome === "in-progress";
  // The record does not advance in these states.
  const isJudged = status.suspended === undefined && status.otherAgent === undefined;
  if (!isJudged || !(isOpen || isGoodRollout(newest))) return status;
  const unready = new Set<ObjectStatus>(
    withoutReady(status.objects).filter(
      ({ blockers, mode, phase }) =>
        (phase === "Stalled" || (phase === "ApplyingChanges" && !isOpen)) &&
        blockers.length === 0 &&
        mode !== "observe",
    ),
  );
  if (unready.size === 0) return status;
  const phase = isOpen ? "ApplyingChanges" : "Ready";
  const objects = status.objects.map(
    (each): ObjectStatus => (unready.has(each) ? { ...each, phase } : each),
  );
  const { rollout, ...judged } = { ...status, objects };
  return rollout === undefined ? judged : { ...judged, rollout: assess(judged).rollout };
}

/** The newest rollout of a commit, if that commit's change has failed after it had succeeded. */
export function findLateFailureOf(commit: string, records: Records): RolloutRecord | undefined {
  const own = records.filter((each) => each.commit === commit);
  // A new chart version or variable is not the commit's fault.
  const isCommitBlamed = own.some(({ failedLate, trigger }) => failedLate && trigger === "commit");
  return isCommitBlamed && own[0]?.failedLate === true ? own[0] : undefined;
}
