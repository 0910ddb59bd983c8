// The last line of defence for `--timeout`. Each command ends its own wait on time, but a server
// that never answers can also hold it before or after that wait.

import { durationText } from "../../core/model/base/text.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { Command } from "../arguments/command.ts";

/** The time for the requests before and after a command's wait. */
const GRACE_MS = 15_000;

/** How long the plan of a rollback may take. A Git server that hangs must not delay it further. */
export function rollbackPlanTimeoutMs(timeoutMs: number): number {
  return Math.min(Math.max(timeoutMs, 10_000), 30_000);
}

interface OverrunOptions {
  readonly clock: ClockPort;
  /** `undefined` before the cluster is connected. */
  readonly countRequests: () => ReturnType<ClusterPort["requestCounts"]> | undefined;
  readonly log: Pick<LogPort, "error">;
  readonly onOverrun: () => void;
}

/** Calls back if a command runs well past its `--timeout`. @returns a function that cancels this. */
export function watchForOverrun(
  command: Command,
  { clock, countRequests, log, onOverrun }: OverrunOptions,
): () => void {
  if (!("timeoutMs" in command)) return () => undefined;
  const { name, timeoutMs } = command;
  let lastReads = 0;
  function check(): void {
    // The timeout of `release` limits only its wait for the agent, not the release of many objects.
    const { reads = 0, writes = 0 } = countRequests() ?? {};
    if (name === "release" && (writes > 0 || reads > lastReads)) {
      lastReads = reads;
      cancel = clock.after(GRACE_MS, check);
      return;
    }
    log.error(`timed out after ${durationText(timeoutMs)}, waiting for a request or a render`);
    onOverrun();
  }
  const planMs = name === "rollback" ? rollbackPlanTimeoutMs(timeoutMs) : 0;
  let cancel = clock.after(planMs + timeoutMs + GRACE_MS, check);
  return () => cancel();
}
