import { readOrElse } from "../../agent/runtime/reads.ts";
import { type AgentConfig, clusterNamesOf } from "../../core/config/agent-config.ts";
import { requireClusterName } from "../../core/state/objects/cluster-name.ts";
import { readStoredState, stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";

/**
 * Guards against the configuration of another cluster, before anything is written. Each stack's store checks its
 * own state too, but only once a Lease is taken, and a stack that is new here has no state to check. A user who
 * may not read a state cannot sync its stack either.
 * @throws {ClusterError} `wrong-cluster` if a top-level stack records another name.
 */
export async function requireOwnCluster(
  config: AgentConfig,
  cluster: Pick<ClusterPort, "read">,
): Promise<void> {
  // An installed agent's configuration comes from this cluster.
  if (config.installed !== undefined) return;
  const names = config.stacks.flatMap(({ name, parent, renamedFrom }) =>
    parent === undefined ? [name, ...renamedFrom] : [],
  );
  await Promise.all(
    names.map(async (name) => {
      const ref = { id: stateConfigMapId(name, config.agent.namespace), apiVersion: "v1" };
      const state = await readOrElse(cluster, ref, { denied: () => undefined });
      if (state?.kind !== "present") return;
      requireClusterName(name, readStoredState(state.object), clusterNamesOf(config));
    }),
  );
}
