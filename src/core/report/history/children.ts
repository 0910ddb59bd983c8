import type { ChangeLog } from "../../changes/log.ts";
import { describeValidationError } from "../../model/base/problem.ts";
import {
  isGoodRollout,
  type RolloutRecord,
  STACK_PREFIX,
} from "../../state/status/rollout-record.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { hasSkippedChange, withoutReady } from "../../state/status/status-predicates.ts";
import type { ChildState } from "../status/children.ts";
import type { RolloutProgress } from "./observation.ts";

export interface ChildRollout {
  readonly name: string;
  /** Set if it follows another repository or ref than its parent. */
  readonly hasOwnSource?: boolean;
  /** Set for mode `observe` or `off`, in which it has no rollouts. */
  readonly isObserved?: boolean;
  /** Set if it does not run, and is not about to. */
  readonly isStopped?: boolean;
  /** Without the stacks in `children`. `undefined` while it is starting, or has not assessed its commit. */
  readonly status: StackStatus | undefined;
  /** Set if it is invalid or rolled back, and its tip changes only stacks below it. */
  readonly isTipForChildren?: boolean | undefined;
  /** Set if it goes back with an ancestor, even if it has no revision to go back to. */
  readonly followsRollback?: boolean;
  /** The summary of `status`. */
  readonly state: ChildState;
  /** The commit of the parent that last changed it. `undefined` while that is unknown. */
  readonly changedBy: string | undefined;
  /** Newest first. */
  readonly records: readonly RolloutRecord[];
  readonly log?: ChangeLog | undefined;
  readonly parentRecords: readonly RolloutRecord[];
  /** Empty if it has its own source. */
  readonly children: readonly ChildRollout[];
}

type Revision = Pick<RolloutRecord, "commit" | "inputs" | "trigger">;

/**
 * The start of a child's rollout. The parent is told about it before the child stores the record.
 */
export type RolloutStart = Pick<RolloutRecord, "commit" | "trigger" | "start" | "removedBy"> & {
  /** Set if a trailer has released the child from its parent's window. */
  readonly isReleased?: boolean;
};

/** The newest rollouts of the children that follow their parent's repository and ref. */
export function listSameSourceRollouts(
  children: readonly ChildRollout[],
): readonly RolloutRecord[] {
  return children.flatMap(({ hasOwnSource, isObserved, records }) =>
    hasOwnSource || isObserved ? [] : (records[0] ?? []),
  );
}

/**
 * Selects the children's rollouts that were caused by the parent's `revision`, leaving out those
 * that belong to the parent's `previous` rollout.
 */
export function findChildRollouts<Rollout extends RolloutStart>(
  rollouts: readonly Rollout[],
  revision: Revision & { readonly start?: string },
  previous: RolloutRecord | undefined,
): readonly Rollout[] {
  const hasNewInputs = previous !== undefined && previous.inputs !== revision.inputs;
  function isCausedByParent({ removedBy, trigger }: RolloutStart): boolean {
    if (removedBy !== undefined) return false;
    if ((trigger === "rollback") !== (revision.trigger === "rollback")) return false;
    return trigger === "inputs" ? hasNewInputs : trigger !== "found";
  }
  function isAfterPreviousRollout({ commit, start }: RolloutStart): boolean {
    if (previous === undefined) return true;
    // A child that catches up with the previous commit begins no rollout of the parent, but joins one.
    if (commit === previous.commit && !hasNewInputs) {
      return revision.start !== undefined && start > revision.start;
    }
    // A child stays at the last commit that touched it, so its commit may match neither of the parent's
    // rollouts. The start time then decides.
    const isAtNewCommit = commit === revision.commit && commit !== previous.commit;
    if (isAtNewCommit) return start >= previous.start;
    // Children join a failed rollout until the next one begins.
    if (previous.outcome === "failed" && revision.start) return start >= revision.start;
    return start > (previous.end ?? previous.start);
  }
  return rollouts.filter((each) => isCausedByParent(each) && isAfterPreviousRollout(each));
}

/** When the declarations of the children first changed after the parent's last good rollout. */
function findDeclarationChangeTime(records: readonly RolloutRecord[]): string | undefined {
  const goodIndex = records.findIndex(isGoodRollout);
  const sinceLastGood = goodIndex === -1 ? records : records.slice(0, goodIndex);
  return sinceLastGood.findLast((each) => each.declarations !== records[goodIndex]?.declarations)
    ?.start;
}

/** The newest rollout of a child with its own source, if a change of its declaration may have caused it. */
function findRolloutForChangedDeclaration(
  { hasOwnSource, records: [newest] }: ChildRollout,
  declarationsChangedAt: string | undefined,
): RolloutRecord | undefined {
  return hasOwnSource &&
    declarationsChangedAt !== undefined &&
    (newest?.end ?? declarationsChangedAt) >= declarationsChangedAt
    ? newest
    : undefined;
}

/**
 * The children's rollouts that are part of their parent's newest rollout; empty once the parent's
 * has succeeded.
 */
export function findChildChanges(
  children: readonly ChildRollout[],
  [newest, previous]: readonly RolloutRecord[],
): readonly RolloutRecord[] {
  if (newest === undefined || newest.outcome === "succeeded") return [];
  const declarationsChangedAt =
    newest.declarations === previous?.declarations ? undefined : newest.start;
  return [
    ...findChildRollouts(listSameSourceRollouts(children), newest, previous),
    ...children.flatMap(
      (each) => findRolloutForChangedDeclaration(each, declarationsChangedAt) ?? [],
    ),
  ];
}

/**
 * The children's rollouts that join a `partial` rollout of their parent, such as that of a child whose
 * gate it opened. A child that overrode a window for a later commit is ahead of it.
 */
export function findLateChildChanges(
  children: readonly ChildRollout[],
  [newest, previous]: readonly RolloutRecord[],
): readonly RolloutRecord[] {
  if (newest?.partial !== true) return [];
  return findChildRollouts(listSameSourceRollouts(children), newest, previous).filter(
    ({ commit, overrodeWindow }) => overrodeWindow !== true || commit === newest.commit,
  );
}

export function listDescendants(children: readonly ChildRollout[]): readonly ChildRollout[] {
  if (children.every((each) => each.children.length === 0)) return children;
  return children.flatMap((each) => [each, ...listDescendants(each.children)]);
}

/**
 * Whether one of `commits` changes a stack's own objects, or may. Only a parent's status can rule that out.
 * An unmet health check counts against every commit, because it may name an object of any child.
 */
export function changesOwnObjects(
  { checks = [], healthChecks = [], lastOwnChange }: StackStatus,
  commits: readonly string[],
): boolean {
  if (healthChecks.length > 0 || checks.some(({ holds }) => holds)) return true;
  return lastOwnChange === undefined || commits.includes(lastOwnChange.commit);
}

/**
 * The descendants that one of `commits` changes, or may change. A rollback is judged by those that follow it.
 * @param records The parent's rollouts.
 */
export function findChangedDescendants(
  children: readonly ChildRollout[],
  commits: readonly string[],
  records: readonly RolloutRecord[],
): readonly ChildRollout[] {
  const descendants = listDescendants(children);
  const isNewestOfCommits = commits.includes(records[0]?.commit ?? "");
  if (isNewestOfCommits && records[0]?.trigger === "rollback") {
    return descendants.filter(({ followsRollback, status }) => followsRollback || !status);
  }
  // New inputs or a new declaration of the parent start rollouts, but may leave `changedBy` as it is.
  const caused = new Set(isNewestOfCommits ? findChildChanges(descendants, records) : []);
  return descendants.filter((child) => {
    const {
      changedBy,
      records: [newest],
    } = child;
    if (changedBy === undefined) return true;
    if (onlyPassesOn(child, commits)) return false;
    return (
      commits.includes(changedBy) ||
      (newest !== undefined && (caused.has(newest) || commits.includes(newest.commit)))
    );
  });
}

/** Whether no later commit has replaced the change that `commit` made to the child. */
export function isStillChangedBy({ changedBy, status }: ChildRollout, commit: string): boolean {
  return (changedBy ?? commit) === commit || status?.lastOwnChange?.commit === commit;
}

/** A child with children of its own also records the commits that change only them. */
function onlyPassesOn(
  { children, isTipForChildren, records: [newest], status }: ChildRollout,
  commits: readonly string[],
): boolean {
  if (children.length === 0 || status === undefined || newest?.trigger === "inputs") return false;
  if (isTipForChildren === true) return commits.includes(status.tip);
  return status.revision === status.tip && !changesOwnObjects(status, commits);
}

/**
 * The progress of a parent's rollout, in the stacks that it changes.
 * @param status The parent's own status, from which `ownProgress` was assessed.
 */
export function assessFamilyProgress(
  ownProgress: RolloutProgress,
  status: StackStatus,
  { children, records }: Pick<ChildRollout, "children" | "records">,
): RolloutProgress & { readonly isPartial: boolean } {
  const [newest] = records;
  const commits = [newest?.commit ?? status.revision, status.revision];
  const isOwnChanged = newest?.trigger === "rollback" || changesOwnObjects(status, commits);
  const descendants = listDescendants(children);
  return {
    ...withChildProgress(
      isOwnChanged ? ownProgress : { isDone: status.rollout !== undefined, held: [] },
      findChangedDescendants(children, commits, records),
    ),
    isPartial:
      !withChildProgress(ownProgress, descendants).isDone ||
      descendants.some(isPartialParent) ||
      withoutReady(status.objects).some(hasSkippedChange),
  };
}

/** Its record says `succeeded` even if its own objects have failed. A suspended stack holds no rollout. */
function isPartialParent({ children, records: [newest], status }: ChildRollout): boolean {
  return children.length > 0 && newest?.partial === true && status?.suspended === undefined;
}

/** Adds the progress of these descendants to that of their ancestor's own objects. */
function withChildProgress(
  ownProgress: RolloutProgress,
  descendants: readonly ChildRollout[],
): RolloutProgress {
  const progresses = [
    ownProgress,
    ...descendants
      .filter(({ isObserved }) => isObserved !== true)
      .map((each) => (each.hasOwnSource ? assessChildWithOwnSource(each) : assessChild(each))),
  ];
  return {
    isDone: progresses.every(({ isDone }) => isDone),
    cause: progresses.find(({ cause }) => cause !== undefined)?.cause,
    held: progresses.flatMap(({ held }) => held),
  };
}

/**
 * The progress of a child with its own source. Only a change of its declaration is part of the parent's
 * rollout, not the commits of its source.
 */
function assessChildWithOwnSource(child: ChildRollout): RolloutProgress {
  const { parentRecords, state, status } = child;
  const declarationsChangedAt = findDeclarationChangeTime(parentRecords);
  if (declarationsChangedAt === undefined || status?.suspended !== undefined) {
    return { isDone: true, held: [] };
  }
  if (state.isProgressing) return { isDone: false, held: [] };
  const newest = findRolloutForChangedDeclaration(child, declarationsChangedAt);
  if (newest === undefined) return { isDone: true, held: [] };
  // The child records a changed declaration with the trigger `inputs`, which `assessChild` would ignore.
  return assessChild({ ...child, records: [{ ...newest, trigger: "commit" }] });
}

/** Whether a suspension keeps a child from going back with an ancestor. */
export function awaitsResume({ objects, rollback, suspended }: StackStatus): boolean {
  const isSuspended = suspended !== undefined && suspended.manual !== true;
  const isFollowing = rollback?.inheritedFrom !== undefined;
  return isSuspended && isFollowing && objects.some(({ phase }) => phase === "Pending");
}

function assessChild({ name, state, status, records: [newest] }: ChildRollout): RolloutProgress {
  if (status === undefined) return { isDone: false, held: [] };
  if (awaitsResume(status)) return { isDone: false, held: [STACK_PREFIX + name] };
  // A suspension holds no rollout of the parent, but it does not clear a failure either.
  const hasFailed = newest?.outcome === "failed" && newest.commit === status.tip;
  if (status.suspended !== undefined && !hasFailed) return { isDone: true, held: [] };
  const notAppliedReason = explainNotApplied(status);
  if (notAppliedReason !== undefined) {
    return { isDone: false, cause: `stack ${name}: ${notAppliedReason}`, held: [] };
  }
  // A rollout for changed inputs, such as a new chart version in a range, does not come from the parent's
  // commit.
  if (newest === undefined || newest.outcome === "succeeded" || newest.trigger === "inputs") {
    return assessUnchanged(state, status);
  }
  const { outcome, cause, held = [] } = newest;
  if (outcome !== "failed") return { isDone: false, held: [] };
  // Until the child has assessed the new commit, a recorded failure may belong to the previous one.
  if (state.isProgressing || state.isRolledOut) return { isDone: false, held: [] };
  return { isDone: false, cause: `stack ${name}: ${cause}`, held };
}

/**
 * The progress of a child that has no rollout under way for its parent's commit. Being unhealthy
 * does not by itself keep the parent's rollout open.
 */
function assessUnchanged(
  { name, isProgressing, isRolledOut }: ChildState,
  { objects, revision, rollout, tip }: StackStatus,
): RolloutProgress {
  if (isRolledOut) return { isDone: true, held: [] };
  const hasHeldObjects = withoutReady(objects).some(
    ({ blockers, mode }) => blockers.length > 0 && mode !== "observe",
  );
  return {
    isDone: rollout !== undefined && revision === tip && !hasHeldObjects && !isProgressing,
    held: hasHeldObjects ? [STACK_PREFIX + name] : [],
  };
}

/** Why a child cannot roll out its parent's commit: its own rollback, or a validation error. */
function explainNotApplied({ problems: [problem], rollback }: StackStatus): string | undefined {
  if (rollback !== undefined && rollback.inheritedFrom === undefined) return "it was rolled back";
  return problem && describeValidationError(problem);
}
