import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { get, type RequestOptions } from "node:https";
import { connect as connectPlain, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { type RawRequest, requestCluster } from "../../../test/support/embedded/raw-request.ts";
import { watchLines } from "../../../test/support/embedded/watch-lines.ts";
import { type EmbeddedCluster, startEmbeddedCluster } from "../../src/embedded-cluster.ts";

const LISTEN = { host: "127.0.0.1", port: 0 };
const CONFIG_MAPS_PATH = "/api/v1/namespaces/default/configmaps";
const JSON_TYPE = { "content-type": "application/json" };

let cluster: EmbeddedCluster;
const internalErrors: unknown[] = [];

beforeAll(async () => {
  cluster = await start();
});

afterAll(async () => {
  await cluster.close();
});

async function start(
  options: Partial<Parameters<typeof startEmbeddedCluster>[0]> = {},
): Promise<EmbeddedCluster> {
  return startEmbeddedCluster({
    folder: undefined,
    listen: LISTEN,
    // Run only kube-apiserver's built-in controllers.
    controllers: "api-server",
    onInternalError: (error) => internalErrors.push(error),
    ...options,
  });
}

/**
 * Sends a request, and returns the response's status, content type and message on one line, such as
 * `404 text/plain 404 page not found`. A JSON body without a message shows as `ok`.
 */
async function summarizeResponse(request: RawRequest): Promise<string> {
  const { status, headers, body } = await requestCluster(cluster, request);
  const [type = ""] = String(headers["content-type"] ?? "").split(";");
  const text = type === "application/json" ? (textAt(parseObject(body), "message") ?? "ok") : body;
  return `${status} ${type} ${text.trim()}`;
}

function parseObject(body: string): JsonObject {
  const value: unknown = JSON.parse(body);
  return isJsonObject(value) ? value : {};
}

async function create(name: string, labels: JsonObject = {}): Promise<void> {
  const body = JSON.stringify({ metadata: { name, labels }, data: { a: "1" } });
  const response = await requestCluster(cluster, {
    path: CONFIG_MAPS_PATH,
    method: "POST",
    headers: JSON_TYPE,
    body,
  });
  expect(response.status).toBe(201);
}

// Columns: title, token. `<first half>` stands for half of the real token, which is unknown until
// the cluster starts.
test.each([
  ["no token", ""],
  ["a wrong token", "0".repeat(64)],
  ["half of the token", "<first half>"],
])("%s is rejected, even for /version", async (_, token) => {
  const sent = token === "<first half>" ? cluster.token.slice(0, 32) : token;
  expect(await summarizeResponse({ path: "/version", token: sent })).toBe(
    "401 application/json Unauthorized",
  );
});

test.each([
  ["/version", "200 application/json ok"],
  ["/foo", "404 text/plain 404 page not found"],
  ["/%zz", "400 text/plain 400 Bad Request"],
  [`${CONFIG_MAPS_PATH}/__proto__`, '404 application/json configmaps "__proto__" not found'],
  ["/api/v1/__proto__", "404 application/json the server could not find the requested resource"],
  ["/readyz", "200 text/plain ok"],
])("GET %s responds with %s", async (path, expected) => {
  expect(await summarizeResponse({ path })).toBe(expected);
});

const TOO_LARGE = "413 application/json Request entity too large: limit is 3145728";

test.each<[string, Readonly<Record<string, string>>]>([
  ["has a Content-Length", {}],
  ["is chunked", { "transfer-encoding": "chunked" }],
])("a body of 100 MB that %s is rejected and not kept in memory", async (_, headers) => {
  const body = Buffer.alloc(100_000_000, "a");
  const before = process.memoryUsage().arrayBuffers;
  const request = {
    path: CONFIG_MAPS_PATH,
    method: "POST",
    headers: { ...JSON_TYPE, ...headers },
    body,
  };
  expect(await summarizeResponse(request)).toBe(TOO_LARGE);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(50_000_000);
});

test("an oversized body with Expect: 100-continue is rejected before it is sent", async () => {
  const { hostname, port } = new URL(cluster.url);
  const socket = connect({ host: hostname, port: Number(port), ca: cluster.ca });
  const head = [
    `POST ${CONFIG_MAPS_PATH} HTTP/1.1`,
    "Host: x",
    `Authorization: Bearer ${cluster.token}`,
    "Content-Type: application/json",
    "Content-Length: 100000000",
    "Expect: 100-continue",
    "",
    "",
  ];
  socket.write(head.join("\r\n"));
  const statusLine = await new Promise<string>((resolve) => {
    socket.once("data", (data: Buffer) => resolve(data.toString("utf8").slice(0, 12)));
  });
  socket.destroy();
  expect(statusLine).toBe("HTTP/1.1 413");
});

test("accepts and returns YAML", async () => {
  const response = await requestCluster(cluster, {
    path: CONFIG_MAPS_PATH,
    method: "POST",
    headers: { "content-type": "application/yaml", accept: "application/yaml" },
    body: "metadata: {name: yaml}\ndata:\n  a: 'yes'\n",
  });
  expect(response.status).toBe(201);
  expect(response.headers["content-type"]).toBe("application/yaml");
  expect(response.body).toContain('data:\n  a: "yes"\n');
});

test("warnings are sent as headers, whatever characters they contain", async () => {
  const body = JSON.stringify({ metadata: { name: "warned" }, "ünknown\n": 1 });
  const response = await requestCluster(cluster, {
    path: CONFIG_MAPS_PATH,
    method: "POST",
    headers: JSON_TYPE,
    body,
  });
  expect(response.status).toBe(201);
  expect(Buffer.from(String(response.headers["warning"]), "latin1").toString("utf8")).toContain(
    'unknown field \\"ünknown',
  );
});

test("a watch sends existing objects, then changes, and ends at its timeout", async () => {
  await create("watched-a", { watch: "me" });
  const watch = watchLines(
    cluster,
    `${CONFIG_MAPS_PATH}?watch=true&labelSelector=watch%3Dme&timeoutSeconds=1&allowWatchBookmarks=true`,
  );
  await watch.untilCount(2);
  await create("watched-b", { watch: "me" });
  await create("other");
  // `BOOKMARK end` is the bookmark that follows the initial events.
  expect(await watch.ended).toBe("ADDED watched-a, BOOKMARK end, ADDED watched-b");
});

test("the server shuts down despite an open watch and an idle connection", async () => {
  const server = await start();
  const { hostname, port } = new URL(server.url);
  const idle = connect({ host: hostname, port: Number(port), ca: server.ca });
  await new Promise<void>((resolve) => {
    idle.once("secureConnect", resolve);
  });
  const watch = watchLines(server, `${CONFIG_MAPS_PATH}?watch=true&resourceVersion=0`);
  // Wait until the watch has started.
  await watch.untilCount(0);
  // A paused socket may not notice that the server has closed it.
  idle.resume();
  await server.close();
  await watch.ended;
  await expect.poll(() => idle.closed).toBe(true);
});

test("a client that does not read its watch is disconnected", async () => {
  const server = await start();
  const { hostname, port } = new URL(server.url);
  const path = `${CONFIG_MAPS_PATH}?watch=true`;
  const statusAtDisconnect = new Promise((resolve, reject) => {
    const request = get({ ...requestOptions(server, path), host: hostname, port }, (response) => {
      response.pause();
      response.on("close", () => resolve(response.statusCode));
      void flood(server).then(() => response.resume(), reject);
    });
    request.on("error", () => resolve(request.res?.statusCode));
  });
  expect(await statusAtDisconnect).toBe(200);
  await server.close();
});

/** Writes more data than the server buffers for a watch whose client does not read. */
async function flood(server: EmbeddedCluster): Promise<void> {
  const data = { a: "x".repeat(900_000) };
  for (let index = 0; index < 30; index += 1) {
    const body = JSON.stringify({ metadata: { name: `big-${index}` }, data });
    await requestCluster(server, {
      path: CONFIG_MAPS_PATH,
      method: "POST",
      headers: JSON_TYPE,
      body,
    });
  }
}

test("plain HTTP or stray bytes on the TLS port do not affect the server", async () => {
  const { hostname, port } = new URL(cluster.url);
  for (const text of ["GET / HTTP/1.1\r\n\r\n", "\u0000\u0001\u0002"]) {
    await new Promise<void>((resolve) => {
      const socket = connectPlain(Number(port), hostname, () => socket.end(text));
      socket.on("close", () => resolve());
      socket.on("error", () => resolve());
      socket.resume();
    });
  }
  expect(await summarizeResponse({ path: "/readyz" })).toBe("200 text/plain ok");
});

test("startup fails with an error code if the port is in use or the host is not loopback", async () => {
  const portHolder = createServer();
  await new Promise<void>((resolve) => {
    portHolder.listen(0, "127.0.0.1", resolve);
  });
  const address = portHolder.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const inUse = start({ listen: { host: "127.0.0.1", port } });
  await expect(inUse).rejects.toMatchObject({ code: "port-in-use" });
  portHolder.close();
  const nonLocal = start({ listen: { host: "0.0.0.0", port: 0 } });
  await expect(nonLocal).rejects.toMatchObject({ code: "no-such-address" });
});

test("a restart keeps the objects, the certificate and the token", async () => {
  const folder = mkdtempSync(join(tmpdir(), "lockstep-embedded-"));
  const kubeconfig = join(folder, "kubeconfig");
  const first = await start({ folder, kubeconfig });
  const body = JSON.stringify({ metadata: { name: "kept" } });
  await requestCluster(first, { path: CONFIG_MAPS_PATH, method: "POST", headers: JSON_TYPE, body });
  await first.close();
  const second = await start({ folder, kubeconfig });
  expect(second.token === first.token && second.ca === first.ca).toBe(true);
  expect((await requestCluster(second, { path: `${CONFIG_MAPS_PATH}/kept` })).status).toBe(200);
  expect((statSync(kubeconfig).mode & 0o777).toString(8)).toBe("600");
  expect(objectAt(parseObject(readFileSync(kubeconfig, "utf8")))?.["current-context"]).toBe(
    "lockstep",
  );
  await second.close();
  rmSync(folder, { recursive: true });
});

test("none of the requests in this file caused an internal error", () => {
  expect(internalErrors).toEqual([]);
});

function requestOptions(server: EmbeddedCluster, path: string): RequestOptions {
  const headers = { authorization: `Bearer ${server.token}` };
  return { path, headers, ca: server.ca, agent: false };
}
