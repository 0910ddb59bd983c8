import { once } from "node:events";
import {
  type WaitOptions,
  type WaitProgress,
  waitForCommit,
} from "../../../agent/operations/wait.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { followSameRef } from "../../../core/config/stack-set.ts";
import { AgentError } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { countText, durationText, shortCommit } from "../../../core/model/base/text.ts";
import { explainFailedRequests } from "../../../core/report/messages/errors.ts";
import { approveCommand, explainApproval } from "../../../core/report/messages/incidents.ts";
import { DETAILED_STACKS_MAX } from "../../../core/report/messages/overview.ts";
import { describeState, explainNotEnforcing } from "../../../core/report/messages/stack-state.ts";
import { emptyStatus } from "../../../core/report/status/empty-status.ts";
import { nameCandidates } from "../../../core/state/status/named-commit.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { isStackOff } from "../../../core/state/status/status-predicates.ts";
import { assess } from "../../../core/state/verdict/assessment.ts";
import { triage } from "../../../core/state/verdict/triage.ts";
import {
  explainCheck,
  findFailedCheck,
  findHoldingCheck,
} from "../../../core/state/wording/checks.ts";
import { createObjectNamer } from "../../../core/state/wording/objects.ts";
import type { CommandRun, InvocationOf } from "../../invocation/invocation.ts";
import { showDocument } from "../../output/document.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { renderStatus, statusAgeText } from "../../status/report.ts";
import { type Line, paintLines } from "../../terminal/line.ts";
import { readDescendantStatuses } from "../sync/children.ts";
import { RolloutWatcher } from "./watcher.ts";

/** The extra time allowed, after `--timeout` has expired, for reading the statuses of child stacks. */
const CHILDREN_READ_MS = 5_000;

/** Reads the progress of stacks, from the cluster or from an agent's page. */
interface CommitFollower {
  /** Waiting for the topmost selected stacks is enough, because a parent is rolled out only when its children are. */
  readonly names: readonly string[];
  /** Selects again, once those are rolled out. The commit may add stacks below a parent that is not selected. */
  readonly reselect?: (signal: AbortSignal) => Promise<readonly string[]>;
  readonly deadlineMs: number;
  follow(name: string, options: WaitOptions): Promise<void>;
  readDescendants(name: string): Promise<readonly StackStatus[]>;
}

export async function waitForStacks(invocation: InvocationOf<"wait">): Promise<number> {
  const { command, context, topmost } = invocation;
  const problems = findRefProblems(topmost.loaded.stacks);
  if (problems.length > 0) return invocation.reject(problems);
  const deadlineMs = context.now() + command.timeoutMs;
  return topmost.withAllStacks(async (opened) => {
    const setups = new Map(opened.map(({ stack: { setup } }) => [setup.config.name, setup]));
    return followCommit(invocation, {
      names: [...setups.keys()],
      deadlineMs,
      async follow(name, options) {
        const setup = setups.get(name);
        if (setup !== undefined) await waitForCommit(setup, options);
      },
      async readDescendants(name) {
        const setup = setups.get(name);
        return setup === undefined ? [] : readDescendantStatuses(setup.config, topmost);
      },
    });
  });
}

/** One commit cannot be awaited in several repositories. */
export function findRefProblems(stacks: readonly StackConfig[]): readonly Problem[] {
  const [first] = stacks;
  const other = first && stacks.find((each) => !followSameRef(first, each));
  if (first === undefined || other === undefined) return [];
  const what = `the stacks ${first.name} and ${other.name} follow different repositories or refs`;
  return [{ where: "--commit", what, expected: "--stack <name> to select the stack to wait for" }];
}

/** Waits, and prints the result. @returns the exit code. @throws {AgentError} */
export async function followCommit(
  { command, context }: CommandRun<"wait">,
  follower: CommitFollower,
): Promise<number> {
  const { commit } = command;
  const abortController = new AbortController();
  const remainingMs = Math.max(0, follower.deadlineMs - context.now());
  const timer = setTimeout(() => abortController.abort(), remainingMs);
  const signal = AbortSignal.any([context.signal, abortController.signal]);
  let failedStack: string | undefined;
  function onFailure(name: string): void {
    if (command.failsFast !== true || signal.aborted) return;
    failedStack = name;
    abortController.abort();
  }
  const results = await followAll({ command, context }, follower, { signal, onFailure }).finally(
    () => {
      clearTimeout(timer);
      abortController.abort();
    },
  );
  // Unless the command was interrupted or failed fast, an unfinished stack without `isHeld` has timed out.
  const isUninterrupted = !context.signal.aborted;
  const hasTimedOut = isUninterrupted && failedStack === undefined;
  const unfinishedStacks = results
    .filter(({ isRolledOut }) => !isRolledOut)
    .map(({ status }) => status);
  const children = isUninterrupted ? await readUnfinishedChildren(unfinishedStacks, follower) : [];
  // `isHeld`: the wait ended early, because a rollback or a window keeps the commit from rolling out.
  const stacks = [
    ...results.map(({ status, isRolledOut, isHeld }) =>
      hasTimedOut && !isRolledOut && !isHeld ? { ...status, timedOut: true } : status,
    ),
    ...children,
  ];
  const timeoutSuffix = hasTimedOut ? `; timed out after ${durationText(command.timeoutMs)}` : "";
  showDocument(command, { stacks }, context, (_, view) => {
    // `watch` (whether an agent holds the Lease) is set once the stack's status has been read.
    const stacksWithStatus = unfinishedStacks.filter(({ watch }) => watch !== undefined);
    const shown = [...stacksWithStatus, ...children.slice(0, DETAILED_STACKS_MAX)];
    const lines = results.map(({ status, hasCommit, isRolledOut, isHeld }): Line => {
      const result = isRolledOut
        ? describeSuccess(status, view.nowMs)
        : describeFailure(status, hasCommit, failedStack) + (isHeld ? "" : timeoutSuffix);
      return [`${status.name}: ${shortCommit(commit)} ${result}`];
    });
    return renderStatus({ stacks: shown }, view) + paintLines(lines, view.palette);
  });
  return unfinishedStacks.length === 0 ? EXIT_CODES.success : EXIT_CODES.notInSync;
}

async function followAll(
  run: CommandRun<"wait">,
  follower: CommitFollower,
  {
    signal,
    onFailure,
  }: { readonly signal: AbortSignal; readonly onFailure: (stack: string) => void },
): Promise<readonly WaitProgress[]> {
  const { commit, timeoutMs } = run.command;
  const aborted = once(signal, "abort");
  const results = new Map<string, WaitProgress>();
  async function follow(name: string): Promise<void> {
    results.set(name, { status: emptyStatus(name), hasCommit: false, isRolledOut: false });
    const watcher = new RolloutWatcher(run, async (parent) =>
      readUnfinishedChildren([parent], follower),
    );
    async function onProgress(progress: WaitProgress): Promise<void> {
      if (signal.aborted) return;
      results.set(name, progress);
      const failedStack = await watcher.observe(progress);
      if (failedStack !== undefined) onFailure(failedStack);
    }
    // Race against the abort signal, so that a request that hangs cannot outlast the timeout. Each
    // stack gets its own signal, so that listeners do not pile up on one.
    await Promise.race([
      follower.follow(name, { commit, timeoutMs, signal: AbortSignal.any([signal]), onProgress }),
      aborted,
    ]);
  }
  let { names } = follower;
  while (names.length > 0) {
    await Promise.all(names.map(follow));
    if ([...results.values()].some(({ isRolledOut }) => !isRolledOut)) break;
    names = ((await follower.reselect?.(signal)) ?? []).filter((name) => !results.has(name));
  }
  return [...results.values()];
}

/**
 * The descendants of `parents` that are not in sync, failing ones first. Empty if they cannot be read
 * in time.
 */
async function readUnfinishedChildren(
  parents: readonly StackStatus[],
  follower: CommitFollower,
): Promise<readonly StackStatus[]> {
  const reads = parents
    .filter(({ children }) => children?.notInSync.length)
    .map(async ({ name }) => follower.readDescendants(name));
  const timeout = once(AbortSignal.timeout(CHILDREN_READ_MS), "abort").then(() => []);
  const statuses =
    (await Promise.race([Promise.all(reads), timeout]).catch((error: unknown) => {
      if (!(error instanceof AgentError)) throw error;
    })) ?? [];
  return triage(statuses.flat().map((status) => ({ status })))
    .map(({ stack }) => stack.status)
    .filter(({ inSync }) => !inSync);
}

function describeSuccess(status: StackStatus, nowMs: number): string {
  const offCount = status.objects.filter(({ mode }) => mode === "off").length;
  const offSuffix =
    offCount === 0 ? "" : `, except for ${countText(offCount, "object")} in mode off`;
  const revision = shortCommit(status.revision);
  return `is rolled out (active commit ${revision})${offSuffix}${statusAgeText(status, nowMs)}`;
}

/** @param hasCommit Whether the stack has reached the commit; `undefined` if Git did not answer. */
function describeFailure(
  status: StackStatus,
  hasCommit: boolean | undefined,
  failedStack: string | undefined,
): string {
  const unknownPrefix = "is not known to be rolled out";
  if (failedStack !== undefined && failedStack !== status.name) {
    return `${unknownPrefix}: stopped waiting, because it failed in ${failedStack}`;
  }
  if (status.watch === undefined) return `${unknownPrefix}: the cluster did not respond`;
  if (status.refusals.some(({ code }) => code === "state-refused")) {
    return `${unknownPrefix}: ${explainFailedRequests(status.refusals)}`;
  }
  if (status.notEnforcing !== undefined) {
    return `${unknownPrefix}: ${explainNotEnforcing(status.notEnforcing)}`;
  }
  if (isStackOff(status)) return "is not rolled out: the stack's mode is off";
  if (status.unobserved === true) return `${unknownPrefix}: no running agent has checked it`;
  if (hasCommit === undefined) return `${unknownPrefix}: the repository did not respond`;
  const { approval, problems } = status;
  // Neither an approval nor more time would help.
  if (problems.length > 0 && (!hasCommit || status.suspended?.manual === true)) {
    return "is not rolled out: the newest commit is invalid for this stack";
  }
  return approval
    ? `${explainApproval(approval)}; run: ${approveCommand(status)}`
    : describeHold(status, hasCommit, failedStack !== undefined);
}

function describeHold(status: StackStatus, hasCommit: boolean, hasFailed: boolean): string {
  if (status.suspended?.manual === true) return `is not rolled out: ${status.suspended.reason}`;
  if (status.suspended !== undefined) return "is not rolled out: the stack is suspended";
  if ((status.rollback ?? status.window ?? assess(status).hold) !== undefined) {
    return `is not rolled out: ${describeState(status).text}`;
  }
  if (hasCommit) return describeUnfinished(status, hasFailed);
  return status.revision === ""
    ? "is not rolled out: the stack has no active commit"
    : `is not rolled out: it was not found in the history of the active commit ${shortCommit(status.revision)}`;
}

function describeUnfinished(status: StackStatus, hasFailed: boolean): string {
  const check = findFailedCheck(status) ?? findHoldingCheck(status);
  if (check !== undefined) {
    return `is not rolled out: the metric check ${explainCheck(check, createObjectNamer(status))}`;
  }
  const text = hasFailed ? "failed to roll out" : "did not finish rolling out in time";
  return status.suspects ? `${text}: it is stalled at ${nameCandidates(status.suspects)}` : text;
}
