import { ClusterError } from "../../model/base/errors.ts";
import type { StoredState } from "./state-config-map.ts";

/** @throws {ClusterError} `wrong-cluster` if the stack's state belongs to the configuration of another cluster. */
export function requireClusterName(
  stack: string,
  { cluster }: Pick<StoredState, "cluster">,
  names: readonly string[],
): void {
  const [name] = names;
  if (cluster === undefined || name === undefined || names.includes(cluster)) return;
  throw new ClusterError(
    "wrong-cluster",
    `nothing was changed: the configuration is for the cluster ${name}, but the stack ${stack} here belongs to the cluster ${cluster}. Select the right one with --context or cluster.context. If you have renamed this cluster, set cluster.renamedFrom: [${cluster}]`,
  );
}
