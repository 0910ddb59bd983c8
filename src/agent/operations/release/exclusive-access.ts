import { leaseNameOf } from "../../../core/config/lease-name.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import type { LogPort } from "../../../ports/log-port.ts";
import { pause } from "../../runtime/timers.ts";
import { whileHolding } from "../../state/stack-leases.ts";
import { readStatusJson, type StackToRelease } from "./state.ts";

const POLL_MS = 500;

interface ExclusiveAccessOptions {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  readonly log: LogPort;
  /** Whether a running agent's status shows that it no longer manages the objects. */
  readonly isIgnoredByAgent: (status: StackStatus) => boolean;
}

/**
 * Runs `work` when no agent can take the released objects over again: while this process holds the
 * Lease, or once the Lease holder ignores them.
 * @param work Releases the objects. It must call `assertLeader` before each write.
 * @throws {ClusterError} `conflict` on timeout or abort, or when the Lease is lost.
 */
export async function withExclusiveAccess<Result>(
  stack: StackToRelease,
  options: ExclusiveAccessOptions,
  work: (assertLeader: () => void) => Promise<Result>,
): Promise<Result> {
  const { clock, lease } = stack.ports;
  const name = leaseNameOf(stack);
  async function workUnlessAborted(assert: () => void): Promise<Result> {
    if (!options.signal.aborted) return work(assert);
    throw new ClusterError("conflict", `stack ${stack.name}: interrupted, so nothing was released`);
  }
  const deadlineMs = clock.now() + options.timeoutMs;
  for (;;) {
    const leaseState = await lease.hold(name);
    if (leaseState.kind === "held") {
      return whileHolding(name, { clock, lease, log: options.log }, async (term) =>
        workUnlessAborted(() => {
          if (term.isValid) return;
          throw new ClusterError("conflict", `stack ${stack.name}: lost the Lease`);
        }),
      );
    }
    const status = readStatus(await readStatusJson(stack));
    if (status !== undefined && options.isIgnoredByAgent(status)) {
      return workUnlessAborted(() => undefined);
    }
    if (clock.now() >= deadlineMs || options.signal.aborted) {
      throw new ClusterError(
        "conflict",
        `stack ${stack.name}: nothing was released, because ${leaseState.holder} still syncs the stack and would manage the objects again; set their mode to off, or stop that agent`,
      );
    }
    await pause(clock, POLL_MS, options.signal);
  }
}
