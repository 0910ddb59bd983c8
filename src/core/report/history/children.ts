import { HELD_STACK_PREFIX, type RolloutRecord } from "../documents/rollout-record.ts";
import type { StackStatus } from "../documents/status-document.ts";
import { withoutReady } from "../documents/status-predicates.ts";
import { describeValidationError } from "../messages/errors.ts";
import { type ChildState, childStateOf } from "../status/children.ts";
import type { RolloutProgress } from "./observation.ts";

export interface ChildRollout {
  readonly name: string;
  /** Set if it follows another repository or ref than its parent. */
  readonly hasOwnSource?: boolean;
  /** `undefined` while it is starting, or has not assessed its commit. */
  readonly status: StackStatus | undefined;
  /** The child's newest rollout. */
  readonly newest: RolloutRecord | undefined;
}

type Revision = Pick<RolloutRecord, "commit" | "inputs" | "trigger">;

/**
 * The start of a child's rollout. The parent is told about it before the child stores the record.
 */
export type RolloutStart = Pick<RolloutRecord, "commit" | "trigger" | "start">;

/** The newest rollouts of the children that follow their parent's repository and ref. */
export function listSameSourceRollouts(
  children: readonly ChildRollout[],
): readonly RolloutRecord[] {
  return children.flatMap(({ hasOwnSource, newest }) => (hasOwnSource ? [] : (newest ?? [])));
}

/**
 * Selects the children's rollouts that were caused by the parent's `revision`, leaving out those
 * that belong to the parent's `previous` rollout.
 */
export function findChildRollouts<Rollout extends RolloutStart>(
  rollouts: readonly Rollout[],
  revision: Revision,
  previous: RolloutRecord | undefined,
): readonly Rollout[] {
  const hasNewInputs = previous !== undefined && previous.inputs !== revision.inputs;
  function isCausedByParent({ trigger }: RolloutStart): boolean {
    if (trigger === "inputs") return hasNewInputs;
    return trigger === "rollback" ? revision.trigger === "rollback" : trigger !== "found";
  }
  function isAfterPreviousRollout({ commit, start }: RolloutStart): boolean {
    if (previous === undefined) return true;
    if (commit === previous.commit && !hasNewInputs) return false;
    // A child stays at the last commit that touched it, so its commit may match neither of the parent's
    // rollouts. The start time then decides.
    const isAtNewCommit = commit === revision.commit && commit !== previous.commit;
    return isAtNewCommit ? start >= previous.start : start > (previous.end ?? previous.start);
  }
  return rollouts.filter((each) => isCausedByParent(each) && isAfterPreviousRollout(each));
}

/** When the declarations of the children first changed after the parent's last good rollout. */
function findDeclarationChangeTime(records: readonly RolloutRecord[]): string | undefined {
  const goodIndex = records.findIndex(({ outcome }) => outcome === "succeeded");
  const sinceLastGood = goodIndex === -1 ? records : records.slice(0, goodIndex);
  return sinceLastGood.findLast((each) => each.declarations !== records[goodIndex]?.declarations)
    ?.start;
}

/** The newest rollout of a child with its own source, if a change of its declaration may have caused it. */
function findRolloutForChangedDeclaration(
  { hasOwnSource, newest }: ChildRollout,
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

/** Adds the progress of the children to that of their parent's own objects. */
export function withChildProgress(
  ownProgress: RolloutProgress,
  children: readonly ChildRollout[],
  records: readonly RolloutRecord[],
): RolloutProgress {
  const declarationsChangedAt = findDeclarationChangeTime(records);
  const progresses = [
    ownProgress,
    ...children.map((each) =>
      each.hasOwnSource ? assessChildWithOwnSource(each, declarationsChangedAt) : assessChild(each),
    ),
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
function assessChildWithOwnSource(
  child: ChildRollout,
  declarationsChangedAt: string | undefined,
): RolloutProgress {
  const { name, status } = child;
  if (declarationsChangedAt === undefined || status?.suspended !== undefined) {
    return { isDone: true, held: [] };
  }
  if (childStateOf(name, status).isProgressing) return { isDone: false, held: [] };
  const newest = findRolloutForChangedDeclaration(child, declarationsChangedAt);
  if (newest === undefined) return { isDone: true, held: [] };
  // The child records a changed declaration with the trigger `inputs`, which `assessChild` would ignore.
  return assessChild({ ...child, newest: { ...newest, trigger: "commit" } });
}

function assessChild({ name, status, newest }: ChildRollout): RolloutProgress {
  if (status === undefined) return { isDone: false, held: [] };
  if (status.suspended !== undefined) return { isDone: true, held: [] };
  const notAppliedReason = explainNotApplied(status);
  if (notAppliedReason !== undefined) {
    return { isDone: false, cause: `stack ${name}: ${notAppliedReason}`, held: [] };
  }
  const state = childStateOf(name, status);
  // A rollout for changed inputs, such as a new chart version in a range, does not come from the parent's
  // commit.
  if (newest === undefined || newest.outcome === "succeeded" || newest.trigger === "inputs") {
    return assessUnchanged(state, status);
  }
  const { outcome, cause, held = [] } = newest;
  // Until the child has assessed the new commit, a recorded failure may belong to the previous one.
  if (outcome !== "failed" || state.isProgressing || state.isRolledOut) {
    return { isDone: false, held: [] };
  }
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
    held: hasHeldObjects ? [HELD_STACK_PREFIX + name] : [],
  };
}

/** Why a child cannot roll out its parent's commit: its own rollback, or a validation error. */
function explainNotApplied({ problems: [problem], rollback }: StackStatus): string | undefined {
  if (rollback !== undefined && rollback.inheritedFrom === undefined) return "it was rolled back";
  return problem && describeValidationError(problem);
}
