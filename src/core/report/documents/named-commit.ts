import { shortCommit } from "../../model/base/text.ts";
import type { RolloutRecord } from "./rollout-record.ts";
import type { CommitSummary, StackChange } from "./stack-change.ts";
import type { StackStatus } from "./status-document.ts";

// A stack runs the branch's tip, which may be another team's commit. Texts name the commit that
// changed the stack instead, and take it from here.

export type ChangedStack = Pick<StackStatus, "change" | "ownChange" | "revision" | "tipChange">;

type Rollout = Pick<RolloutRecord, "author" | "change" | "commit" | "subject">;

/** The change that the stack has at its revision or its tip. */
export function findChange(stack: ChangedStack, at = stack.revision): StackChange | undefined {
  return [stack.change, stack.tipChange].find((each) => each?.through === at);
}

/** The commit that last changed the stack, as of its revision or its tip. */
export function changingCommit(stack: ChangedStack, at = stack.revision): string {
  return findChange(stack, at)?.commit ?? at;
}

/** A change's commit, abbreviated, or the range in which it lies. */
function nameCommit({ after, commit }: Pick<StackChange, "after" | "commit">): string {
  return after === undefined
    ? shortCommit(commit)
    : `${shortCommit(after)}..${shortCommit(commit)}`;
}

/** `changingCommit`, for a text. */
export function nameChange(stack: ChangedStack, at = stack.revision): string {
  return nameCommit(findChange(stack, at) ?? { commit: at });
}

/** For a text about a stack's own objects, which a commit for one of its children did not change. */
export function nameOwnChange(stack: ChangedStack): string {
  const { ownChange, revision } = stack;
  return ownChange?.through === revision ? nameCommit(ownChange) : nameChange(stack);
}

/** The change that a rollout brought. */
export function changeOf({ author, change, commit, subject }: Rollout): StackChange {
  return change ?? { commit, subject, author };
}

/** The change that made a rollout fail, which may be an earlier one than it brought. */
export function blamedChangeOf(rollout: Rollout & Pick<RolloutRecord, "blamed">): StackChange {
  const own = changeOf(rollout);
  const [first = own] = rollout.blamed ?? [];
  return first.commit === own.commit ? own : first;
}

export function nameRollout(rollout: Rollout): string {
  return nameCommit(changeOf(rollout));
}

/** The change that was rolled out at a commit, if a record still has it. */
export function findRecordedChange(
  records: readonly Rollout[],
  at: string,
): StackChange | undefined {
  const record = records.find(({ commit }) => commit === at);
  return record && changeOf(record);
}

/** `1a2b3c4 Raise the limit (Ada)`. */
export function describeCommit(change: CommitSummary): string {
  const { author, subject } = change;
  return [nameCommit(change), subject, author && `(${author})`].filter(Boolean).join(" ");
}

/** The commit that changed the stack in the rollout at a commit, or else that commit. */
export function recordedCommit(records: readonly Rollout[], at: string): string {
  return findRecordedChange(records, at)?.commit ?? at;
}

/** The status of a stack that is in sync, as it reads at another commit with the same content. */
export function atCommit(status: StackStatus, revision: string): StackStatus {
  const { change, ownChange } = status;
  return {
    ...status,
    revision,
    tip: revision,
    ...(change && { change: { ...change, through: revision } }),
    ...(ownChange && { ownChange: { ...ownChange, through: revision } }),
  };
}
