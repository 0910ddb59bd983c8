import { readOrElse } from "../../../agent/runtime/reads.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";

/**
 * The namespaces that the cluster lacks. `install` prints only those, because applying a bare Namespace over
 * an existing one could remove its labels. One that the user may not read may exist.
 * @throws {ClusterError}
 */
export async function findMissingNamespaces(
  names: readonly string[],
  cluster: ClusterPort,
): Promise<readonly string[]> {
  const missing: string[] = [];
  for (const name of names) {
    const ref = { id: { group: "", kind: "Namespace", namespace: "", name }, apiVersion: "v1" };
    const observed = await readOrElse(cluster, ref, { denied: () => undefined });
    if (observed?.kind === "absent") missing.push(name);
  }
  return missing;
}
