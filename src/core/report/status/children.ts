import type { Warning } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import {
  type ChildrenStatus,
  type Hold,
  LISTED_CHILDREN_MAX,
} from "../../state/status/children-status.ts";
import { isPinned } from "../../state/status/holds.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { assess, withVerdict } from "../../state/verdict/assessment.ts";
import { explainUnreadTip } from "../messages/errors.ts";

/** The part of a child's status that its parent's status depends on. */
export interface ChildState {
  readonly name: string;
  readonly isInSync: boolean;
  readonly isRolledOut: boolean;
  readonly isPruning: boolean;
  readonly isProgressing: boolean;
  /** Set if it follows an ancestor's rollback, and is not back yet. */
  readonly isRollingBack?: true;
  /** Set if only a rollback, a deployment window or a hot-fix keeps it from being in sync. */
  readonly hold?: Hold | undefined;
  /** The names of its first few descendants that are not in sync. */
  readonly unsyncedDescendants: readonly string[];
}

const DESCENDANT_NAMES_MAX = 3;

/** @param status `undefined` while the child is starting, or has not assessed its commit. */
export function childStateOf(name: string, status: StackStatus | undefined): ChildState {
  if (status === undefined) {
    return {
      name,
      isInSync: false,
      isRolledOut: false,
      isPruning: false,
      isProgressing: true,
      unsyncedDescendants: [],
    };
  }
  const { rollout } = status;
  const { hold, isQuiescent, progress, reasons } = assess(status);
  const isStopped = progress === "stops" && !reasons.includes("Reconciling");
  const isInSync = reasons.length === 0;
  const isAssessed = isAtTarget(status) && rollout !== undefined;
  return {
    name,
    ...describeHold(hold, status),
    isInSync,
    isRolledOut: isAssessed && hasRolledOutTip(status),
    // A removed child counts as pruning, except in a rollback, which keeps children with data.
    isPruning: rollout === "pruning" || (status.removed === true && status.rollback === undefined),
    isProgressing: !isInSync && !isStopped && hold === undefined && !(isAssessed && isQuiescent),
    // The deepest come first, because they are why the stacks above them are not in sync.
    unsyncedDescendants: (status.children?.notInSync ?? [])
      .flatMap((each) => [...(each.below ?? []), each.name])
      .slice(0, DESCENDANT_NAMES_MAX),
  };
}

function describeHold(
  hold: Hold | undefined,
  { rollback }: StackStatus,
): Pick<ChildState, "hold" | "isRollingBack"> {
  if (hold !== undefined) return { hold };
  return rollback?.inheritedFrom === undefined ? {} : { isRollingBack: true };
}

/** A rollback or a deployment window pins a stack to a revision before its newest commit (`tip`). */
function isAtTarget(status: StackStatus): boolean {
  return [status.tip, status.rollback?.to].includes(status.revision) || isPinned(status);
}

export function summarizeChildren(
  states: readonly ChildState[],
  rejected: readonly Problem[],
  warnings: readonly Warning[] = [],
): ChildrenStatus {
  const notInSync = states.filter(({ isInSync }) => !isInSync);
  const pruningCount = states.filter(({ isPruning }) => isPruning).length;
  const rollingBack = notInSync.filter(({ isRollingBack }) => isRollingBack).length;
  const onHold: Partial<Record<Hold, number>> = {};
  for (const { hold } of notInSync) if (hold !== undefined) onHold[hold] = (onHold[hold] ?? 0) + 1;
  return {
    total: states.length,
    inSync: states.length - notInSync.length,
    rolledOut: states.filter(({ isRolledOut }) => isRolledOut).length,
    ...(pruningCount > 0 && { pruning: pruningCount }),
    ...(rollingBack > 0 && { rollingBack }),
    progressing: notInSync.filter(({ isProgressing }) => isProgressing).length,
    ...(Object.keys(onHold).length > 0 && { onHold }),
    notInSync: notInSync
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .slice(0, LISTED_CHILDREN_MAX)
      .map(({ name, isProgressing, unsyncedDescendants }) => ({
        name,
        isProgressing,
        ...(unsyncedDescendants.length > 0 && { below: [...unsyncedDescendants] }),
      })),
    rejected: rejected
      .slice(0, LISTED_CHILDREN_MAX)
      .map(({ where, what, expected, needsConfiguration }) => ({
        where,
        what,
        expected,
        ...(needsConfiguration && { needsConfiguration }),
      })),
    ...(warnings.length > 0 && { warnings: warnings.slice(0, LISTED_CHILDREN_MAX) }),
  };
}

/** Failed or stuck children come first, then those on hold, then those in progress. */
function rankOf({ hold, isProgressing }: ChildState): number {
  return isProgressing ? 2 : Number(hold !== undefined);
}

/** A parent is in sync, or rolled out, only if its own objects and all its children are. */
export function withChildren(ownStatus: StackStatus, children: ChildrenStatus): StackStatus {
  const isRolledOut = children.rejected.length === 0 && children.rolledOut === children.total;
  const status: StackStatus = {
    ...ownStatus,
    children,
    ...(ownStatus.rollout === "complete" &&
      children.pruning !== undefined && { rollout: "pruning" }),
    ...(ownStatus.rollout !== undefined && !isRolledOut && { rollout: "incomplete" }),
  };
  return withVerdict(status, ownStatus.inSync);
}

/**
 * Corrects a child's stored status by its parent's. The child does not rewrite its status when the parent loses
 * Git, and cannot if the agent was unable to start it.
 */
export function withParentStatus(
  stored: StackStatus,
  parent: StackStatus,
  sharesCommit: boolean,
): StackStatus {
  const status = withAncestorHolder(stored, parent);
  const { refusals, watch } = status;
  if (!hasNoCommit(parent)) return status;
  // A set's total leaves out its environments.
  const isUncounted = parent.children?.total === 0 && status.environment === undefined;
  const isStopped = watch?.state === "unwatched" || isUncounted;
  if (!isStopped && !sharesCommit) return status;
  const isParentHeld = parent.refusals.some(({ code }) => code === "held-by-parent");
  const message = `its parent, stack ${parent.name}, ${explainUnreadTip(isParentHeld)}`;
  const error = { id: "", code: "held-by-parent", message, service: "repository" } as const;
  const held = {
    ...(isStopped && { notEnforcing: { lastSeenAt: watch?.asOf ?? "" } }),
    ...status,
    refusals: refusals.some(({ code }) => code === error.code) ? refusals : [error, ...refusals],
  };
  return withVerdict(held, false);
}

function withAncestorHolder(status: StackStatus, parent: StackStatus): StackStatus {
  const { watch } = status;
  const ancestorHolder = parent.watch?.holder || parent.watch?.ancestorHolder;
  return watch?.state === "unwatched" && ancestorHolder
    ? { ...status, watch: { ...watch, ancestorHolder } }
    : status;
}

/** Whether a stack's fetch has failed, or its first one hangs. */
function hasNoCommit({ notEnforcing, problems, refusals }: StackStatus): boolean {
  const isFetching = notEnforcing !== undefined && refusals.length + problems.length === 0;
  return isFetching || refusals.some(({ service }) => service === "repository");
}

/**
 * A child may store its status a moment after its parent has counted it as in sync, or `withParentStatus` may have
 * corrected it. Such a parent is
 * summarized again, so that the stored statuses do not contradict each other.
 * @param statuses Ordered so that each child comes after its parent.
 */
export function withLaggingChildren(statuses: readonly StackStatus[]): readonly StackStatus[] {
  const byName = new Map(statuses.map((each) => [each.name, each]));
  const byParent = Map.groupBy(statuses, ({ parent }) => parent);
  for (const parent of statuses.filter((each) => each.inSync || hasNoCommit(each)).toReversed()) {
    const children = (byParent.get(parent.name) ?? []).filter(
      ({ environment }) => environment === parent.environment,
    );
    const states = children.map(({ name }) => childStateOf(name, byName.get(name)));
    if (states.every(({ isInSync }) => isInSync)) continue;
    const { rejected = [], warnings } = parent.children ?? {};
    byName.set(parent.name, withChildren(parent, summarizeChildren(states, rejected, warnings)));
  }
  return [...byName.values()];
}

/**
 * Marks the status of a child that is no longer declared. It is not in sync for as long as it
 * exists.
 * @param where The file that declared it.
 * @param holdReason Why its removal is held.
 */
export function withRemoval(
  ownStatus: StackStatus,
  where: string,
  holdReason: string | undefined,
): StackStatus {
  const state =
    ownStatus.rollback === undefined
      ? "the stack is no longer declared, and is being removed"
      : "the stack is newer than the rollback's commit, and is removed unless it holds data";
  const what = holdReason === undefined ? state : `${state}: ${holdReason}`;
  const status: StackStatus = {
    ...ownStatus,
    removed: true,
    lints: [{ where, what }, ...ownStatus.lints],
    ...(ownStatus.inSync && holdReason === undefined && { reconciling: true }),
  };
  return withVerdict(status, ownStatus.inSync);
}

function hasRolledOutTip(status: StackStatus): boolean {
  return !isPinned(status) && status.rollout !== "incomplete" && status.problems.length === 0;
}
