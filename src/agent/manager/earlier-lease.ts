import { leaseNameOf, recordedLeaseNameOf } from "../../core/config/children/lease-name.ts";
import { assessAgentLiveness } from "../../core/plan/inventory/agent-liveness.ts";
import { leaseRef } from "../../core/plan/inventory/state-config-map.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { warnOnApiError } from "../runtime/errors.ts";
import { pause } from "../runtime/timers.ts";
import type { LeaseGroups } from "./lease-group.ts";

/**
 * The longest wait for the earlier Lease. A limit is needed because children share a Lease, which stays held
 * after this stack has stopped using it.
 */
const WAIT_MS_MAX = 120_000;
/** How long a released Lease must stay free, because a standby with the old settings may take it. */
const FREE_MS = 15_000;
const POLL_MS = 2_000;

/**
 * A stack's Lease changes when it becomes a child, stops being one, or moves to another root. Replicas
 * learn that at different times, so the stack stays on standby while another replica holds the earlier
 * Lease.
 * @returns once the stack may start. `standbyEnded` resolves when it may lead, or the signal aborts.
 */
export async function yieldToEarlierLease(
  stack: Reconciler,
  leases: Pick<LeaseGroups, "holds">,
  signal: AbortSignal,
): Promise<{ readonly standbyEnded?: Promise<void> }> {
  const { config, ports } = stack.setup;
  const { clock, log } = ports;
  async function isEarlierLeaseHeld(): Promise<boolean> {
    return (
      (await warnOnApiError(log, config.name, async () => isHeldByOther(stack, leases))) ?? false
    );
  }
  async function resumeWhenFree(resume: () => void): Promise<void> {
    const deadlineMs = clock.now() + WAIT_MS_MAX;
    let lastHeldAtMs = clock.now();
    while (clock.now() < Math.min(deadlineMs, lastHeldAtMs + FREE_MS)) {
      await pause(clock, POLL_MS, signal);
      if (signal.aborted) return;
      if (await isEarlierLeaseHeld()) lastHeldAtMs = clock.now();
    }
    resume();
  }
  if (!(await isEarlierLeaseHeld())) return {};
  log.info("waiting for another replica, which may run the stack under its earlier Lease", {
    stack: config.name,
  });
  return { standbyEnded: resumeWhenFree(stack.elector.suspend()) };
}

/**
 * Whether another replica holds the Lease under which the stack's state was last written. That
 * Lease is read only if it differs from the current one.
 * @throws {ClusterError}
 */
async function isHeldByOther(
  { setup, state }: Reconciler,
  leases: Pick<LeaseGroups, "holds">,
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
