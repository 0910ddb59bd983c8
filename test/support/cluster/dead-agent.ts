import { idOf } from "../../../src/core/model/object/live-object.ts";
import type { TestStack } from "../stack/test-stack.ts";
import { admin } from "./real-cluster.ts";

/** Frees a killed agent's Leases, so that its successor need not wait for them to expire. */
export async function clearDeadAgent({ agentNamespace: namespace }: TestStack): Promise<void> {
  const leases = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", namespace };
  for (const lease of await admin().list(leases)) {
    const { name } = idOf(lease);
    await admin().patch({ ...leases, name }, { merge: { spec: { holderIdentity: "" } } });
  }
}
