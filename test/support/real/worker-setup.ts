import tls from "node:tls";
import { afterAll } from "vitest";
import { KubeClient } from "../cluster/kube-client.ts";
import { admin, provideCluster } from "../cluster/real-cluster.ts";
import { installElasticCrds } from "./install-elastic-crds.ts";
import { deleteLeftoverCrds } from "./leftover-crds.ts";
import { startControlPlane } from "./start-control-plane.ts";

// The tests open thousands of loopback connections. Some systems prefer P-384, which triples the cost of a handshake.
tls.DEFAULT_ECDH_CURVE = "X25519:P-256:P-384";

// Each worker has its own control plane, which `watchdog.js` removes when the worker exits. A new
// stack searches every kind for its members, so on one control plane for all workers, the objects and
// CRDs of earlier tests would slow all later tests.
await provideCluster(async () => {
  const { address } = await startControlPlane();
  const client = new KubeClient(address, "worker-setup/1");
  await installElasticCrds(client);
  await client.close();
  return address;
});

afterAll(async () => deleteLeftoverCrds(admin()));
