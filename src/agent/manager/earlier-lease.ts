import { leaseNameOf, recordedLeaseNameOf } from "../../core/config/lease-name.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { assessAgentLiveness } from "../../core/state/objects/agent-liveness.ts";
import { leaseRef } from "../../core/state/objects/state-config-map.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { pause } from "../runtime/timers.ts";
import type { StackLeases } from "../state/stack-leases.ts";

/** The longest wait for the earlier Lease, which other children may go on using indefinitely. */
const WAIT_MS_MAX = 120_000;
/** How long the earlier Lease must stay free, because a standby with old settings may take it. */
const FREE_MS = 15_000;
const POLL_MS = 2_000;

/**
 * Waits while another replica holds a stack's earlier Lease. A stack's Lease changes
 * when it becomes a child, stops being one, or moves to another family, and replicas learn of that
 * at different times.
 * @param onWait Called if the stack cannot start at once.
 */
export async function yieldToEarlierLease(
  stack: Reconciler,
  leases: Pick<StackLeases, "holds">,
  signal: AbortSignal,
  onWait: () => void,
): Promise<void> {
  const { config, ports } = stack.setup;
  const { clock, log } = ports;
  let lastHeldAtMs = -Infinity;
  let lastWarning: string | undefined;
  /** A transient error leaves the holder unknown, so the stack waits. A permanent one must not stop it. */
  async function mustWait(): Promise<boolean> {
    try {
      if (await isHeldByOther(stack, leases)) lastHeldAtMs = clock.now();
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const { code, message, retry } = error;
      if (message !== lastWarning) log.warn(message, { stack: config.name, code });
      lastWarning = message;
      if (retry === "after-wait") return true;
    }
    return clock.now() < lastHeldAtMs + FREE_MS;
  }
  if (!(await mustWait())) return;
  onWait();
  log.info("waiting for another replica, which may run the stack under its earlier Lease", {
    ...NOTICE,
    stack: config.name,
  });
  const deadlineMs = clock.now() + WAIT_MS_MAX;
  do {
    await pause(clock, POLL_MS, signal);
    // The other replica may still write it.
    stack.state.invalidate();
  } while (!signal.aborted && clock.now() < deadlineMs && (await mustWait()));
}

/**
 * Whether the stack's state was last written under a different Lease, and another replica holds
 * that Lease.
 * @throws {ClusterError}
 */
async function isHeldByOther(
  { setup, state }: Reconciler,
  leases: Pick<StackLeases, "holds">,
): Promise<boolean> {
  const { config, ports, rules, stateId } = setup;
  const { content, live } = await state.read();
  const earlierLeaseName = recordedLeaseNameOf(config.name, content.child?.root);
  if (
    live === undefined ||
    earlierLeaseName === leaseNameOf(config) ||
    leases.holds(earlierLeaseName)
  ) {
    return false;
  }
  const lease = await ports.agentCluster.read(leaseRef({ ...stateId, name: earlierLeaseName }));
  const inputs = { lease, stateConfigMap: live, manager: rules.manager, nowMs: ports.clock.now() };
  // `watched` means that the Lease has a holder and has not expired.
  return assessAgentLiveness(inputs).state === "watched";
}
