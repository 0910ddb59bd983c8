import { leaseNameOf } from "../../core/config/children/lease-name.ts";
import { assessWatch } from "../../core/plan/inventory/agent-liveness.ts";
import { leaseRef } from "../../core/plan/inventory/state-config-map.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { withSuspension } from "../../core/report/status/suspension.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/**
 * Reads the stored status, and adds `watch`: whether an agent is keeping the status current.
 * Returns `undefined` if no agent has written one.
 * @throws {ClusterError} if the state ConfigMap cannot be read.
 */
export async function readStatusWithLiveness(stack: Reconciler): Promise<StackStatus | undefined> {
  const status = await stack.state.readStatus();
  if (status === undefined) return undefined;
  const { config, ports, rules, stateId } = stack.setup;
  const lease = await ports.agentCluster.read(leaseRef({ ...stateId, name: leaseNameOf(config) }));
  const stateConfigMap = stack.state.current?.live;
  const { manager } = rules;
  const watch = assessWatch({ lease, parent: stateConfigMap, manager, nowMs: ports.clock.now() });
  return { ...withSuspension(status, stack.state.suspension), watch };
}
