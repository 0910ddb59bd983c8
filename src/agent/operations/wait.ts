import { AgentError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { isPinned } from "../../core/state/status/holds.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { isStackOff, isTipRejected } from "../../core/state/status/status-predicates.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackPorts, StackSetup } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";
import { isStatusOfTip, readCoveredCommits } from "../state/child-progress.ts";
import { readStoredStatus } from "../state/stored-status.ts";

const POLL_MS = 1_000;

export interface WaitProgress {
  readonly status: StackStatus;
  /**
   * Whether the status covers the commit or a descendant of it. `undefined` while the repository is
   * being queried.
   */
  readonly hasCommit: boolean | undefined;
  readonly isRolledOut: boolean;
  /** Whether a rollback or window keeps the commit from rolling out in time. It ends the wait. */
  readonly isHeld?: boolean;
  /** Whether the commit is not active because it, or the descendant at the tip, is invalid. */
  readonly isRejected?: boolean;
}

export interface WaitOptions {
  /** It may be abbreviated. */
  readonly commit: string;
  readonly timeoutMs?: number;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: WaitProgress) => Promise<void>;
}

/**
 * Polls a stack's stored status until the commit or a descendant is rolled out, or a rollback or
 * window prevents that. A stall does not end the wait: it may clear, or a later commit may fix it.
 *
 * @throws {AgentError} if a retry would not fix the error.
 */
export async function waitForCommit(setup: StackSetup, options: WaitOptions): Promise<void> {
  const { commit, timeoutMs = Infinity, onProgress } = options;
  const { clock, log, source } = setup.ports;
  const ancestries = new Map<string, boolean>();
  async function isAncestor(revision: string, status: StackStatus): Promise<boolean> {
    if (!ancestries.has(revision)) {
      await onProgress({ status, hasCommit: undefined, isRolledOut: false });
      await source.findTip();
      ancestries.set(revision, await isInHistory(source, commit, revision));
    }
    return ancestries.get(revision) === true;
  }
  const question = { commit, deadlineMs: clock.now() + timeoutMs, isAncestor };
  const poller = { clock, log, stack: setup.config.name };
  await pollCommit(poller, options, async () => checkCommit(setup, question));
}

/**
 * Whether a commit is an ancestor of a revision. A Git server cannot look up an abbreviated id, so
 * that is searched for among the revision's nearest ancestors.
 * @throws {SourceError}
 */
export async function isInHistory(
  source: SourcePort,
  commit: string,
  revision: string,
): Promise<boolean> {
  if (commit.length === 40) return (await source.relate(commit, revision)) === "ancestor";
  const history = await source.readHistory?.(revision).catch(tolerate(SourceError, "lost-commit"));
  return history?.commits.some(({ id }) => id.startsWith(commit)) === true;
}

/** Repeats `check` until it ends the wait. @throws {AgentError} if a retry would not fix the error. */
export async function pollCommit(
  { clock, log, stack }: Pick<StackPorts, "clock" | "log"> & { readonly stack: string },
  { signal, onProgress }: WaitOptions,
  check: () => Promise<WaitProgress>,
): Promise<void> {
  let lastWarning = "";
  while (!signal.aborted) {
    try {
      const progress = await check();
      await onProgress(progress);
      if (progress.isRolledOut || progress.isHeld === true) return;
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof AgentError) || !["unreachable", "throttled"].includes(error.code)) {
        throw error;
      }
      if (error.message !== lastWarning) log.warn(error.message, { stack, code: error.code });
      lastWarning = error.message;
    }
    await pause(clock, POLL_MS, signal);
  }
}

interface CommitQuestion {
  readonly commit: string;
  readonly deadlineMs: number;
  /** Asks Git whether the commit is an ancestor of another revision. */
  readonly isAncestor: (revision: string, status: StackStatus) => Promise<boolean>;
}

/** Reads once how far a stack has come with a commit. @throws {AgentError} */
export async function checkCommit(
  setup: StackSetup,
  { commit, deadlineMs, isAncestor }: CommitQuestion,
): Promise<WaitProgress> {
  const { status } = await readStoredStatus(setup, setup.config.name);
  async function includesCommit(revisions: readonly string[]): Promise<boolean> {
    if (revisions.some((each) => each.startsWith(commit))) return true;
    for (const revision of revisions) {
      if (revision !== "" && (await isAncestor(revision, status))) return true;
    }
    return false;
  }
  // A child stays at the last commit that changed it, so ancestor stacks' revisions count too.
  const hasCommit = await includesCommit(await readCoveredCommits(setup, status));
  const isCommitActive = hasCommit && !hasUnappliedInputs(status);
  const isChecked = status.unobserved !== true && !isStackOff(status);
  const isRolledOut = isCommitActive && isChecked && status.rollout === "complete";
  const isHeld =
    !isCommitActive && (await includesCommit(await readHeldCommits(setup, status, deadlineMs)));
  const isRejected = !hasCommit && isTipRejected(status) && (await includesCommit([status.tip]));
  return {
    status,
    hasCommit,
    isRolledOut,
    ...(isHeld && { isHeld }),
    ...(isRejected && { isRejected }),
  };
}

/**
 * Whether a rollback or window holds back only the inputs (such as variables or a chart version).
 * The tip is then the active commit, but the inputs that it declares are not applied.
 */
function hasUnappliedInputs(status: StackStatus): boolean {
  return isPinned(status) && status.revision === status.tip;
}

/**
 * The commits that will not roll out in time: one that was rolled back, and the tip if it waits for a
 * window that opens after the deadline.
 */
async function readHeldCommits(
  setup: StackSetup,
  status: StackStatus,
  deadlineMs: number,
): Promise<readonly string[]> {
  const { rollback, window } = status;
  const opensInTime = window === undefined || Date.parse(window.opensAt) <= deadlineMs;
  const rolledBack = rollback === undefined ? [] : [rollback.from];
  if (opensInTime) return rolledBack;
  const { inheritedFrom } = window;
  if (inheritedFrom === undefined) return [...rolledBack, status.tip];
  // A child's tip is the commit at which its ancestor is held. The ancestor's tip may release the child.
  const { status: holder } = await readStoredStatus(setup, inheritedFrom);
  const isFinal = await isStatusOfTip(setup, status, holder.tip);
  return [...rolledBack, isFinal ? holder.tip : status.tip];
}
