import { leaseNameOf, recordedLeaseNameOf } from "../../core/config/children/lease-name.ts";
import { assessAgentLiveness } from "../../core/plan/inventory/agent-liveness.ts";
import { leaseRef } from "../../core/plan/inventory/state-config-map.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { warnOnApiError } from "../runtime/errors.ts";
import { pause } from "../runtime/timers.ts";
import type { LeaseGroups } from "./lease-group.ts";

/**
 * The longest wait for the earlier Lease. A limit is needed because a group's Lease stays held after the
 * stack has left the group.
 */
const WAIT_MS_MAX = 120_000;
/** How long a released Lease must stay free, because a standby with the old settings may take it. */
const FREE_MS = 15_000;
const POLL_MS = 2_000;

/**
 * A stack's Lease changes when it becomes a child, stops being one, or moves to another root. Replicas
 * learn that at different times, so the stack stays on standby while another replica holds the earlier
 * Lease.
 * @returns once the stack may start. `ended` resolves when it may lead, or the signal aborts.
 */
export async function yieldToEarlierLease(
  stack: Reconciler,
  leases: Pick<LeaseGroups, "holds">,
  signal: AbortSignal,
): Promise<{ readonly ended?: Promise<void> }> {
  const { config, ports } = stack.setup;
  const { clock, log } = ports;
  async function isHeld(): Promise<boolean> {
    return (
      (await warnOnApiError(log, config.name, async () => isHeldByOther(stack, leases))) ?? false
    );
  }
  async function wait(resume: () => void): Promise<void> {
    const deadlineMs = clock.now() + WAIT_MS_MAX;
    let heldAtMs = clock.now();
    while (clock.now() < Math.min(deadlineMs, heldAtMs + FREE_MS)) {
      await pause(clock, POLL_MS, signal);
      if (signal.aborted) return;
      if (await isHeld()) heldAtMs = clock.now();
    }
    resume();
  }
  if (!(await isHeld())) return {};
  log.info("waiting for another replica, which may run the stack under its earlier Lease", {
    stack: config.name,
  });
  return { ended: wait(stack.elector.suspend()) };
}

/** Sends no request of its own unless the state was written under another Lease. @throws {ClusterError} */
async function isHeldByOther(
  { setup, state }: Reconciler,
  leases: Pick<LeaseGroups, "holds">,
): Promise<boolean> {
  const { config, ports, rules, stateId } = setup;
  const { content, live } = await state.read();
  const name = recordedLeaseNameOf(config.name, content.child?.root);
  if (live === undefined || name === leaseNameOf(config) || leases.holds(name)) return false;
  const lease = await ports.agentCluster.read(leaseRef({ ...stateId, name }));
  const inputs = { lease, stateConfigMap: live, manager: rules.manager, nowMs: ports.clock.now() };
  return assessAgentLiveness(inputs).state === "watched";
}
