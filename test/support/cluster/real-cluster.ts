import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { describe } from "vitest";
import type { ClusterAddress } from "../real/cluster-address.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import { KubeClient } from "./kube-client.ts";

/** A user reserved for one test, so that its requests can be found in the audit log. */
export interface TestUser {
  readonly name: string;
  readonly kubeconfig: string;
  readonly token: string;
}

/** A `describe` that needs the real control plane, and fails at once in a project that has none. */
export function describeReal(title: string, body: () => void): void {
  realCluster();
  // oxlint-disable-next-line vitest/valid-title, vitest/valid-describe-callback -- the caller supplies both
  describe(title, body);
}

let cluster: ClusterAddress | undefined;

/** Starts this worker's control plane, unless it is running. Called before each test file. */
export async function provideCluster(start: () => Promise<ClusterAddress>): Promise<void> {
  cluster ??= await start();
}

/** The control plane that the test files of this worker share. */
export function realCluster(): ClusterAddress {
  if (cluster === undefined) {
    throw new Error("This Vitest project has no control plane. Move the test to test/e2e.");
  }
  return cluster;
}

let adminClient: KubeClient | undefined;

/** A client with cluster administrator rights. Each write names its own field manager. */
export function admin(): KubeClient {
  adminClient ??= new KubeClient(realCluster());
  return adminClient;
}

/** Creates a namespace in which pods can run. It is never deleted. */
export async function freshNamespace(prefix = "test"): Promise<string> {
  const name = `${prefix}-${randomBytes(5).toString("hex")}`;
  await createNamespace(name);
  return name;
}

/** Like `freshNamespace`, with a given name. */
export async function createNamespace(name: string): Promise<void> {
  await admin().create({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
  const account = { apiVersion: "v1", kind: "ServiceAccount", namespace: name, name: "default" };
  await eventually(`${name} has its service account`, async () => admin().find(account));
}

const reservedUsers = new Set<string>();

/** Reserves an identity for this test: an administrator, or a user without permissions. */
export async function reserveUser(
  { isAdmin }: { readonly isAdmin: boolean } = { isAdmin: true },
): Promise<TestUser> {
  const { folder, spareUsers, url, ca } = realCluster();
  const user = spareUsers.find((each) => each.isAdmin === isAdmin && !reservedUsers.has(each.name));
  if (user === undefined) {
    throw new Error("no spare user is left: raise the number in control-plane-plan.ts");
  }
  const { name, token } = user;
  reservedUsers.add(name);
  const kubeconfig = await writeKubeconfig(join(folder, `${name}.kubeconfig`), { url, ca, token });
  return { name, token, kubeconfig };
}
