import { KubeClient } from "../support/cluster/kube-client.ts";
import { provideCluster } from "../support/cluster/real-cluster.ts";
import { installElasticCrds } from "./install-elastic-crds.ts";
import { startControlPlane } from "./start-control-plane.ts";

// Each worker has its own control plane, which the watchdog removes when the worker exits. A new stack searches every kind
// for its members, so on a single shared one the objects and CRDs of earlier tests would slow all later tests.
await provideCluster(async () => {
  const { address } = await startControlPlane();
  const admin = new KubeClient(address, "worker-setup/1");
  await installElasticCrds(admin);
  await admin.close();
  return address;
});
