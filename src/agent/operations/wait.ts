import { AgentError } from "../../core/model/base/errors.ts";
import { rolloutOf } from "../../core/plan/stacks/rollout.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { isStackOff } from "../../core/report/documents/status-predicates.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";
import { readCoveredCommits } from "../state/child-progress.ts";
import { readStoredStatus } from "../state/stored-status.ts";

const POLL_MS = 1_000;

export interface WaitProgress {
  readonly status: StackStatus;
  /**
   * Whether the active revision is the commit or a descendant. `undefined` until the repository has
   * responded.
   */
  readonly hasCommit: boolean | undefined;
  readonly isRolledOut: boolean;
}

interface WaitOptions {
  readonly commit: string;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: WaitProgress) => void;
}

/**
 * Polls a stack's stored status until the commit or a descendant is rolled out. A stall does not
 * end the wait, because it may clear, or a later commit may fix it.
 *
 * @throws {AgentError} that a retry would not fix.
 */
export async function waitForCommit(
  setup: StackSetup,
  { commit, signal, onProgress }: WaitOptions,
): Promise<void> {
  const { clock, log, source } = setup.ports;
  const stack = setup.config.name;
  const hasCommitByRevision = new Map([
    ["", false],
    [commit, true],
  ]);
  async function includesCommit(
    revisions: readonly string[],
    status: StackStatus,
  ): Promise<boolean> {
    for (const revision of revisions.includes(commit) ? [commit] : revisions) {
      if (!hasCommitByRevision.has(revision)) {
        onProgress({ status, hasCommit: undefined, isRolledOut: false });
        await source.findTip();
        hasCommitByRevision.set(revision, (await source.relate(commit, revision)) === "ancestor");
      }
      if (hasCommitByRevision.get(revision) === true) return true;
    }
    return false;
  }
  let lastWarning = "";
  while (!signal.aborted) {
    try {
      const { status } = await readStoredStatus(setup, stack);
      const revisions = await readCoveredCommits(setup, status);
      const hasCommit = await includesCommit(revisions, status);
      const isRolledOut = hasCommit && rolloutOf(status) === "complete" && !isStackOff(status);
      onProgress({ status, hasCommit, isRolledOut });
      if (isRolledOut) return;
    } catch (error) {
      if (!(error instanceof AgentError) || !["unreachable", "throttled"].includes(error.code)) {
        throw error;
      }
      if (error.message !== lastWarning && !signal.aborted) {
        log.warn(error.message, { stack, code: error.code });
      }
      lastWarning = error.message;
    }
    await pause(clock, POLL_MS, signal);
  }
}
