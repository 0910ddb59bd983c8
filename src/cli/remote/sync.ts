import { endWaitForHolder } from "../../agent/operations/sync.ts";
import { pause } from "../../agent/runtime/timers.ts";
import type { Parsed, Problem } from "../../core/model/base/problem.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { oneStackRequiredProblem } from "../arguments/problems.ts";
import type { SyncProgress } from "../commands/page-queries.ts";
import { printSyncResult } from "../commands/sync/command.ts";
import { showValidationErrors } from "../output/errors.ts";
import { type ProgressDisplay, startProgress } from "../progress/display.ts";
import type { RemoteRun } from "./agent.ts";
import { readSelection, withinTimeout } from "./selection.ts";

const POLL_MS = 1_000;
/** After this many polls the agent asks Git again, because the branch may have moved on. */
const POLLS_PER_FETCH = 15;

/** Lets the agent fetch, and waits for it as a local `sync` does. @throws {ServerError} */
export async function sync(parsed: RemoteRun<"sync">): Promise<number> {
  const { agent, context } = parsed;
  // Without a configuration file, the parser takes a plain name for a folder.
  const stack = parsed.command.source?.location ?? parsed.command.stack;
  const run = { ...parsed, command: { ...parsed.command, stack } };
  const result = await withinTimeout(run, async (signal): Promise<Parsed<StackStatus[]>> => {
    const selection = await agent.persist(signal, async () => readSelection(run, signal));
    if (!selection.ok) return selection;
    const problems = await requestSyncs(selection.value, run);
    if (problems.length > 0) return { ok: false, problems };
    const progress = startProgress(context);
    const statuses = await Promise.all(
      selection.value.map(async (name) => followSync(name, run, { signal, progress })),
    ).finally(() => progress.end());
    return { ok: true, value: statuses.flat() };
  });
  return result.ok
    ? printSyncResult(result.value, run)
    : showValidationErrors(run.command, result.problems, context);
}

async function requestSyncs(
  names: readonly string[],
  { agent, command }: RemoteRun<"sync">,
): Promise<readonly Problem[]> {
  const { confirmedPrune, confirmedReset, prune, reviewed, stack: named } = command;
  const isConfirming = (confirmedPrune ?? confirmedReset) !== undefined;
  if (isConfirming && names.length > 1) {
    const where = confirmedPrune === undefined ? "--confirm-reset" : "--confirm-prune";
    return [oneStackRequiredProblem(where, names.length, "to confirm")];
  }
  for (const name of names) {
    const confirmed = isConfirming
      ? await agent.run(name, "confirm", { command: { confirmedPrune, confirmedReset } })
      : undefined;
    if (confirmed?.ok === false) return confirmed.problems;
    const requested = await agent.run(name, "sync", {
      ...(prune && { prune }),
      command: { isForAll: name !== named, reviewed },
    });
    if (!requested.ok) return requested.problems;
  }
  return [];
}

/** @returns the stack's final status, and those of its descendants. */
async function followSync(
  stack: string,
  { agent, command, context }: RemoteRun<"sync">,
  { signal, progress }: { readonly signal: AbortSignal; readonly progress: ProgressDisplay },
): Promise<readonly StackStatus[]> {
  const hasConfirmedPrune = command.confirmedPrune !== undefined;
  let last: SyncProgress | undefined;
  for (let count = 1; last === undefined || !signal.aborted; count += 1) {
    const cursor = last && { ...last.cursor, ...(count % POLLS_PER_FETCH === 0 && { tip: "" }) };
    const parameters = { stack, hasConfirmedPrune, ...cursor };
    try {
      last = await agent.persist(signal, async () =>
        agent.poll("sync-progress", parameters, signal),
      );
    } catch (error) {
      if (!signal.aborted || last === undefined) throw error;
      break;
    }
    // The stored status may still ask for the approval that this command has given.
    const isApproved = last.status.approval !== undefined && command.stack === stack;
    if (!last.isStale && !isApproved) progress.show(last.status);
    if (last.isFinished) return [last.status, ...last.descendants];
    await pause(agent.client.clock, POLL_MS, signal);
  }
  const { cursor, holder, status } = last;
  const isStopped = context.signal.aborted;
  const final = endWaitForHolder(status, { stack, tip: cursor.tip, holder, isStopped });
  const descendants = await agent.poll("status", { stack, stored: true }, context.signal);
  return [final, ...descendants.stacks];
}
