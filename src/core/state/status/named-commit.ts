import { shortCommit } from "../../model/base/text.ts";
import type { RolloutRecord } from "./rollout-record.ts";
import type { CommitSummary, StackChange } from "./stack-change.ts";
import type { StackStatus } from "./status-document.ts";

// A stack runs the branch's tip, which may be another team's commit. Texts name the commit that
// changed the stack instead, and take it from here.

export type ChangedStack = Pick<StackStatus, "change" | "ownChange" | "revision" | "tipChange">;

type Rollout = Pick<RolloutRecord, "author" | "blamed" | "change" | "commit" | "subject">;

const CANDIDATES_MAX = 3;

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

/** For a text about a failure of a stack's own objects. */
export function nameFailingChange(stack: ChangedStack & Pick<StackStatus, "suspects">): string {
  const { change, ownChange = change, suspects = [] } = stack;
  const [first, second] = suspects;
  // The stack's change may be a range.
  const isOwnChange = first === undefined || (!second && first.commit === ownChange?.commit);
  return isOwnChange ? nameOwnChange(stack) : nameCandidates(suspects);
}

/** `1a2b3c4`, or `1a2b3c4 or 5d6e7f8` if either may be the cause. */
export function nameCandidates(commits: readonly Pick<CommitSummary, "commit">[]): string {
  const names = commits.slice(0, CANDIDATES_MAX).map(({ commit }) => shortCommit(commit));
  const more = commits.length - names.length;
  return [...names, ...(more > 0 ? [`${more} more`] : [])].join(" or ");
}

/** The change that a rollout brought. */
export function changeOf({ author, change, commit, subject }: Rollout): StackChange {
  return change ?? { commit, subject, author };
}

/** The change that made a rollout fail, which may be an earlier one than it brought. */
export function blamedChangeOf(rollout: Rollout): StackChange {
  const own = changeOf(rollout);
  const [first = own] = rollout.blamed ?? [];
  return first.commit === own.commit ? own : first;
}

/** The change that a rollout brought, as texts show it: one of its commits that made it fail comes first. */
export function headlineOf(rollout: Rollout): StackChange {
  const { earlier = [], incomplete, ...newest } = changeOf(rollout);
  const first = earlier.find(({ commit }) => commit === rollout.blamed?.[0]?.commit);
  if (first === undefined) return changeOf(rollout);
  const others = [newest, ...earlier.filter((each) => each !== first)];
  return { ...first, earlier: others, ...(incomplete && { incomplete }) };
}

/** The commits to blame for a rollout's failure, unless that goes without saying. */
export function listNotableBlame(rollout: Rollout): readonly CommitSummary[] {
  const { commit, earlier } = changeOf(rollout);
  const { blamed = [] } = rollout;
  return earlier === undefined && blamed.every((each) => each.commit === commit) ? [] : blamed;
}

export function nameRollout(rollout: Rollout): string {
  return nameCommit(headlineOf(rollout));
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

/** Like `recordedCommit`, but the commit to blame if that rollout has failed. */
export function blamedCommit(records: readonly Rollout[], at: string): string {
  const record = records.find(({ commit }) => commit === at);
  return record ? blamedChangeOf(record).commit : at;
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
