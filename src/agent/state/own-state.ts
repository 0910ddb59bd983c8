import { findWrongCluster } from "../../core/plan/inventory/cluster-name.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "./store.ts";

/**
 * Confirms that a leader may use the state: it has the Lease, and the configuration of this cluster.
 * @throws {ClusterError}
 */
export async function requireOwnState(
  { clusterNames, config, term }: Pick<StackSetup, "clusterNames" | "config" | "term">,
  state: Pick<StateStore, "invalidate" | "read">,
): Promise<void> {
  await term?.confirm();
  const { content } = await state.read();
  const error = term && findWrongCluster(config.name, content, clusterNames);
  if (error === undefined) return;
  // A state that is not cached gets no status when the stack stops.
  state.invalidate();
  throw error;
}
