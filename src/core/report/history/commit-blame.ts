import { listCommitsOf, listSuspects } from "../../changes/authors.ts";
import { isMadeBy, mayChange } from "../../changes/log.ts";
import { isGoodRollout, type RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { withoutReady } from "../../state/status/status-predicates.ts";
import { assess } from "../../state/verdict/assessment.ts";
import type { ChildRollout } from "./children.ts";

type Records = readonly RolloutRecord[];

export type StackRollouts = Pick<ChildRollout, "hasOwnSource" | "log" | "records">;

/** A stack's status as far as a commit answers for it. */
export function judgeCommit(
  commit: string,
  status: StackStatus,
  rollouts: StackRollouts,
): StackStatus {
  // The record does not advance in these states.
  const isJudged = status.suspended === undefined && status.otherAgent === undefined;
  if (!isJudged) return status;
  return (
    withoutFailuresOfOthers(commit, status, rollouts) ?? withoutUnblamed(status, rollouts.records)
  );
}

/**
 * The status as far as the newest rollout answers for it. If that has succeeded, an object that is stalled or
 * replacing its pods is left out. While it is in progress, such an object has not failed it.
 */
function withoutUnblamed(status: StackStatus, [newest]: Records): StackStatus {
  const isOpen = newest?.outcome === "in-progress";
  if (!isOpen && !isGoodRollout(newest)) return status;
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
  return reassess({ ...status, objects });
}

/**
 * Leaves out the objects that have failed the newest rollout, and what waits for them. `undefined` unless
 * other commits are to blame for each of them, and the commit has changed none.
 */
function withoutFailuresOfOthers(
  commit: string,
  status: StackStatus,
  { hasOwnSource, log, records }: StackRollouts,
): StackStatus | undefined {
  const failed = listFailedIds(records);
  if (hasOwnSource === true || log === undefined || failed.length === 0) return undefined;
  const suspects = failed.map((id) => listSuspects([id], { log, records }));
  const held = withoutReady(status.objects).filter(({ blockers }) => blockers.length > 0);
  const ids = new Set([...failed, ...held.map(({ id }) => id)]);
  const own = log.changes.filter((each) => isMadeBy(each, commit));
  function isChanged(id: string): boolean {
    return own.some((each) => mayChange(each, id));
  }
  const isSuspect = suspects.some((it) => it.length === 0 || includesCommit(it, commit));
  if (isSuspect || ids.values().some(isChanged)) return undefined;
  const objects = status.objects.map(
    (each): ObjectStatus => (ids.has(each.id) ? { ...each, phase: "Ready", blockers: [] } : each),
  );
  const refusals = status.refusals.filter(({ id }) => !ids.has(id));
  const orphans = status.orphans.filter(({ id }) => isChanged(id));
  return reassess({ ...status, objects, orphans, refusals });
}

function reassess({ rollout, ...status }: StackStatus): StackStatus {
  return rollout === undefined ? status : { ...status, rollout: assess(status).rollout };
}

function listFailedIds([newest]: Records): readonly string[] {
  const hasFailed = newest?.outcome === "failed" && newest.trigger !== "rollback";
  return hasFailed ? (newest.stalls ?? []).map(({ id }) => id) : [];
}

function includesCommit(commits: readonly { commit: string }[], commit: string): boolean {
  return commits.some((each) => each.commit === commit);
}

/** Why each commit has failed that is to blame for a stack's last release. One may fail after another. */
export function listFailedCommits({
  hasOwnSource,
  log,
  records,
}: StackRollouts): readonly { readonly commit: string; readonly cause: string }[] {
  const release = records.find(({ trigger }) => trigger !== "rollback");
  if (hasOwnSource === true || release?.outcome !== "failed" || release.observed) return [];
  const { blamed = [], cause = "", stalls = [] } = release;
  return blamed.map(({ commit }, index) => {
    const stall = (index > 0 && release === records[0] ? stalls : []).find(({ id }) =>
      includesCommit(listSuspects([id], { log, records }), commit),
    );
    return { commit, cause: stall ? `${stall.id}: ${stall.message || stall.reason}` : cause };
  });
}

/** The rollouts that brought a commit, newest first. */
export function listRolloutsOf(commit: string, records: Records): Records {
  return records.filter((it) => it.commit === commit || includesCommit(listCommitsOf(it), commit));
}

/** The newest rollout of a commit, if that commit's change has failed after it had succeeded. */
export function findLateFailureOf(commit: string, records: Records): RolloutRecord | undefined {
  const own = listRolloutsOf(commit, records);
  const failed = own.filter((it) => it.failedLate && includesCommit(it.blamed ?? [it], commit));
  // A new chart version or variable is not the commit's fault.
  const isCommitBlamed = failed.some(({ trigger }) => trigger === "commit");
  return isCommitBlamed && failed[0] === own[0] ? own[0] : undefined;
}
