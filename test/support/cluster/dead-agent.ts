import type { TestStack } from "../stack/test-stack.ts";
import { admin } from "./real-cluster.ts";

/**
 * Frees a killed agent's stack Lease and deletes the replicas' heartbeat Lease, so that its
 * successor need not wait for them to expire.
 */
export async function clearDeadAgent({
  agentNamespace: namespace,
  name,
}: TestStack): Promise<void> {
  const lease = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", namespace };
  await admin().delete({ ...lease, name: "lockstep.replicas" });
  await admin().patch(
    { ...lease, name: `lockstep-${name}` },
    { merge: { spec: { holderIdentity: "" } } },
  );
}
