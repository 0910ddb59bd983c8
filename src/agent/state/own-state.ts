import { findWrongCluster } from "../../core/plan/inventory/cluster-name.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "./store.ts";

/** Reads the state. @throws {ClusterError} `wrong-cluster` if a leader finds that of another cluster's stack. */
export async function requireOwnState(
  { clusterNames, config, term }: Pick<StackSetup, "clusterNames" | "config" | "term">,
  state: Pick<StateStore, "invalidate" | "read">,
): Promise<void> {
  const { content } = await state.read();
  const error = term && findWrongCluster(config.name, content, clusterNames);
  if (error === undefined) return;
  // A state that is not cached gets no status when the stack stops.
  state.invalidate();
  throw error;
}
