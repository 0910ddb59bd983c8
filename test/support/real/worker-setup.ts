import tls from "node:tls";
import { afterAll } from "vitest";
import { KubeClient } from "../cluster/kube-client.ts";
import { admin, provideCluster } from "../cluster/real-cluster.ts";
import { installElasticCrds } from "./install-elastic-crds.ts";
import { deleteLeftoverCrds } from "./leftover-crds.ts";
import { startControlPlane } from "./start-control-plane.ts";

// Prefers X25519, because the tests open thousands of loopback connections. Some systems default to
// P-384, which triples the cost of a handshake.
tls.DEFAULT_ECDH_CURVE = "X25519:P-256:P-384";

// Each worker has its own control plane, which `watchdog.ts` removes when the worker exits. A
// shared one would collect the objects and CRDs of all tests. That would slow down every new stack,
// because it lists every kind to find its own objects.
await provideCluster(async () => {
  const { address } = await startControlPlane();
  const client = new KubeClient(address, "worker-setup/1");
  await installElasticCrds(client);
  await client.close();
  return address;
});

afterAll(async () => deleteLeftoverCrds(admin()));
