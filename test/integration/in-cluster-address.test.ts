import { once } from "node:events";
import { createServer } from "node:https";
import { networkInterfaces } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { createCertificate } from "../../simulator/src/api/credentials/certificate.ts";
import { connectKubernetes } from "../../src/adapters/kubernetes/connection.ts";
import { folderWith } from "../support/stack/render-stack.ts";
import { SILENT_LOG, SYSTEM_CLOCK } from "../support/time/system-ports.ts";

const LOOPBACK_ADDRESSES = Object.values(networkInterfaces())
  .flatMap((each = []) => each.map(({ address }) => address))
  .filter((address) => address === "127.0.0.1" || address === "::1");

/** Sends a request to a server on `listen`. Its certificate covers 127.0.0.1 and ::1. @returns the logins that it saw. */
async function connectFromPod(host: string, listen = host): Promise<readonly unknown[]> {
  const tls = await createCertificate(Date.now());
  const logins = new Set<unknown>();
  const server = createServer(tls, ({ headers }, response) => {
    logins.add(headers.authorization);
    response.writeHead(200, { "content-type": "application/json" });
    response.end(JSON.stringify({ status: { allowed: true } }));
  });
  await once(server.listen(0, listen), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const address = server.address();
  const env = {
    KUBERNETES_SERVICE_HOST: host,
    KUBERNETES_SERVICE_PORT: String(typeof address === "object" && address?.port),
    LOCKSTEP_SERVICE_ACCOUNT_DIR: await folderWith({ token: "token", "ca.crt": tls.cert }),
  };
  const { inspector } = connectKubernetes({
    host: { env },
    credentials: { kind: "in-cluster" },
    manager: "lockstep",
    namespace: "default",
    holder: "pod",
    userAgent: "lockstep/test",
    concurrency: 1,
    log: SILENT_LOG,
    clock: SYSTEM_CLOCK,
  });
  await inspector.isAllowed(
    { group: "", resource: "pods", namespace: "", name: "", verb: "get" },
    undefined,
  );
  return [...logins];
}

test.for(LOOPBACK_ADDRESSES)("a pod reaches the API server at %s over TLS", async (host) => {
  expect(await connectFromPod(host)).toEqual(["Bearer token"]);
});

test.runIf(LOOPBACK_ADDRESSES.includes("::1"))(
  "a certificate for other addresses is refused",
  async () => {
    await expect(connectFromPod("::ffff:127.0.0.1", "127.0.0.1")).rejects.toThrow(/certificate/);
  },
);
