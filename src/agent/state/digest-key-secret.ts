import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { ObjectRef } from "../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { readOrElse } from "../runtime/reads.ts";
import type { StackPorts } from "../runtime/setup.ts";
import { createAgentNamespace } from "./store.ts";

/** The Secret that holds the digest keys. All stacks of an installation share it. */
export function digestKeysRef(namespace: string): ObjectRef {
  const id = { group: "", kind: "Secret", namespace, name: "lockstep-digest-keys" };
  return { id, apiVersion: "v1" };
}

/** Creates the Secret with a new key, unless it exists. @throws {ClusterError} */
export async function createDigestKeys(
  { agentCluster: cluster, contentKeys }: Pick<StackPorts, "agentCluster" | "contentKeys">,
  namespace: string,
  create: ClusterPort["create"] = async (request) => cluster.create(request),
): Promise<JsonObject> {
  const ref = digestKeysRef(namespace);
  // The caller has seen that the Secret is missing, and a create cannot overwrite it.
  const observed = await readOrElse(cluster, ref, { denied: () => undefined });
  if (observed?.kind === "present") return observed.object;
  const { name } = ref.id;
  const body = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, namespace },
    type: "Opaque",
    data: contentKeys.generate(),
  };
  try {
    return await createOrGet(cluster, create, { ref, body });
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== "missing-namespace") throw error;
    await createAgentNamespace(cluster, namespace);
    return createOrGet(cluster, create, { ref, body });
  }
}

/** Creates the Secret, or returns the existing one if another process was first. */
async function createOrGet(
  cluster: ClusterPort,
  create: ClusterPort["create"],
  request: Parameters<ClusterPort["create"]>[0],
): Promise<JsonObject> {
  try {
    return await create(request);
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== "conflict") throw error;
    const existing = await cluster.read(request.ref);
    if (existing.kind !== "present") throw error;
    return existing.object;
  }
}
