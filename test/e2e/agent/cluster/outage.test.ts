import { mkdtemp, readFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { connectKubernetes } from "../../../../src/adapters/kubernetes/connection.ts";
import type { ClusterPort } from "../../../../src/ports/cluster-port.ts";
import {
  CONFIG_MAPS,
  configMap,
  configMapRef,
  errorOf,
  namesIn,
} from "../../../support/cluster/config-maps.ts";
import { KubeClient } from "../../../support/cluster/kube-client.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { makeCertificate } from "../../../support/network/make-certificate.ts";
import { type ControlPlane, startControlPlane } from "../../../support/real/start-control-plane.ts";
import { writeKubeconfig } from "../../../support/real/write-kubeconfig.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { SILENT_LOG, SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";

describeReal("ClusterPort across API server restarts", () => {
  let plane: ControlPlane;
  let admin: KubeClient;

  beforeAll(async () => {
    plane = await startControlPlane({ hasControllers: false });
    admin = new KubeClient(plane.address);
  });

  afterAll(async () => {
    await admin.close();
    await plane.stop();
  });

  test("an outage is reported with the server's address; afterwards a watch relists after an etcd compaction and sees every deletion", async () => {
    const cluster = connect(plane.address.kubeconfig);
    // An older API server is ready before it has created the namespace.
    await eventually("the namespace default exists", async () =>
      admin.create(configMap("default", "kept")).catch(() => undefined),
    );
    await admin.create(configMap("default", "deleted"));
    const watch = cluster.watch({ ...CONFIG_MAPS, namespace: "default" }, () => {});
    await eventually("synced", () => namesIn(watch).join() === "deleted,kept");

    await plane.stopApiServer();
    const error = await errorOf(cluster.read(configMapRef("default", "kept")));
    expect(error.code).toBe("unreachable");
    const lateCluster = connect(plane.address.kubeconfig);
    const discoveryError = await errorOf(lateCluster.findKind({ group: "", kind: "Pod" }));
    expect(`${discoveryError.code}: ${discoveryError.message}`).toContain(
      `unreachable: ${plane.address.url}: the API server cannot`,
    );
    await lateCluster.close();
    await eventually("the watch is unreadable", () => watch.state().kind === "unreadable");
    expect(namesIn(watch)).toEqual(["deleted", "kept"]);

    await plane.startApiServer();
    await admin.delete({
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: "default",
      name: "deleted",
    });
    await admin.create(configMap("default", "new"));
    await plane.compactEtcd();
    await eventually("the watch has caught up", () => namesIn(watch).join() === "kept,new");
    expect(watch.state()).toMatchObject({ kind: "synced", reason: "" });
    await cluster.close();
  });

  test("a wrong token is unauthorized", async () => {
    const path = `${plane.address.folder}/wrong.kubeconfig`;
    const kubeconfig = await writeKubeconfig(path, { ...plane.address, token: "nonsense" });
    const cluster = connect(kubeconfig);
    const error = await errorOf(cluster.list(CONFIG_MAPS));
    expect(`${error.code}: ${error.message}`).toBe(
      "unauthorized: discovery: the API server rejected the credentials",
    );
    await cluster.close();
  });

  test("a server whose certificate is not signed by the configured CA is unreachable", async () => {
    const path = `${plane.address.folder}/other-ca.kubeconfig`;
    const { caFile } = await makeCertificate(await mkdtemp(`${plane.address.folder}/other-ca-`));
    const ca = await readFile(caFile, "utf8");
    const otherKubeconfig = await writeKubeconfig(path, { ...plane.address, ca });
    const cluster = connect(otherKubeconfig);
    const error = await errorOf(cluster.findKind({ group: "", kind: "Pod" }));
    expect(error.code).toBe("unreachable");
    expect(error.message).toContain("the API server cannot be reached");
    await cluster.close();
  });
});

function connect(kubeconfig: string): ClusterPort {
  const { cluster } = connectKubernetes({
    credentials: { kind: "kubeconfig", files: [kubeconfig], context: undefined },
    manager: "lockstep",
    namespace: "lockstep-system",
    holder: "test",
    userAgent: "lockstep/test",
    concurrency: 4,
    log: SILENT_LOG,
    clock: SYSTEM_CLOCK,
  });
  return cluster;
}
