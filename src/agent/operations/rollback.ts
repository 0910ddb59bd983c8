import { AgentError, ClusterError } from "../../core/model/base/errors.ts";
import type { RollbackDocument } from "../../core/report/documents/rollback-document.ts";
import { awaitsResume } from "../../core/report/history/children.ts";
import {
  awaitsOnlyUnchanged,
  listUnreadyIfApplied,
} from "../../core/report/history/rollback-result.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { type StoredRollback } from "../../core/state/holds/stored-rollback.ts";
import { readStoredState, stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import {
  chooseRollback,
  type RollbackRequest,
  storeRollback,
} from "../../core/state/rollback/rollback-target.ts";
import { readTreeHistory } from "../../core/state/rollback/tree-history.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { reasonOfError } from "../../core/state/verdict/reasons.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { pause } from "../runtime/timers.ts";
import { readIsAgentExpected, readStatusWithLiveness } from "./status.ts";

const POLL_MS = 500;
/** The maximum number of descendant statuses that are returned after a failure. */
const DESCENDANTS_MAX = 5;

/**
 * Stores a rollback for the leader.
 * @throws {ClusterError} `conflict` if a rollout or another rollback has begun in the meantime.
 */
export async function requestRollback(
  { state }: Reconciler,
  request: RollbackRequest,
  rollback: StoredRollback,
): Promise<void> {
  const text = JSON.stringify(rollback);
  state.invalidate();
  await state.request((newest) => {
    const records = readTreeHistory(newest);
    const choice = chooseRollback({ ...request, records, current: newest.rollback });
    if (choice.kind !== "chosen" || JSON.stringify(choice.rollback) !== text) {
      const message = `stack ${request.stack}: nothing was changed, because another rollout has just begun; run the command again`;
      throw new ClusterError("conflict", message);
    }
    return storeRollback(rollback, records, newest);
  });
}

/** @throws {ClusterError} */
export async function endRollback({ state }: Reconciler): Promise<void> {
  await state.request(() => ({ rollback: undefined }));
}

/** Ends the rollbacks that children have kept since Git ended their parent's. @throws {ClusterError} */
export async function endKeptRollbacks({ state }: Reconciler): Promise<void> {
  await state.request(() => ({ keptRollbacks: undefined }));
}

type RollbackOutcome = Exclude<RollbackDocument["outcome"], "planned">;

export interface RollbackProgress {
  readonly outcome: RollbackOutcome;
  readonly status: StackStatus;
  /** Once nothing makes progress, the statuses of the first descendants that have not finished. */
  readonly descendantStatuses: readonly StackStatus[];
}

export interface FollowOptions {
  readonly signal: AbortSignal;
  readonly onStatus: (status: StackStatus) => void;
}

/**
 * Polls the stored status until the rollback has an outcome, or the signal aborts.
 * @throws {AgentError} that a retry would not fix.
 */
export async function followRollback(
  stack: Reconciler,
  rollback: StoredRollback,
  { signal, onStatus }: FollowOptions,
): Promise<RollbackProgress> {
  const { config, ports } = stack.setup;
  let status = emptyStatus(config.name);
  let hasSeenAgent = false;
  while (!signal.aborted) {
    try {
      const { isAcknowledged, ...progress } = await checkRollback(stack, rollback, status);
      ({ status } = progress);
      if (signal.aborted) break;
      if (isAcknowledged) onStatus(status);
      if (progress.outcome !== "in-progress") return progress;
      // Keep waiting if an agent was running earlier, because it may only be restarting.
      hasSeenAgent ||= mayBeWatched(status);
      if (!hasSeenAgent && !(await readIsAgentExpected(stack.setup))) {
        return { outcome: "no-agent", status, descendantStatuses: [] };
      }
    } catch (error) {
      if (!(error instanceof AgentError) || error.retry !== "after-wait") throw error;
    }
    await pause(ports.clock, POLL_MS, signal);
  }
  return { outcome: "in-progress", status, descendantStatuses: [] };
}

/**
 * Reads once how far a rollback has come. `isAcknowledged` says whether the status is about it.
 * @throws {AgentError}
 */
export async function checkRollback(
  stack: Reconciler,
  rollback: RollbackIdentity,
  lastStatus = emptyStatus(stack.setup.config.name),
): Promise<RollbackProgress & { readonly isAcknowledged: boolean }> {
  stack.state.invalidate();
  const status = (await readStatusWithLiveness(stack)) ?? lastStatus;
  const stored = stack.state.current?.content.rollback;
  const isAcknowledged =
    isSameRequest(status.rollback, rollback) &&
    status.rollback?.allowsDowngrade === stored?.allowsDowngrade;
  const outcome = isSameRequest(stored, rollback)
    ? assessRollback(status, isAcknowledged, stack.state.rollouts[0])
    : "ended";
  const progress = await withUnfinishedDescendants(stack, { outcome, status });
  return { ...progress, isAcknowledged };
}

function mayBeWatched({ watch }: StackStatus): boolean {
  return watch !== undefined && watch.state !== "unwatched";
}

async function withUnfinishedDescendants(
  stack: Reconciler,
  { outcome, status }: Omit<RollbackProgress, "descendantStatuses">,
): Promise<RollbackProgress> {
  if (outcome !== "failed") return { outcome, status, descendantStatuses: [] };
  const unfinished = await readUnfinished(stack, status.children?.notInSync ?? []);
  const suspended = unfinished.map(({ child }) => child).filter(awaitsResume);
  if (suspended.length === 0) return assessStandstill(stack, status, unfinished);
  return { outcome: "suspended", status, descendantStatuses: suspended.slice(0, DESCENDANTS_MAX) };
}

interface Unfinished {
  readonly child: StackStatus;
  readonly isBack: boolean;
}

/** A stack that makes no more progress may be done, or may only show a child's outdated state. */
function assessStandstill(
  stack: Reconciler,
  status: StackStatus,
  unfinished: readonly Unfinished[],
): RollbackProgress {
  const { notInSync, inSync, total } = status.children ?? { notInSync: [], inSync: 0, total: 0 };
  const descendantStatuses = unfinished.slice(0, DESCENDANTS_MAX).map(({ child }) => child);
  const [newest] = stack.state.rollouts;
  const areChildrenBack =
    newest?.outcome === "succeeded" ||
    (notInSync.length === total - inSync && unfinished.every(({ isBack }) => isBack));
  const isAllBack =
    areChildrenBack &&
    awaitsOnlyUnchanged(status, newest) &&
    [status, ...descendantStatuses].some((each) => listUnreadyIfApplied(each)?.length);
  if (isAllBack) return { outcome: "rolled-back", status, descendantStatuses };
  // A parent counts a child with an error as failing, although a stored revision may be rolling out there.
  const isAdvancing = unfinished.some(
    ({ child }) => child.notEnforcing === undefined && !assess(child).isQuiescent,
  );
  // A child may store its status later than its parent does.
  const isStale = notInSync.length > 0 && unfinished.length === 0 && !newest?.end;
  return { outcome: isAdvancing || isStale ? "in-progress" : "failed", status, descendantStatuses };
}

async function readUnfinished(
  { setup }: Reconciler,
  notInSync: NonNullable<StackStatus["children"]>["notInSync"],
): Promise<readonly Unfinished[]> {
  // `below` names a child's descendants that are not in sync.
  const refs = notInSync
    .flatMap(({ name, below = [] }) => [name, ...below])
    .map((name) => ({ id: stateConfigMapId(name, setup.agentNamespace), apiVersion: "v1" }));
  const stateConfigMaps =
    refs.length === 0 ? [] : (await setup.ports.agentCluster.readMany(refs)).values();
  return [...stateConfigMaps].flatMap((each) => {
    const stored = readStoredState(each.kind === "present" ? each.object : {});
    const child = readStatus(stored.status);
    if (child === undefined || child.rollout === "complete") return [];
    return { child, isBack: awaitsOnlyUnchanged(child, parseRollouts(stored.rollouts)[0]) };
  });
}

type RollbackIdentity = Pick<StoredRollback, "to" | "since">;

function isSameRequest(a: RollbackIdentity | undefined, b: RollbackIdentity): boolean {
  return a?.since === b.since && a.to === b.to;
}

function assessRollback(
  status: StackStatus,
  isAcknowledged: boolean,
  newest: RolloutRecord | undefined,
): RollbackOutcome {
  const hasBegun = isAcknowledged && status.revision === status.rollback?.to;
  if (hasBegun && isComplete(status, newest)) return "rolled-back";
  // `manual` means that the stack only waits for `lockstep sync`.
  if (status.suspended !== undefined && status.suspended.manual !== true) return "suspended";
  if (isAcknowledged && !hasBegun) return cannotBegin(status) ? "failed" : "in-progress";
  return hasBegun && status.rollout !== undefined && assess(status).isQuiescent
    ? "failed"
    : "in-progress";
}

/** A child that the rollback leaves as it is may keep its parent's status incomplete. */
function isComplete(status: StackStatus, newest: RolloutRecord | undefined): boolean {
  const { commit, partial, trigger } = newest ?? {};
  const isBack = trigger === "rollback" && commit === status.revision && partial === true;
  return isBack || status.rollout === "complete";
}

/**
 * Whether the agent cannot read or render the commit. While it is still planning, an error may be about
 * something that a stored revision does not need, such as Git.
 */
function cannotBegin({ reconciling, refusals }: StackStatus): boolean {
  return (
    reconciling !== true &&
    refusals.some(
      (each) =>
        each.code !== "conflict" && ["RequestFailed", "HeldByParent"].includes(reasonOfError(each)),
    )
  );
}
