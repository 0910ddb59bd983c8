import { maskCredentials } from "../../model/base/masking.ts";
import type { Problem } from "../../model/base/problem.ts";
import { countText, listText, shortCommit, truncate } from "../../model/base/text.ts";
import type { ChildrenStatus } from "../../state/status/children-status.ts";
import { nameCandidates } from "../../state/status/named-commit.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { isTipRejected } from "../../state/status/status-predicates.ts";
import { assess } from "../../state/verdict/assessment.ts";
import { createObjectNamer, groupByTier } from "../../state/wording/objects.ts";
import { findWaitingCommit, nameAwaitedFix } from "../messages/awaited-fix.ts";
import { explainHeld } from "../messages/blockers.ts";
import { nameChild } from "../messages/child-names.ts";
import { explainWindow, onHoldCountsSuffix } from "../messages/incidents.ts";
import { describeStack } from "../messages/overview.ts";
import { childStateOf, summarizeChildren } from "../status/children.ts";
import {
  type ChildRollout,
  changesOwnObjects,
  findChangedDescendants,
  listDescendants,
} from "./children.ts";
import {
  findLateFailureOf,
  judgeCommit,
  listFailedCommits,
  listRolloutsOf,
  type StackRollouts,
} from "./commit-blame.ts";

/** Forges cut a description short, and the cause follows the names of the children. */
const NAMES_MAX = 3;

/** The forge keeps the description, so even a new leader can tell such a failure from others. */
const LATE_FAILURE = "failed after its rollout";

/** A commit status for a forge. */
export interface CommitState {
  readonly commit: string;
  readonly state: "pending" | "success" | "failure";
  /** One line. */
  readonly description: string;
  /** The stacks that decide the state of a parent's commit. */
  readonly awaited?: { readonly isOwnChanged: boolean; readonly children: readonly string[] };
}

export type FamilyRollouts = Pick<ChildRollout, "children" | "log" | "records">;

type Verdict = Omit<CommitState, "commit" | "description"> & { readonly text: string };

/**
 * The commit statuses of the active revision and of newer commits that were rejected, rolled back or
 * wait for a window.
 *
 * @param lengthMax The length limit of a description, in UTF-16 units.
 * @param changed The descendants that the active commit changes. By default, all children count.
 * @param rollouts Without any, every stall counts against the active commit.
 */
export function describeCommitStatuses(
  stack: StackStatus,
  lengthMax: number,
  changed?: readonly ChildRollout[],
  rollouts: FamilyRollouts = { children: [], records: [] },
): readonly CommitState[] {
  const { revision, rollback, tip } = stack;
  const verdicts = new Map<string, Verdict>();
  if (revision !== "") verdicts.set(revision, describeCommit(stack, revision, changed, rollouts));
  if (rollback !== undefined) {
    const reason = rollback.reason === "" ? "" : `: ${rollback.reason}`;
    const target = shortCommit(rollback.toChange ?? rollback.to);
    if (tip !== revision) {
      const text = `not applied: the stack is rolled back to ${target}${rollback.awaitedFix ? ` ${explainWait(stack)}` : reason}`;
      verdicts.set(tip, { state: "failure", text });
    }
    if (rollback.from !== revision) {
      verdicts.set(rollback.from, { state: "failure", text: `rolled back to ${target}${reason}` });
    }
  }
  if (stack.window !== undefined && tip !== revision && tip !== rollback?.from) {
    verdicts.set(tip, { state: "pending", text: explainWindow(stack.window, stack) });
  }
  if (isTipRejected(stack)) {
    verdicts.set(tip, { state: "failure", text: problemText(stack.problems) });
  }
  return [...verdicts].map(([commit, verdict]) => toCommitState(commit, verdict, lengthMax));
}

/**
 * The commit status of a commit that is no longer active, but whose changes still are.
 * @param rollouts.children The descendants that it changes.
 */
export function describeEarlierCommit(
  stack: StackStatus,
  lengthMax: number,
  commit: string,
  rollouts: FamilyRollouts,
): CommitState {
  return toCommitState(
    commit,
    describeCommit(stack, commit, rollouts.children, rollouts),
    lengthMax,
  );
}

/**
 * The commit status of a tip that only the children roll out, while their parent is invalid or rolled back.
 * `undefined` if it changes none of them, or one that stays rolled back.
 */
export function describeCommitOfChildren(
  stack: StackStatus,
  lengthMax: number,
  { children, log, records }: FamilyRollouts,
): CommitState | undefined {
  const changed = findChangedDescendants(children, [stack.tip], records);
  if (changed.length === 0 || changed.some(({ status }) => status?.rollback)) return undefined;
  return describeEarlierCommit(stack, lengthMax, stack.tip, { children: changed, log, records });
}

/**
 * The commit status of a commit that has failed after its rollout, or has recovered from that.
 * @param postedDescription What the forge shows for it.
 */
export function describeLateOutcome(
  commit: string,
  postedDescription: string | undefined,
  { records }: Pick<ChildRollout, "records">,
  lengthMax: number,
): CommitState | undefined {
  const failed = findLateFailureOf(commit, records);
  if (failed === undefined) {
    const wasFailed = postedDescription?.startsWith(LATE_FAILURE) === true;
    return wasFailed ? describeRecovery(commit, { records }, lengthMax) : undefined;
  }
  const isRolledBack = records[records.indexOf(failed) - 1]?.trigger === "rollback";
  const text = `${LATE_FAILURE}${isRolledBack ? ", and was rolled back" : ""}: ${failed.cause}`;
  return toCommitState(commit, { state: "failure", text }, lengthMax);
}

/** The commit status of a commit that has failed, if its rollout has succeeded after all. */
export function describeRecovery(
  commit: string,
  { records }: StackRollouts,
  lengthMax: number,
): CommitState | undefined {
  const [{ failsInBoth, outcome, ruledOutBy } = {}] = listRolloutsOf(commit, records);
  if (outcome !== "succeeded" || (failsInBoth ?? ruledOutBy) !== undefined) return undefined;
  const text = `rolled out ${shortCommit(commit)}; recovered from a failure`;
  return toCommitState(commit, { state: "success", text }, lengthMax);
}

/** Judges a commit by the stacks that it changes, of which the parent may be one. */
function describeCommit(
  stack: StackStatus,
  commit: string,
  changed: readonly ChildRollout[] | undefined,
  rollouts: FamilyRollouts,
): Verdict {
  const { children } = stack;
  const { isPruning, ...own } = describeOwnObjects(stack, commit, rollouts);
  if (children === undefined) return own;
  const isOwnChanged = changed === undefined || changesOwnObjects(stack, [commit]);
  const { rejected } = children;
  const judged = changed?.map((each) => judgeChild(commit, each));
  const note = noteFailing(commit, listDescendants(rollouts.children));
  // The files of a child whose declaration is rejected belong to no stack.
  const result =
    rejected.length > 0 && (isOwnChanged || changed.length === 0)
      ? ({ state: "failure", text: problemText(rejected) + noteOf(own) } as const)
      : (describeWaitInChild(commit, changed) ??
        withChildren({ ...own, isPruning }, children, judged, note));
  return { ...result, awaited: { isOwnChanged, children: changed?.map(({ name }) => name) ?? [] } };
}

function describeWaitInChild(
  commit: string,
  changed: readonly ChildRollout[] = [],
): Verdict | undefined {
  const { status } =
    changed.find(({ status: each }) => each?.tip === commit && findWaitingCommit(each)) ?? {};
  return (
    status && {
      state: "failure",
      text: `not applied to ${status.name}: it is rolled back ${explainWait(status)}`,
    }
  );
}

/** For how long a commit waits behind a rollback, and how to go on. */
function explainWait(stack: StackStatus): string {
  return `until Git changes ${nameAwaitedFix(stack, 1)}, or you run lockstep resume ${stack.name}`;
}

function noteOf({ state, text }: Verdict): string {
  return state === "success" ? "" : `; ${text}`;
}

function describeOwnObjects(
  stack: StackStatus,
  commit: string,
  rollouts: StackRollouts,
): Verdict & { readonly isPruning: boolean } {
  const ownStatus = statusOfRevision(stack);
  const judgedStatus = judgeCommit(commit, ownStatus, rollouts);
  const verdict = assess(judgedStatus);
  const { commitStatus: state, hold } = verdict;
  // Despite the stack's own window, rollback or hot-fix, the active commit counts as rolled out.
  const isOnHold = state === "success" && (hold ?? stack.window) !== undefined;
  // Only a late failure replaces a posted success, so it waits for prunes.
  const isPaused = verdict.group === "paused" || verdict.group === "approval";
  const isPruning = state === "pending" && verdict.rollout === "pruning" && !isPaused;
  const rolledOut = `rolled out ${shortCommit(commit)}`;
  const explanation = explainState(ownStatus, isPruning);
  const unblamedNote =
    judgedStatus === ownStatus
      ? ""
      : `${rolledOut}; ${noteFailing(commit, [rollouts]) || "unrelated: "}`;
  const text = isOnHold ? rolledOut : (state === "success" ? unblamedNote : "") + explanation;
  const isUnknown = isPaused || verdict.reasons.includes("Reconciling");
  if (state === "success" || isUnknown || changesOwnObjects(stack, [commit])) {
    return { state, text, isPruning };
  }
  const unchangedText = `${rolledOut}; unchanged ${stack.name}: ${text}`;
  return { state: "success", text: unchangedText, isPruning: false };
}

/** Names the other commits that fail in these stacks, and are not rolled back. */
function noteFailing(commit: string, stacks: readonly StackRollouts[]): string {
  const failed = stacks
    .filter(({ records }) => records[0]?.trigger !== "rollback")
    .flatMap(listFailedCommits);
  const others = [...new Set(failed.map((each) => each.commit))].filter((each) => each !== commit);
  const names = nameCandidates(others.map((each) => ({ commit: each })));
  return names && `${names} still fails: `;
}

/** Leaves out the children, newer commits, and errors of the whole stack, such as outages. */
function statusOfRevision(stack: StackStatus): StackStatus {
  const { notEnforcing: _, window: __, children, rollout, ...rest } = stack;
  return {
    ...rest,
    ...(rollout && children?.pruning === undefined && { rollout }),
    tip: stack.revision,
    problems: isTipRejected(stack) ? [] : stack.problems,
    refusals: stack.refusals.filter(({ id }) => id !== ""),
  };
}

function explainState(status: StackStatus, isPruning: boolean): string {
  const { reasons } = assess(status);
  const { cause, state } = describeStack({ status });
  const parts = [state, ...(reasons[0] === "Stalled" ? [cause] : []), ...describeHeldTiers(status)];
  if (isPruning) {
    const reason = status.orphans.find(({ action }) => action !== "keep")?.reason ?? "";
    parts.unshift(reason === "" ? "waiting to prune" : `waiting to prune: ${reason}`);
  }
  return parts.filter((part) => part !== "").join("; ");
}

/** Adds the children to a commit status. The text counts all of them, but only `changed` decide the state. */
function withChildren(
  { isPruning, ...own }: Verdict & { readonly isPruning: boolean },
  children: NonNullable<StackStatus["children"]>,
  changed: readonly ChildRollout[] | undefined,
  note: string,
): Verdict {
  const { total, inSync, notInSync } = children;
  if (inSync === total) {
    return { ...own, text: `${own.text}; ${inSync} of ${total} children in sync` };
  }
  const names = listText(notInSync.map(nameChild), NAMES_MAX, total - inSync);
  const text = `${total - inSync} of ${total} children not in sync${onHoldCountsSuffix(children)}: ${names}`;
  const outcome = judgeChildren(changed === undefined ? children : summarizeChanged(changed));
  // A child may fail only until its parent's objects exist, such as its namespace.
  if (outcome === "failure" && (own.state === "success" || isPruning)) {
    return { state: "failure", text: text + explainFailedChild(changed ?? []) };
  }
  if (own.state !== "success") return { ...own, text: text + noteOf(own) };
  if (outcome === "success") return { state: "success", text: `rolled out; ${note}${text}` };
  return { state: "pending", text: outcome === "pruning" ? `waiting to prune; ${text}` : text };
}

/**
 * Children succeed once all have rolled out and pruned, and fail once the remaining ones cannot
 * progress. A child that waits for its deployment window, or for a skip to end, has not failed.
 */
function judgeChildren(
  children: NonNullable<StackStatus["children"]>,
): CommitState["state"] | "pruning" {
  const { onHold, progressing, pruning, rolledOut, total } = children;
  if (progressing > 0) return "pending";
  const deferred = (onHold?.window ?? 0) + (onHold?.skip ?? 0);
  if (rolledOut < total) return rolledOut + deferred >= total ? "pending" : "failure";
  return pruning === undefined ? "success" : "pruning";
}

/** The child with its `state` as far as the commit answers for it. */
function judgeChild(commit: string, child: ChildRollout): ChildRollout {
  const state = childStateOf(child.name, child.status && judgeCommit(commit, child.status, child));
  return { ...child, state: { ...state, ...(child.isStopped && { isProgressing: false }) } };
}

function summarizeChanged(changed: readonly ChildRollout[]): ChildrenStatus {
  return summarizeChildren(
    changed.map(({ state }) => state),
    [],
  );
}

function explainFailedChild(changed: readonly ChildRollout[]): string {
  const unfinished = changed.filter(
    (each) => judgeChildren(summarizeChanged([each])) === "failure",
  );
  // A child that is only held may be waiting for one that has failed.
  const failed =
    unfinished.find(({ status }) => status && assess(status).group === "failing") ?? unfinished[0];
  if (failed === undefined) return "";
  const { hasOwnSource, name, status } = failed;
  // The errors of a child from another repository may quote what that repository holds.
  const row = !hasOwnSource && status !== undefined ? describeStack({ status }) : undefined;
  return row === undefined ? "" : `; ${name}: ${row.cause || row.state}`;
}

/** Describes the first held object of each tier. */
function describeHeldTiers(stack: StackStatus): readonly string[] {
  const name = createObjectNamer(stack);
  const held = stack.objects.filter(({ blockers }) => blockers.length > 0);
  return groupByTier(held).flatMap(([, [first, ...more]]) => {
    const blocker = first?.blockers[0];
    if (first === undefined || blocker === undefined) return [];
    const overflowText = more.length === 0 ? "" : ` (and ${more.length} more)`;
    return [`${name(first.id)} ${explainHeld(blocker, name)}${overflowText}`];
  });
}

function problemText(problems: readonly Problem[]): string {
  const [first, ...more] = problems;
  if (first === undefined) return "not applied";
  const overflowText = more.length === 0 ? "" : `, and ${countText(more.length, "more error")}`;
  return `not applied: ${first.where}: ${first.what}${overflowText}`;
}

function toCommitState(
  commit: string,
  { text, ...verdict }: Verdict,
  lengthMax: number,
): CommitState {
  return { commit, ...verdict, description: toDescription(text, lengthMax) };
}

export function toDescription(text: string, lengthMax: number): string {
  // A validation error may quote a manifest.
  return truncate(maskCredentials(text.replaceAll(/\s+/g, " ")), lengthMax);
}
