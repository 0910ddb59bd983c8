import type { Change } from "../report/documents/notification.ts";
import { blamedChangeOf, nameCandidates, nameRollout } from "../state/status/named-commit.ts";
import type { RolloutRecord } from "../state/status/rollout-record.ts";

type Records = readonly RolloutRecord[];

/** The newest rollout, if the stack's own objects or checks have failed it late. A child reports its own. */
export function findOwnLateFailure([newest]: Records): RolloutRecord | undefined {
  return newest?.failedLate === true && newest.stalls !== undefined ? newest : undefined;
}

/**
 * Adds a late failure to the `stalled` notification of the same pass.
 * @param records The newest one has failed late.
 */
export function withLateFailure(stall: Change, records: Records): Change {
  // Later rollouts contain the bad change, and so have failed with it.
  const unaffectedIndex = records.findIndex(({ failedLate }) => failedLate !== true);
  const first = records.at(unaffectedIndex === -1 ? -1 : unaffectedIndex - 1);
  if (first === undefined) return stall;
  const name = first.blamed ? nameCandidates(first.blamed) : nameRollout(first);
  return {
    ...stall,
    commit: first.commit,
    change: blamedChangeOf(first),
    summary: `commit ${name} has failed after its rollout`,
    details: stall.details.length > 0 ? stall.details : [records[0]?.cause ?? ""],
  };
}
