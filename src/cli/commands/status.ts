import {
  readAwaitedStatuses,
  readChildStatuses,
  readStatusWithLiveness,
  withAncestorStatuses,
} from "../../agent/operations/status.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { Liveness } from "../../agent/state/liveness.ts";
import { findClosedWindow } from "../../agent/target/holds/window.ts";
import { isRemoteUrl } from "../../core/config/git/address.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { WindowCalendar } from "../../core/config/windows/calendar.ts";
import { DETAILED_STACKS_MAX } from "../../core/report/messages/overview.ts";
import { withLaggingChildren } from "../../core/report/status/children.ts";
import { reasonInfo } from "../../core/rollout/reasons.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { OpenedStack } from "../context/command-context.ts";
import type { CommandRun, Invocation, InvocationOf } from "../invocation/invocation.ts";
import { showDocument } from "../output/document.ts";
import { chooseExitCode } from "../output/exit-code.ts";
import { listRows, tabulate } from "../status/list.ts";
import { renderStatusOrOverview } from "../status/overview.ts";
import { paintLines } from "../terminal/line.ts";

const NO_STATUS_HINT =
  "no agent has stored a status yet: start one with lockstep install or lockstep run, or check its pod and log\n";

/**
 * The status of a stack that no agent has synced yet. A local repository is read, and any Git error
 * goes into `refusals`. A remote one is not fetched, so that `status` needs only cluster access.
 */
export async function statusBeforeFirstSync(stack: Reconciler): Promise<StackStatus> {
  if (!isRemoteUrl(stack.setup.config.source.url)) await stack.source.fetch();
  const status = { ...stack.status, refusals: stack.errors.list() };
  return new Liveness(stack.setup).addRefusalTo(status, stack.setup.config);
}

export interface StatusReport {
  readonly stacks: readonly StackStatus[];
  /** Stacks that are not selected, but may be the cause of a wait. */
  readonly awaited?: readonly StackStatus[] | undefined;
  /** The stacks whose mode is `off`. */
  readonly offNames: readonly string[];
}

/** `status`: prints the status that the agent last stored for each stack. */
export async function showStatus(invocation: InvocationOf<"status">): Promise<number> {
  return printStatuses(await readStatusReport(invocation), invocation);
}

/** @throws {ClusterError} */
export async function readStatusReport(
  invocation: Invocation,
  maySee: (name: string) => boolean = () => true,
): Promise<StatusReport> {
  const offNames = invocation.loaded.stacks.flatMap(({ mode, name }) =>
    mode === "off" ? name : [],
  );
  return invocation.topmost.withAllStacks(async (opened) => {
    const stacks = await readOpenedStatuses(opened, invocation);
    const setup = opened[0]?.stack.setup;
    return {
      stacks,
      offNames,
      awaited: setup && (await readAwaitedStatuses(setup, stacks, maySee)),
    };
  });
}

/** @returns the exit code. */
export function printStatuses(
  { stacks, awaited, offNames }: StatusReport,
  { command, context }: CommandRun<"status">,
): number {
  // `watch` (whether an agent keeps the status current) is set only if an agent has stored a
  // status.
  const hint = stacks.every(({ watch }) => watch === undefined) ? NO_STATUS_HINT : "";
  showDocument(command, { stacks }, context, (document, view) => {
    if (command.isList === true) {
      return paintLines(tabulate(listRows({ stacks, offNames })), view.palette) + hint;
    }
    const text = renderStatusOrOverview(document, view, command.stack, awaited);
    return text + hint + suggestExplain(stacks, command.stack);
  });
  // A stack that is off stores no status once it is released, which must not fail the others.
  const judged = stacks.filter(
    ({ name, watch }) => watch !== undefined || !offNames.includes(name),
  );
  return chooseExitCode({ stacks: judged.length > 0 ? judged : stacks });
}

/** One line about the first printed wait that a rollout does not clear by itself, if there is one. */
function suggestExplain(stacks: readonly StackStatus[], selected: string | undefined): string {
  const blocker = stacks
    .filter(({ name }) => stacks.length <= DETAILED_STACKS_MAX || name === selected)
    .filter(({ notEnforcing }) => notEnforcing === undefined)
    .flatMap(({ objects }) => objects.flatMap(({ blockers }) => blockers))
    .find((each) => needsAttention(each.reason));
  return blocker === undefined
    ? ""
    : `For more about this wait, run lockstep explain ${blocker.reason}\n`;
}

function needsAttention(code: string): boolean {
  // For a stall, the summary already names the next steps.
  if (code === "Stalled" || code === "RolledBack") return false;
  const { endsBy, failsPreview } = reasonInfo(code);
  return endsBy === "user" || failsPreview !== "never";
}

/** The stored statuses of the selected stacks, each after its parent. @throws {ClusterError} */
export async function readStatuses(invocation: Invocation): Promise<readonly StackStatus[]> {
  return invocation.topmost.withAllStacks(async (opened) => readOpenedStatuses(opened, invocation));
}

async function readOpenedStatuses(
  topmost: readonly OpenedStack[],
  { loaded }: Invocation,
): Promise<readonly StackStatus[]> {
  const calendar = new WindowCalendar();
  const reads = topmost.map(async ({ stack }) => {
    const status = (await readStatusWithLiveness(stack)) ?? (await statusBeforeFirstSync(stack));
    const children = loaded.stacks.flatMap((config) => {
      const live = loaded.childStates?.get(config.name)?.live;
      return live !== undefined && descendsFrom(config, status.name) ? [{ config, live }] : [];
    });
    const windowFields = findClosedWindow(stack.setup, calendar);
    const statuses = [
      { ...status, ...windowFields },
      ...(await readChildStatuses(stack, children)),
    ];
    return withAncestorStatuses(stack, statuses, loaded.stacks);
  });
  return withLaggingChildren((await Promise.all(reads)).flat());
}
