import { stackObjectName } from "../../core/base/stack-object-name.ts";
import type { StackStatus } from "../../core/documents/status-document.ts";
import { assessWatch } from "../../core/inventory/agent-liveness.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/**
 * The status that an agent last wrote, with how old it may be; `undefined` when no agent has written one.
 *
 * @throws {ClusterError} when the parent cannot be read.
 */
export async function readWatchedStatus(stack: Reconciler): Promise<StackStatus | undefined> {
  const status = await stack.state.readStatus();
  if (status === undefined) return undefined;
  const { agentNamespace: namespace, ports, rules } = stack.setup;
  const id = {
    group: "coordination.k8s.io",
    kind: "Lease",
    namespace,
    name: stackObjectName(rules.name),
  };
  const lease = await ports.ownCluster.read({ id, apiVersion: "coordination.k8s.io/v1" });
  const parent = stack.state.current?.live;
  const { manager } = rules;
  return { ...status, watch: assessWatch({ lease, parent, manager, nowMs: ports.clock.now() }) };
}
