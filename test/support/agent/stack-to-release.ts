import type { StackToRelease } from "../../../src/agent/operations/release/state.ts";
import { ScopedCluster } from "../../../src/agent/runtime/access/scoped-cluster.ts";
import type { ClusterPort } from "../../../src/ports/cluster-port.ts";
import type { TestStack } from "../stack/test-stack.ts";

/** Describes a test stack for `lockstep release`. `cluster` replaces its connection. */
export function stackToRelease(
  { reconciler: { setup }, lease }: Pick<TestStack, "reconciler" | "lease">,
  cluster: ClusterPort = setup.ports.agentCluster,
): StackToRelease {
  const { config, stateId, rules } = setup;
  return {
    name: config.name,
    applySetId: rules.applySetId,
    earlierApplySetIds: rules.earlierApplySetIds,
    stateId,
    earlierNames: config.renamedFrom,
    manager: rules.manager,
    renamedFrom: rules.renamedFrom,
    ports: {
      cluster: new ScopedCluster(cluster, setup.policy, []),
      agentCluster: cluster,
      lease,
      clock: setup.ports.clock,
    },
  };
}
