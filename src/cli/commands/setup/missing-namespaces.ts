import { readOrElse } from "../../../agent/runtime/reads.ts";
import { selectAll } from "../../../agent/runtime/selections.ts";
import { type Installation, roleName } from "../../../core/config/install/manifests.ts";
import { RBAC_GROUP } from "../../../core/config/install/rbac.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import type { Parsed, Problem } from "../../../core/model/base/problem.ts";
import { type JsonObject, textAt } from "../../../core/model/object/json.ts";
import { createdAt, idOf, isTerminating } from "../../../core/model/object/live-object.ts";
import { apiVersionOf, type ObjectId } from "../../../core/model/object/object-id.ts";
import type { Presence } from "../../../core/model/object/observation.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";

/**
 * The namespaces that the cluster lacks. `install` prints only those, because applying a bare Namespace over
 * an existing one could remove its labels. It refuses a deleted one whose volumes are still there: with its
 * roles back, the agent would start the workloads on empty claims.
 * @throws {ClusterError}
 */
export async function findMissingNamespaces(
  names: readonly string[],
  installation: Installation,
  cluster: ClusterPort,
): Promise<Parsed<readonly string[]>> {
  const volumes = await cluster
    .list(selectAll("v1", "PersistentVolume"))
    .catch(tolerate(ClusterError, "forbidden"));
  const missing: string[] = [];
  const problems: Problem[] = [];
  for (const name of names) {
    const observed = await observe({ group: "", kind: "Namespace", namespace: "", name }, cluster);
    if (observed === undefined || observed.kind === "not-served") continue;
    if (observed.kind === "absent") missing.push(name);
    const claimed = (volumes ?? []).filter((each) => wasClaimedIn(name, each));
    const left =
      observed.kind === "absent" || isTerminating(observed.object)
        ? claimed[0]
        : await findVolumeOfEarlierNamespace(observed.object, claimed, installation, cluster);
    if (left !== undefined) problems.push(describeLeftVolume(name, left));
  }
  return problems.length === 0 ? { ok: true, value: missing } : { ok: false, problems };
}

/** A volume that is only reserved for a future claim has no uid in its reference. */
function wasClaimedIn(namespace: string, volume: JsonObject): boolean {
  return (
    textAt(volume, "spec", "claimRef", "namespace") === namespace &&
    textAt(volume, "spec", "claimRef", "uid") !== undefined
  );
}

/**
 * A deleted namespace may exist again, because the agent recreates one that is in Git. It is then younger than
 * the volume, and has neither the volume's claim nor the agent's role.
 */
async function findVolumeOfEarlierNamespace(
  live: JsonObject,
  volumes: readonly JsonObject[],
  installation: Installation,
  cluster: ClusterPort,
): Promise<JsonObject | undefined> {
  const namespace = idOf(live).name;
  async function lacks(group: string, kind: string, name: string): Promise<boolean> {
    return (await observe({ group, kind, namespace, name }, cluster))?.kind === "absent";
  }
  const older = volumes.filter((each) => createdAt(each) < createdAt(live));
  if (older.length === 0 || !installation.rules.get(namespace)?.length) return undefined;
  if (!(await lacks(RBAC_GROUP, "RoleBinding", roleName(installation)))) return undefined;
  for (const volume of older) {
    if (await lacks("", "PersistentVolumeClaim", claimNameOf(volume))) return volume;
  }
  return undefined;
}

function claimNameOf(volume: JsonObject): string {
  return textAt(volume, "spec", "claimRef", "name") ?? "";
}

/** @returns `undefined` for an object that the user may not read, and that may therefore exist. */
async function observe(id: ObjectId, cluster: ClusterPort): Promise<Presence | undefined> {
  const ref = { id, apiVersion: apiVersionOf({ group: id.group, version: "v1" }) };
  return readOrElse(cluster, ref, { denied: () => undefined });
}

function describeLeftVolume(namespace: string, volume: JsonObject): Problem {
  return {
    where: `Namespace/${namespace}`,
    what: `was deleted, and the agent would recreate its claims empty, although PersistentVolume ${idOf(volume).name} is still there`,
    expected: `its stacks suspended and restored with lockstep restore. To start without that data, create the namespace and the claim ${claimNameOf(volume)} yourself, or delete the PersistentVolume`,
  };
}
