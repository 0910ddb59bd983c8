import { once } from "node:events";
import { copyFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, type RequestListener, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ClientClosedError, HttpClient } from "../../../../src/adapters/http/client.ts";
import { CaFileError } from "../../../../src/adapters/http/connections.ts";
import { makeCertificate } from "../../../support/network/make-certificate.ts";

const GET_REQUEST = { method: "GET", headers: {}, signal: new AbortController().signal } as const;

test("a redirect is followed only with followRedirect, and headers are built for the new host", async () => {
  const target = await serve((request, response) => response.end(request.headers["x-host"]));
  const url = await serve((_, response) =>
    response.writeHead(307, { location: target.href }).end(),
  );
  const client = openClient();
  expect((await client.send({ ...GET_REQUEST, url })).status).toBe(307);

  const response = await client.send({
    ...GET_REQUEST,
    url,
    headers: async ({ host }) => ({ "x-host": host }),
    async followRedirect(redirect) {
      if (redirect.status !== 307) return undefined;
      await redirect.discard();
      return target;
    },
  });
  expect([response.url, String(await response.read(100))]).toEqual([target, target.host]);
});

test("a body may reach the size limit, but not exceed it", async () => {
  const url = await serve((_, response) => response.end("12345"));
  const client = openClient();
  expect(String(await (await client.send({ ...GET_REQUEST, url })).read(5))).toBe("12345");
  expect(await (await client.send({ ...GET_REQUEST, url })).read(4)).toBeUndefined();
});

test("a CA file that was missing is read again for the next request", async () => {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-ca-"));
  onTestFinished(async () => await rm(folder, { recursive: true }));
  const url = await serve((_, response) => response.end());
  const client = openClient(join(folder, "ca.pem"));
  await expect(client.send({ ...GET_REQUEST, url })).rejects.toThrow(CaFileError);
  await writeFile(join(folder, "ca.pem"), "");
  expect((await client.send({ ...GET_REQUEST, url })).status).toBe(200);
});

test("a rotated CA file takes effect, and a request in flight still finishes", async () => {
  const [before, after] = await Promise.all([serveWithOwnCa(), serveWithOwnCa()]);
  const client = openClient(before.caFile);
  const inFlight = await client.send({ ...GET_REQUEST, url: before.url });
  await expect(client.send({ ...GET_REQUEST, url: after.url })).rejects.toThrow("self-signed");
  await copyFile(after.caFile, before.caFile);
  expect((await client.send({ ...GET_REQUEST, url: after.url })).status).toBe(200);
  await expect(client.send({ ...GET_REQUEST, url: before.url })).rejects.toThrow("self-signed");
  before.responses[0]?.end(" and end");
  expect(String(await inFlight.read(100))).toBe("start and end");
});

test("the client closes despite an unread body, and then rejects requests", async () => {
  const url = await serve((_, response) => response.write("unfinished"));
  const client = openClient();
  await client.send({ ...GET_REQUEST, url });
  await client.close();
  await expect(client.send({ ...GET_REQUEST, url })).rejects.toThrow(ClientClosedError);
});

function openClient(caFile?: string): HttpClient {
  const withoutProxy = { httpsProxy: undefined, noProxy: undefined };
  const client = new HttpClient({ ...withoutProxy, caFile, connectTimeoutMs: 10_000 });
  onTestFinished(async () => await client.close());
  return client;
}

async function serve(listener: RequestListener): Promise<URL> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const address = server.address();
  return new URL(`http://127.0.0.1:${typeof address === "object" ? address?.port : ""}/`);
}

/** Its responses stay unfinished. */
async function serveWithOwnCa() {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-ca-"));
  onTestFinished(async () => await rm(folder, { recursive: true }));
  const { caFile, keyFile } = await makeCertificate(folder);
  const responses: ServerResponse[] = [];
  const tls = { cert: await readFile(caFile), key: await readFile(keyFile) };
  const server = createTlsServer(tls, (_, response) => {
    responses.push(response);
    response.write("start");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const address = server.address();
  const url = new URL(`https://127.0.0.1:${typeof address === "object" ? address?.port : ""}/`);
  return { url, caFile, responses };
}
