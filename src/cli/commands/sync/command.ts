import {
  confirmPrune,
  confirmReset,
  isTipReviewed,
  releaseUpgradeHold,
  requestSync,
} from "../../../agent/operations/controls.ts";
import {
  identityOfStack,
  requireStackInCluster,
} from "../../../agent/operations/stack-identity.ts";
import {
  acquireLeaseOrWaitForAgent,
  type SyncOptions,
  syncStack,
  withTimeout,
} from "../../../agent/operations/sync.ts";
import type { Reconciler } from "../../../agent/reconcile/reconciler.ts";
import { readOrUnreadable } from "../../../agent/runtime/reads.ts";
import type { Term } from "../../../agent/runtime/term.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { leaseNameOf } from "../../../core/config/lease-name.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { durationText } from "../../../core/model/base/text.ts";
import { warnOfUndoneRollout } from "../../../core/report/messages/rollouts.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { withVerdict } from "../../../core/state/verdict/assessment.ts";
import type { CommandOf } from "../../arguments/command.ts";
import { oneStackRequiredProblem, unreviewedTipProblem } from "../../arguments/problems.ts";
import type { OpenedStack } from "../../context/command-context.ts";
import { type CommandRun, Invocation, type InvocationOf } from "../../invocation/invocation.ts";
import { showDocument } from "../../output/document.ts";
import { chooseExitCode } from "../../output/exit-code.ts";
import { type ProgressDisplay, startProgress } from "../../progress/display.ts";
import { renderStatusOrOverview } from "../../status/overview.ts";
import { renderStatus } from "../../status/report.ts";
import {
  openManagedSync,
  readFinalDescendantStatuses,
  requireNoNewerRevision,
  withoutChildrenStartedByParents,
} from "./children.ts";

export async function syncStacks(selection: InvocationOf<"sync">): Promise<number> {
  const { command, context } = selection;
  const loaded = withoutChildrenStartedByParents(selection);
  const invocation = new Invocation(command, loaded, context);
  const problems = findConfirmProblems(invocation);
  if (problems.length > 0) return invocation.reject(problems);
  const progress = startProgress(context);
  const stacks = await invocation
    .withAllStacks(async (opened) => {
      const setups = opened.map(({ stack }) => stack.setup);
      // `loadAdHocConfig` has already printed the context for a source on the command line.
      if (setups[0] !== undefined && loaded.preview?.adHoc === undefined) {
        await withTimeout(invocation.checkCluster(), command.timeoutMs, setups[0]);
      } else {
        await (await context.inspect(loaded.config)).requireSupportedVersion();
      }
      const isConfirming = (command.confirmedPrune ?? command.confirmedReset) !== undefined;
      if (isConfirming) await requireStackInCluster(setups.map(identityOfStack));
      if (loaded.config.stacks.some(declaresChildren)) {
        return syncWithChildren(opened, invocation, progress);
      }
      return syncEach(opened, invocation, progress);
    })
    .finally(() => progress.end());
  return printSyncResult(stacks, invocation);
}

/** @returns the exit code. */
export function printSyncResult(
  stacks: readonly StackStatus[],
  { command, context }: CommandRun<"sync">,
): number {
  showDocument(command, { stacks }, context, (document, view) => {
    const timeouts = stacks
      .filter(({ timedOut }) => timedOut === true)
      .map(({ name }) => `${name}: timed out after ${durationText(command.timeoutMs)}\n`);
    const render = stacks.some(({ parent }) => parent !== undefined)
      ? renderStatusOrOverview
      : renderStatus;
    return render(document, view) + timeouts.join("");
  });
  return chooseExitCode({ stacks });
}

/** Syncs stacks that have no children. Each is opened again once its Lease is acquired. */
async function syncEach(
  opened: readonly OpenedStack[],
  invocation: InvocationOf<"sync">,
  progress: ProgressDisplay,
): Promise<readonly StackStatus[]> {
  const { command, context, loaded } = invocation;
  const { registry } = await context.openManagerPorts(loaded.config);
  const leading: Reconciler[] = [];
  async function lead(waiting: Reconciler, term: Term): Promise<Reconciler> {
    const { config, stacks } = waiting.setup;
    registry.setInTransition(config.name, true);
    try {
      await waiting.close();
      const place = { stacks, term };
      const { stack } = await context.openStack(loaded.config, config, loaded.preview ?? {}, place);
      leading.push(stack);
      return stack;
    } finally {
      registry.setInTransition(config.name, false);
    }
  }
  async function sync(each: OpenedStack): Promise<StackStatus> {
    const options = {
      ...syncOptionsOf(each, invocation, progress),
      lead: lead.bind(undefined, each.stack),
    };
    return (await recordRequests(each.stack, command)) ?? syncStack(each.stack, options);
  }
  try {
    return await Promise.all(opened.map(sync));
  } finally {
    await Promise.all(leading.map(async (each) => each.close()));
  }
}

/** Runs the stacks as an agent does, because only a running parent starts and removes children. */
async function syncWithChildren(
  opened: readonly OpenedStack[],
  invocation: InvocationOf<"sync">,
  progress: ProgressDisplay,
): Promise<readonly StackStatus[]> {
  const sync = await openManagedSync(invocation, progress);
  /**
   * Starts the stack in this process, unless it cannot be synced or a running agent syncs it.
   * @returns the final statuses in those two cases, and otherwise an empty list.
   */
  async function start(openedStack: OpenedStack): Promise<readonly StackStatus[]> {
    const { stack, lease } = openedStack;
    const failure = await recordRequests(stack, invocation.command);
    if (failure !== undefined) return [failure];
    const options = syncOptionsOf(openedStack, invocation, progress);
    const status = await acquireLeaseOrWaitForAgent(stack, options);
    if (status !== undefined) {
      return [status, ...(await readFinalDescendantStatuses(stack, status, invocation))];
    }
    await requireNoNewerRevision(stack, invocation).catch(async (error: unknown) => {
      await lease.release(leaseNameOf(stack.setup.config), true).catch(tolerate(ClusterError));
      throw error;
    });
    await sync.start(stack);
    return [];
  }
  try {
    const statusesOfStacksNotRunHere = await Promise.all(opened.map(start));
    return [...statusesOfStacksNotRunHere.flat(), ...(await sync.finish())];
  } finally {
    await sync.close();
  }
}

/**
 * Records the user's confirmations, the end of an upgrade's hold, and a sync request if the user named an `apply.manual` stack.
 * @returns a status with the error if the stack must not be synced.
 */
async function recordRequests(
  stack: Reconciler,
  {
    confirmedPrune,
    confirmedReset,
    reviewed,
    prune,
    timeoutMs,
    stack: selectedStack,
  }: CommandOf<"sync">,
): Promise<StackStatus | undefined> {
  const { name } = stack.setup.config;
  if (reviewed !== undefined) {
    await stack.source.fetch();
    if (!(await isTipReviewed(stack, reviewed))) {
      const problems = [unreviewedTipProblem(name, reviewed, stack.source.tip)];
      return withVerdict({ ...stack.status, problems }, false);
    }
  }
  const reviewedTip = reviewed && stack.source.tip;
  if (confirmedPrune !== undefined && !(await confirmPrune(stack, confirmedPrune))) {
    return statusForWrongCommit(stack, confirmedPrune, "--confirm-prune");
  }
  if (confirmedReset !== undefined && !(await confirmReset(stack, confirmedReset))) {
    return statusForWrongCommit(stack, confirmedReset, "--confirm-reset");
  }
  if (await isNewAndUnreachable(stack, timeoutMs)) {
    // `refusals` is the status field for API and Git errors.
    return withVerdict({ ...stack.status, refusals: stack.errors.list() }, false);
  }
  await releaseUpgradeHold(stack);
  const { commit, refusal } =
    selectedStack === name ? await requestSync(stack, reviewedTip, { prune }) : {};
  // The sync that follows shows what keeps the stack from its commit, and sets the exit code.
  const warning = refusal ?? (commit && warnOfUndoneRollout(stack.state.rollouts));
  if (warning) stack.setup.ports.log.warn(warning, { stack: name });
  return undefined;
}

function syncOptionsOf(
  { lease }: OpenedStack,
  { command, context }: InvocationOf<"sync">,
  progress: ProgressDisplay,
): SyncOptions {
  return {
    signal: context.signal,
    schedule: context.schedule,
    lease,
    isOnePass: command.isOnePass,
    timeoutMs: command.timeoutMs,
    hasConfirmedPrune: command.confirmedPrune !== undefined,
    onStatus: (next, outcome) => progress.show(next, outcome?.steps),
  };
}

/**
 * Whether the stack has no state in the cluster and its repository cannot be read. Such a stack is
 * not synced, so that a wrong URL or token leaves no Namespace, Lease or ConfigMap behind.
 */
async function isNewAndUnreachable(
  { setup, source, errors }: Reconciler,
  timeoutMs: number,
): Promise<boolean> {
  const read = readOrUnreadable(setup.ports.agentCluster, { id: setup.stateId, apiVersion: "v1" });
  const state = await withTimeout(read, timeoutMs, setup);
  if (state.kind !== "absent") return false;
  await source.fetch();
  return errors.has("source");
}

/**
 * With several top-level stacks, `--confirm-prune` requires `--stack`. A commit can be the tip of
 * several stacks, but the user has reviewed the deletions of only one.
 */
function findConfirmProblems({ command, loaded }: InvocationOf<"sync">): readonly Problem[] {
  const { confirmedPrune, stack } = command;
  const count = loaded.config.stacks.filter(({ parent }) => parent === undefined).length;
  if (confirmedPrune === undefined || stack !== undefined || count === 1) return [];
  return [oneStackRequiredProblem("--confirm-prune", count, "whose deletions to confirm")];
}

/**
 * The stack's status, with an error that the confirmed commit is not the tip. The branch may have
 * moved since the user reviewed it.
 */
function statusForWrongCommit(
  { status, source: { tip }, setup }: Reconciler,
  commit: string,
  where: string,
): StackStatus {
  const what = `${commit} is not the latest commit of the stack ${setup.config.name}, nothing was confirmed`;
  const expected = tip === "" ? "a reachable repository" : tip;
  return withVerdict({ ...status, problems: [{ where, what, expected }] }, false);
}
