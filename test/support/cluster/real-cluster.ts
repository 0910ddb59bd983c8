import { randomBytes } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { describe, inject } from "vitest";
import type { ClusterAddress, SpareUser } from "../../real/cluster-address.ts";
import { writeKubeconfig } from "../../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import { KubeClient } from "./kube-client.ts";

/** An identity of its own for one test, so that its requests stand apart in the audit log. */
export interface TestUser {
  readonly name: string;
  readonly kubeconfig: string;
  readonly token: string;
}

/** A `describe` that needs the real control plane, and fails at once in a project that has none. */
export function describeReal(title: string, body: () => void): void {
  realCluster();
  // oxlint-disable-next-line vitest/valid-title, vitest/valid-describe-callback -- handed through
  describe(title, body);
}

/** The control plane that all test files share. */
export function realCluster(): ClusterAddress {
  const cluster = inject("realCluster");
  if (cluster === undefined) {
    throw new Error("This Vitest project has no control plane. Move the test to test/acceptance.");
  }
  return cluster;
}

let adminClient: KubeClient | undefined;

/** A cluster administrator with a raw connection. Field managers are named per write. */
export function admin(): KubeClient {
  adminClient ??= new KubeClient(realCluster());
  return adminClient;
}

/** A new namespace in which pods can run; it stays until the control plane goes. */
export async function freshNamespace(prefix = "test"): Promise<string> {
  const name = `${prefix}-${randomBytes(5).toString("hex")}`;
  await makeNamespace(name);
  return name;
}

/** The same, named by the test. */
export async function makeNamespace(name: string): Promise<void> {
  await admin().create({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
  const account = { apiVersion: "v1", kind: "ServiceAccount", namespace: name, name: "default" };
  await eventually(`${name} has its service account`, async () => admin().find(account));
}

/** The users that this process knows to be taken. Without it, each test would try all earlier ones again. */
const taken = new Set<string>();

/** Takes an identity that no other test has or will have: an administrator, or one without any right. */
export async function takeUser(
  { isAdmin }: { readonly isAdmin: boolean } = { isAdmin: true },
): Promise<TestUser> {
  const { folder, spareUsers, url, ca } = realCluster();
  for (const user of spareUsers.filter((each) => each.isAdmin === isAdmin)) {
    if (taken.has(user.name)) continue;
    taken.add(user.name);
    if (await isFree(folder, user)) {
      const path = join(folder, `${user.name}.kubeconfig`);
      const kubeconfig = await writeKubeconfig(path, { url, ca, token: user.token });
      return { name: user.name, token: user.token, kubeconfig };
    }
  }
  throw new Error("no spare user is left: raise the number in control-plane-plan.ts");
}

/** Making a folder is atomic over all test processes. */
async function isFree(folder: string, user: SpareUser): Promise<boolean> {
  try {
    await mkdir(join(folder, `${user.name}.taken`));
    return true;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EEXIST") return false;
    throw error;
  }
}
