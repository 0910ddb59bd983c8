import { changeOf, findRecordedChange } from "../state/status/named-commit.ts";
import type { RolloutRecord } from "../state/status/rollout-record.ts";
import {
  type CommitSummary,
  EARLIER_COMMITS_MAX,
  type StackChange,
  type TrackedChange,
} from "../state/status/stack-change.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import { isIdle, type LogOf } from "./idle-commits.ts";
import {
  type ChangeLog,
  isRejected,
  type LoggedChange,
  listChangesUpTo,
  UNRECORDED_ID,
} from "./log.ts";

// The views of a stack's log that its status and its rollouts' records have.

type Records = readonly RolloutRecord[];

export interface History {
  readonly log: ChangeLog | undefined;
  readonly records: Records;
  readonly logOf?: LogOf;
}

export function withChanges(status: StackStatus, history: History, isParent: boolean): StackStatus {
  const { change: _, ownChange: __, tipChange: ___, ...others } = status;
  const { revision } = status;
  const { through = revision } = history.log ?? {};
  const change = findChangeAt(history, revision);
  const ownChange = isParent && findChangeAt(history, revision, "own");
  const tipChange = through !== revision && findChangeAt(history, through);
  return {
    ...others,
    ...(change && { change }),
    ...(ownChange && { ownChange }),
    ...(tipChange && { tipChange }),
  };
}

/** The commit that last changed a stack up to `at`, and those before it for which no rollout has begun. */
function findChangeAt(
  { log, logOf, records }: History,
  at: string,
  scope?: "own",
): TrackedChange | undefined {
  const changes = log ? listChangesUpTo(log, at) : [];
  const candidates = fromFirstWithError(
    changes.filter(
      ({ isInput, only }) => isInput !== true && (scope === undefined || only !== "children"),
    ),
  );
  function counts(change: LoggedChange): boolean {
    return log !== undefined && !isIdle(change, log, logOf);
  }
  const newest = candidates.find(counts);
  const digest = changes[0]?.content ?? UNRECORDED_ID;
  if (newest === undefined) {
    const recorded = findRecordedChange(records, at);
    return recorded && { ...recorded, through: at, digest };
  }
  const begun = new Set(records.flatMap((each) => [each.commit, changeOf(each).commit]));
  const all = candidates.slice(candidates.indexOf(newest));
  // A force-push may have dropped the commits before one whose history is unknown.
  const count = all
    .slice(1)
    .findIndex(({ commit }, index) => begun.has(commit) || isUnsearched(all[index]));
  const waiting = all.slice(0, count < 0 ? undefined : count + 1).filter(counts);
  const earlier = waiting.flatMap((each) => [each, ...(each.others ?? [])]).slice(1);
  const isIncomplete = earlier.length > EARLIER_COMMITS_MAX || waiting.some(({ after }) => after);
  return {
    ...toSummary(newest),
    ...(earlier.length > 0 && { earlier: earlier.slice(0, EARLIER_COMMITS_MAX).map(toSummary) }),
    ...(isIncomplete && { incomplete: true }),
    ...(newest.after !== undefined && { after: newest.after }),
    through: at,
    digest,
  };
}

function isUnsearched(change: LoggedChange | undefined): boolean {
  return change?.after !== undefined && change.others === undefined;
}

/** Skips the commits that are invalid only because an earlier one is. */
function fromFirstWithError(changes: readonly LoggedChange[]): readonly LoggedChange[] {
  const error = changes[0]?.error;
  if (error === undefined) return changes;
  const count = changes.findIndex((each) => each.error !== error);
  return changes.slice((count < 0 ? changes.length : count) - 1);
}

export function toSummary({ author, commit, subject }: CommitSummary): CommitSummary {
  return { commit, subject, author };
}

/** The field for a new rollout's record. It is absent if it would only repeat the record's commit. */
export function describeRolloutChange(
  history: History,
  { commit, trigger }: Pick<RolloutRecord, "commit" | "trigger">,
): Pick<RolloutRecord, "change"> {
  const found = findChangeAt(history, commit);
  if (found === undefined) return {};
  const { digest: _, through: __, ...tracked } = found;
  const change: StackChange = trigger === "commit" ? tracked : toSummary(tracked);
  const isPlain = change.commit === commit && (change.earlier ?? change.incomplete) === undefined;
  return isPlain ? {} : { change };
}

/** For a child: the commit of its parent with which its last change arrived. */
export function describeLastChange(log: ChangeLog): StackStatus["lastChange"] {
  const found = log.changes.find(({ only }) => only !== "settings");
  return found && { commit: found.arrival, digest: digestOf(found), seenAt: found.seenAt };
}

function digestOf(change: LoggedChange): string {
  return isRejected(change) ? change.commit : change.content;
}
