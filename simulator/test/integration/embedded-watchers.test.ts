import { connect } from "node:tls";
import { expect, test } from "vitest";
import { requestCluster } from "../../../test/support/embedded/raw-request.ts";
import { suiteSize } from "../../../test/support/runner/soak.ts";
import { type EmbeddedCluster, startEmbeddedCluster } from "../../src/embedded-cluster.ts";

const CONFIG_MAPS_PATH = "/api/v1/namespaces/default/configmaps";

/**
 * The number of watches. With the 200 of a full soak run, the server would exceed its memory budget
 * if it copied each event for each watch.
 */
const WATCHERS = suiteSize({ sample: 10, soak: 200 });

test("clients that do not read their watches do not block other requests", async () => {
  const cluster = await startEmbeddedCluster({
    folder: undefined,
    listen: { host: "127.0.0.1", port: 0 },
    // Run only kube-apiserver's built-in controllers.
    controllers: "api-server",
  });
  await applyLargeConfigMap(cluster);
  const { hostname, port } = new URL(cluster.url);
  const head = `GET ${CONFIG_MAPS_PATH}?watch=true&fieldSelector=metadata.name%3Dbig HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${cluster.token}\r\n\r\n`;
  const sockets = Array.from({ length: WATCHERS }, () =>
    connect({ host: hostname, port: Number(port), ca: cluster.ca, servername: "localhost" }),
  );
  await Promise.all(
    sockets.map(async (socket) => {
      socket.on("error", () => {});
      socket.write(head);
      // The watch has started once the response headers arrive.
      await new Promise((resolve) => socket.once("data", resolve));
      socket.pause();
    }),
  );
  const statuses: number[] = [];
  for (let count = 0; count < 6; count += 1) {
    statuses.push(await applyLargeConfigMap(cluster));
  }
  expect(statuses).toEqual([200, 200, 200, 200, 200, 200]);
  for (const socket of sockets) socket.destroy();
  await cluster.close();
});

/** Goes into the ConfigMap, so that every apply changes it and causes a watch event. */
let applyCount = 0;

async function applyLargeConfigMap(cluster: EmbeddedCluster): Promise<number> {
  applyCount += 1;
  const data = { a: "x".repeat(900_000), b: String(applyCount) };
  const { status } = await requestCluster(cluster, {
    path: `${CONFIG_MAPS_PATH}/big?fieldManager=m`,
    method: "PATCH",
    headers: { "content-type": "application/apply-patch+yaml" },
    body: JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "big" }, data }),
  });
  return status;
}
