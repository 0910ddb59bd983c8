import type { TestProject } from "vitest/node";
import type { KubeAddress } from "../../../test/support/cluster/kube-client.ts";
import { startBareEmbedded } from "../../../test/support/embedded/start-bare-embedded.ts";
import type { ClusterAddress } from "../../../test/support/real/cluster-address.ts";
import { startControlPlane } from "../../../test/support/real/start-control-plane.ts";

declare module "vitest" {
  export interface ProvidedContext {
    bareCluster: ClusterAddress;
    bareEmbedded: KubeAddress;
  }
}

/** Starts a real and an embedded API server. Neither has controllers, so only the tests write. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const plane = await startControlPlane({ hasControllers: false });
  const embedded = await startBareEmbedded();
  const { url, token, ca } = embedded;
  project.provide("bareCluster", plane.address);
  project.provide("bareEmbedded", { url, token, ca });
  return async () => {
    await embedded.close();
    await plane.stop();
  };
}
