import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { createServer } from "node:https";
import { createCertificate } from "../../../simulator/src/api/credentials/certificate.ts";
import { freePorts } from "../real/free-ports.ts";
import type { KubeClient } from "./kube-client.ts";

/**
 * Answers the API server's requests for the logs of the node `fake`, which has no kubelet.
 * @returns a function that stops it.
 */
export async function serveKubeletLogs(
  admin: KubeClient,
  write: (response: ServerResponse) => void,
): Promise<() => void> {
  const [port = 0] = await freePorts(1);
  const server = createServer(await createCertificate(Date.now()), (_, response) =>
    write(response),
  );
  await once(server.listen(port, "127.0.0.1"), "listening");
  const status = {
    addresses: [{ type: "InternalIP", address: "127.0.0.1" }],
    daemonEndpoints: { kubeletEndpoint: { Port: port } },
  };
  const node = { apiVersion: "v1", kind: "Node", name: "fake" };
  await admin.patch(node, { merge: { status } }, { subresource: "status" });
  return () => {
    server.close();
    server.closeAllConnections();
  };
}
