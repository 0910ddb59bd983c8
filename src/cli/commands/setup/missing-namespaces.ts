import { readOrElse } from "../../../agent/runtime/reads.ts";
import { selectAll } from "../../../agent/runtime/selections.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import type { Parsed, Problem } from "../../../core/model/base/problem.ts";
import { textAt } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";

/**
 * The namespaces that the cluster lacks. `install` prints only those, because applying a bare Namespace over
 * an existing one could remove its labels. It refuses one whose volumes are still there: with its roles
 * back, the agent would start the workloads on empty claims.
 * @throws {ClusterError}
 */
export async function findMissingNamespaces(
  names: readonly string[],
  cluster: ClusterPort,
): Promise<Parsed<readonly string[]>> {
  const missing: string[] = [];
  for (const name of names) {
    const ref = { apiVersion: "v1", id: { group: "", kind: "Namespace", namespace: "", name } };
    // A namespace that cannot be read may exist.
    const observed = await readOrElse(cluster, ref, { denied: () => undefined });
    if (observed?.kind === "absent") missing.push(name);
  }
  const problems = missing.length === 0 ? [] : await findLeftVolumes(missing, cluster);
  return problems.length === 0 ? { ok: true, value: missing } : { ok: false, problems };
}

async function findLeftVolumes(
  namespaces: readonly string[],
  cluster: ClusterPort,
): Promise<readonly Problem[]> {
  const volumes = await cluster
    .list(selectAll("v1", "PersistentVolume"))
    .catch(tolerate(ClusterError, "forbidden"));
  return namespaces.flatMap((name) => {
    // A volume that is only reserved for a future claim has no uid in its reference.
    const left = volumes?.find(
      (each) =>
        textAt(each, "spec", "claimRef", "namespace") === name &&
        textAt(each, "spec", "claimRef", "uid") !== undefined,
    );
    if (left === undefined) return [];
    return {
      where: `Namespace/${name}`,
      what: `was deleted, and the agent would recreate its claims empty, although PersistentVolume ${idOf(left).name} is still there`,
      expected: `its stacks suspended and restored with lockstep restore, or kubectl create namespace ${name} to start empty`,
    };
  });
}
