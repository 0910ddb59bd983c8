import { once } from "node:events";
import { createServer } from "node:http";
import {
  createSecureServer,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type SecureServerOptions,
  type ServerHttp2Session,
} from "node:http2";
import { connect, type Server, type Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { createCertificate } from "../../simulator/src/api/credentials/certificate.ts";
import { CredentialCache } from "../../src/adapters/kubernetes/credentials/cache.ts";
import { ApiClient } from "../../src/adapters/kubernetes/http/client.ts";
import { WATCH_TIMES, WatchStream } from "../../src/adapters/kubernetes/watch/watch-stream.ts";
import { CONFIG_MAPS } from "../support/cluster/config-maps.ts";
import { eventually } from "../support/runner/eventually.ts";

const CERTIFICATE = await createCertificate(Date.now());
const KIND = { group: "", version: "v1", kind: "ConfigMap", plural: "configmaps" };
const EVENT = `${JSON.stringify({ type: "ADDED", object: { metadata: { name: "a" } } })}\n`;

async function listen(server: Server): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

interface Options {
  readonly server?: SecureServerOptions;
  readonly headers?: Record<string, string[]>;
  readonly isDirect?: boolean;
}

/** A server that keeps each response open, behind a proxy whose tunnels a test can break. */
async function start({ server: serverOptions, headers = {}, isDirect = false }: Options = {}) {
  const calls: { request: Http2ServerRequest; response: Http2ServerResponse }[] = [];
  const sessions: ServerHttp2Session[] = [];
  const tunnels: Socket[] = [];
  let connectionCount = 0;
  const options = { ...CERTIFICATE, allowHTTP1: true, ...serverOptions };
  const server = createSecureServer(options, (request, response) => {
    calls.push({ request, response });
    response.write("\n");
  });
  server.on("session", (session) => sessions.push(session));
  server.on("secureConnection", () => (connectionCount += 1));
  const port = await listen(server);
  const proxy = createServer().on("connect", (_, socket: Socket) => {
    const upstream = connect(port, "127.0.0.1");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket.pipe(upstream).pipe(socket);
    for (const each of [socket, upstream]) tunnels.push(each.on("error", () => undefined));
  });
  const proxyUrl = isDirect ? undefined : `http://127.0.0.1:${await listen(proxy)}`;
  const credentials = new CredentialCache(async () => ({
    server: `https://127.0.0.1:${port}`,
    tls: { ca: CERTIFICATE.cert },
    headers,
    proxyUrl,
  }));
  const client = new ApiClient({ credentials, userAgent: "lockstep/test", concurrency: 4 });
  onTestFinished(async () => {
    await client.close();
    for (const each of tunnels) each.destroy();
  });

  async function watch(idleMs = 60_000) {
    const times = { ...WATCH_TIMES, idleMs };
    const stream = new WatchStream({ client, kind: KIND, selection: CONFIG_MAPS, times }, "1");
    const controller = new AbortController();
    const opened = Promise.withResolvers<void>();
    const events: unknown[] = [];
    const listener = { onOpen: opened.resolve, onEvent: (event) => events.push(event) };
    const done = stream.watch(listener, controller.signal);
    await Promise.race([opened.promise, done]);
    const end = done.then(
      () => "ended",
      (error) => error.code,
    );
    return { stream, controller, events, end };
  }
  return { client, calls, sessions, tunnels, watch, connectionCount: () => connectionCount };
}

test.each([
  { name: "HTTP/2", options: { isDirect: true }, watches: 150, connections: 2 },
  { name: "HTTP/2 and a proxy", options: {}, watches: 150, connections: 2 },
  {
    name: "a limit of 5 streams",
    options: { server: { settings: { maxConcurrentStreams: 5 } } },
    watches: 20,
    connections: 4,
  },
  {
    name: "only HTTP/1.1",
    options: { server: { ALPNCallback: () => "http/1.1" } },
    watches: 20,
    connections: 20,
  },
])("with $name, $watches watches use $connections connections", async (row) => {
  const api = await start(row.options);
  const watches = await Promise.all(Array.from({ length: row.watches }, async () => api.watch()));
  for (const { response } of api.calls) response.write(EVENT);
  await eventually("each has the event", () => watches.every(({ events }) => events.length === 1));
  expect(api.connectionCount()).toBe(row.connections);
});

test("an aborted watch ends at the server, and the others go on", async () => {
  const api = await start();
  const [first, second] = [await api.watch(), await api.watch()];
  first.controller.abort();
  await once(api.calls[0].response, "close");
  api.calls[1].response.write(EVENT);
  await eventually("the other has the event", () => second.events.length === 1);
  expect(api.connectionCount()).toBe(1);
});

test("after GOAWAY, open watches go on, and new ones use a new connection", async () => {
  const api = await start();
  const old = await api.watch();
  api.sessions[0].goaway();
  api.calls[0].response.write(EVENT);
  await eventually("the old watch has the event", () => old.events.length === 1);
  const fresh = await api.watch();
  expect(api.connectionCount()).toBe(2);
  api.calls[0].response.end();
  expect(await old.end).toBe("ended");
  api.calls[1].response.write(EVENT);
  await eventually("the new watch has the event", () => fresh.events.length === 1);
});

test.each([
  { name: "a connection", hasGoaway: false },
  { name: "a connection and its predecessor", hasGoaway: true },
])("the reset of $name ends each watch, and repeats none", async ({ hasGoaway }) => {
  const api = await start();
  const first = await api.watch();
  if (hasGoaway) api.sessions[0].goaway();
  api.calls[0].response.write(EVENT);
  await eventually("the event has arrived", () => first.events.length === 1);
  const second = await api.watch();
  api.tunnels.at(-2).resetAndDestroy();
  expect(await second.end).toBe("unreachable");
  await api.watch();
  if (hasGoaway) api.tunnels[0].resetAndDestroy();
  await first.end;
  expect(first.stream.canResume).toBe(true);
  await api.watch();
  expect(api.calls).toHaveLength(4);
});

test("a watch that times out is not reopened on the silent connection", async () => {
  const api = await start();
  await api.watch();
  const watch = await api.watch(200);
  for (const each of api.tunnels) each.unpipe();
  expect(await watch.end).toBe("unreachable");
  await api.watch();
  expect(api.connectionCount()).toBe(2);
});

test("an unanswered ping ends the watches, which then need a new list", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const api = await start();
  const watch = await api.watch();
  for (const each of api.tunnels) each.unpipe();
  vi.advanceTimersByTime(60_000);
  expect(await watch.end).toBe("unreachable");
  expect(watch.stream.canResume).toBe(false);
  await api.watch();
});

test("a log that is not read holds up no watch", async () => {
  const api = await start();
  const watch = await api.watch();
  await api.client.openLog({ path: "/log", idleMs: 60_000, signal: watch.controller.signal });
  expect(api.calls[1].request.httpVersion).toBe("1.1");
  api.calls[1].response.write(Buffer.alloc(4_000_000));
  api.calls[0].response.write(EVENT);
  await eventually("the watch has the event", () => watch.events.length === 1);
});

test("a watch sends each impersonated group in its own header", async () => {
  const api = await start({ headers: { "impersonate-group": ["dev", "ops"] } });
  await api.watch();
  expect(api.calls[0].request.rawHeaders).toEqual(expect.arrayContaining(["dev", "ops"]));
});
