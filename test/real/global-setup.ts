import type { TestProject } from "vitest/node";
import { KubeClient } from "../support/cluster/kube-client.ts";
import type { ClusterAddress } from "./cluster-address.ts";
import { installElasticCrds } from "./install-elastic-crds.ts";
import { startControlPlane } from "./start-control-plane.ts";

declare module "vitest" {
  export interface ProvidedContext {
    realCluster?: ClusterAddress;
  }
}

interface SharedCluster {
  readonly address: ClusterAddress;
  stop(): Promise<void>;
}

/** Each Vitest project loads its own copy of this file, but they share the process and one control plane. */
const shared: { started?: Promise<SharedCluster>; users: number } = sharedSlot();

/** Starts the control plane with the first project that needs it, and stops it with the last. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  shared.users += 1;
  shared.started ??= start();
  const cluster = await shared.started;
  project.provide("realCluster", cluster.address);
  return async () => {
    shared.users -= 1;
    if (shared.users > 0) return;
    delete shared.started;
    await cluster.stop();
  };
}

async function start(): Promise<SharedCluster> {
  const plane = await startControlPlane();
  const admin = new KubeClient(plane.address, "global-setup/1");
  await installElasticCrds(admin);
  await admin.close();
  return plane;
}

function sharedSlot(): { started?: Promise<SharedCluster>; users: number } {
  const key = "lockstep.dev/test-cluster";
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a slot that only this file writes
  const holder = globalThis as { [key]?: { started?: Promise<SharedCluster>; users: number } };
  holder[key] ??= { users: 0 };
  return holder[key];
}
