import { connect, createServer, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { afterEach, describe, expect, test } from "vitest";
import { DEFAULTS } from "../../../src/core/config/values/defaults.ts";
import type { PageDocument } from "../../../src/core/report/page-document.ts";
import type { RunningServer } from "../../../src/web/http/listener.ts";
import { type ServerOptions, startServer } from "../../../src/web/http/server.ts";
import { type PageOptions, startPageServer } from "../../../src/web/page-server.ts";
import { startProbesServer } from "../../../src/web/servers.ts";
import { fakeView } from "../../support/agent/fake-view.ts";
import { driftStatus, NOW_MS, stackStatus } from "../../support/documents/status-builder.ts";
import { freePorts } from "../../support/real/free-ports.ts";
import { httpRequest } from "../../support/web/http-request.ts";
import { pageOf, pageStack } from "../../support/web/page-builder.ts";

const LOOPBACK = { host: "127.0.0.1", port: 0 };

const openServers: RunningServer[] = [];

afterEach(async () => {
  await Promise.all(openServers.splice(0).map(async (server) => server.close()));
});

async function startProbes(isReady = true, stuckLoops: readonly string[] = []): Promise<number> {
  const [port] = await freePorts(1);
  const server = await startProbesServer(
    { ...LOOPBACK, port },
    {
      isReady: () => isReady,
      findStuck: () => stuckLoops,
      metrics: {
        text: async () => "lockstep_passes_total 1\n",
        contentType: "text/plain; version=0.0.4",
      },
    },
  );
  openServers.push(server);
  return server.port;
}

const HAS_IPV6 = Object.values(networkInterfaces()).some((addresses) =>
  addresses?.some(({ address }) => address === "::1"),
);

test("the default address of the probes takes IPv4, and IPv6 if the machine has it", async () => {
  const server = await startServer({
    listen: { ...DEFAULTS.probes, port: 0 },
    key: "agent.probes",
    handle: async () => ({ status: 200, contentType: "text/plain", body: "" }),
  });
  openServers.push(server);
  for (const host of ["127.0.0.1", ...(HAS_IPV6 ? ["[::1]"] : [])]) {
    expect((await fetch(`http://${host}:${server.port}/`)).status).toBe(200);
  }
});

async function startPage(): Promise<number> {
  const shop = stackStatus({ drift: [driftStatus("ConfigMap/shop/<b>")] });
  const server = await startPageServer(LOOPBACK, pageOptionsOf(pageOf(pageStack(shop))));
  openServers.push(server);
  return server.port;
}

function pageOptionsOf(document: PageDocument): PageOptions {
  const assets = new Map([
    ["/assets/page.css", { contentType: "text/css; charset=utf-8", body: "p{}" }],
  ]);
  return { view: fakeView(document).view, assets, now: () => NOW_MS };
}

describe("the probes", () => {
  test.each([
    ["GET", "/healthz", true, 200, "ok\n"],
    ["GET", "/healthz", false, 200, "ok\n"],
    ["HEAD", "/healthz", true, 200, ""],
    ["GET", "/readyz", true, 200, "ok\n"],
    ["GET", "/readyz", false, 503, "not ready\n"],
    ["GET", "/readyz?verbose", true, 200, "ok\n"],
    ["GET", "/metrics", true, 200, "lockstep_passes_total 1\n"],
    ["GET", "/", true, 404, "Not found. Available paths: /healthz, /readyz and /metrics.\n"],
    ["POST", "/healthz", true, 405, "Method not allowed. Use GET or HEAD.\n"],
    ["DELETE", "/metrics", true, 405, "Method not allowed. Use GET or HEAD.\n"],
  ] as const)("%s %s (ready: %s) returns %s", async (...[method, path, isReady, status, body]) => {
    const response = await httpRequest(await startProbes(isReady), path, { method });
    expect([response.status, response.body]).toEqual([status, body]);
  });

  test("metrics have the content type of their format", async () => {
    const response = await httpRequest(await startProbes(), "/metrics");
    expect(response.headers["content-type"]).toBe("text/plain; version=0.0.4");
  });

  test("a URL that exceeds the header size limit is refused", async () => {
    const response = await httpRequest(await startProbes(), `/${"x".repeat(20_000)}`);
    expect(response.status).toBe(431);
  });
});

describe("the page", () => {
  test.each([
    ["/", "text/html; charset=utf-8", '<a href="/stacks/shop">'],
    ["/stacks?page=2", "text/html; charset=utf-8", '<a href="/stacks/shop">'],
    ["/stacks?state=&page=", "text/html; charset=utf-8", '<a href="/stacks/shop">'],
    ["/stacks/shop?tab=diagnostics", "text/html; charset=utf-8", "Writes since startup"],
    ["/stacks/shop?tab=drift", "text/html; charset=utf-8", "ConfigMap/<wbr>shop/<wbr>&lt;b&gt;"],
    ["/search?q=%3Cb%3E", "text/html; charset=utf-8", "0 objects match “&lt;b&gt;”"],
    ["/assets/page.css", "text/css; charset=utf-8", "p{}"],
    ["/status.json", "application/json; charset=utf-8", "ConfigMap/shop/<b>"],
  ])("%s is served as %s, with a strict CSP and no CORS header", async (path, type, text) => {
    const response = await httpRequest(await startPage(), path);
    expect([response.status, response.headers["content-type"]]).toEqual([200, type]);
    expect(response.body).toContain(text);
    expect(response.headers["content-security-policy"]).toBe(
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'; require-trusted-types-for 'script'; trusted-types 'none'",
    );
    expect(response.headers["x-content-type-options"]).toBe("nosniff");
    expect(response.headers["access-control-allow-origin"]).toBeUndefined();
  });

  test.each([
    "/assets/",
    "/assets/../package.json",
    "/assets/%2e%2e/package.json",
    "/assets/page.css/",
    "/favicon.ico",
    "/stacks/%E0%A4%A",
    "/stacks/shop/more",
    "/stacks?state=unknown",
    "/stacks?state=failing&page=0",
    "/events?page=/nowhere",
    "//evil.example/",
  ])("%s is not found", async (path) => {
    const response = await httpRequest(await startPage(), path);
    expect([response.status, response.body]).toEqual([
      404,
      "Not found. Available paths: /, /stacks/<name>, /commits/<id>, /edits, /fleet, /search, /events and /status.json.\n",
    ]);
  });

  test.each([
    ["/commits/1a2b3c4/", "/commits/1a2b3c4"],
    ["/stacks/shop/?tab=drift", "/stacks/shop?tab=drift"],
    ["/stacks/", "/stacks"],
  ])("%s leads to %s", async (path, location) => {
    const response = await httpRequest(await startPage(), path);
    expect([response.status, response.headers["location"]]).toEqual([303, location]);
  });

  test.each(["/stacks?state=unknown", "/commits/no-hash", "/nowhere"])(
    "a browser that asks for %s gets a page with a way back",
    async (path) => {
      const headers = { accept: "text/html" };
      const response = await fetch(`http://127.0.0.1:${await startPage()}${path}`, { headers });
      expect(response.status).toBe(404);
      expect(await response.text()).toContain('<a href="/">All stacks</a>');
    },
  );

  test.each([
    ["localhost", 200],
    ["127.0.0.1:9999", 200],
    ["[::1]:8080", 200],
    ["evil.example", 421],
    ["localhost.evil.example", 421],
    ["127.0.0.1.evil.example:8080", 421],
    ["192.168.0.1", 421],
    ["a b", 421],
  ])("a request with the Host header %s gets %s", async (host, status) => {
    const port = await startPage();
    const responses = await Promise.all(
      ["/", "/status.json", "/assets/page.css", "/x"].map(async (path) =>
        httpRequest(port, path, { host }),
      ),
    );
    expect(responses.map((response) => response.status)).toEqual([
      status,
      status,
      status,
      status === 200 ? 404 : status,
    ]);
  });
});

describe("an address that cannot be listened on", () => {
  test("the error for a port in use names the address and the configuration key", async () => {
    const port = await startProbes();
    await expect(
      startPageServer({ host: "127.0.0.1", port }, pageOptionsOf(pageOf())),
    ).rejects.toMatchObject({
      name: "ListenError",
      code: "port-in-use",
      message: `Cannot listen on 127.0.0.1:${port}: the address is already in use; change agent.page in the configuration.`,
    });
  });

  test.each([
    ["192.0.2.1", "no-such-address"],
    ["no-such-host.invalid", "no-such-address"],
  ])("listening on %s fails with %s", async (host, code) => {
    await expect(startPageServer({ host, port: 0 }, pageOptionsOf(pageOf()))).rejects.toMatchObject(
      { name: "ListenError", code },
    );
  });
});

// A server allows 100 connections.
describe("closing connections", () => {
  test("closing the server ends connections with a partial request, and frees the port", async () => {
    const port = await startProbes();
    const sockets = await Promise.all([sendPartialRequest(port), sendPartialRequest(port)]);
    const [server] = openServers.splice(0);
    await server?.close();
    await Promise.all(sockets.map(waitForClose));
    await expect(checkPortIsFree(port)).resolves.toBe("free");
  });

  test("above the connection limit, the oldest connection without a complete request is dropped", async () => {
    const port = await startProbes();
    const sockets: Socket[] = [];
    for (let count = 0; count < 100; count += 1) {
      sockets.push(await sendPartialRequest(port));
    }
    const [first, second] = sockets;
    if (first === undefined || second === undefined) throw new Error("no sockets");
    expect(await httpRequest(port, "/healthz")).toMatchObject({ status: 200 });
    await waitForClose(first);
    expect(second.closed).toBe(false);
    for (const socket of sockets) socket.destroy();
  });

  test("a new connection is dropped while all others are being served", async () => {
    let requestCount = 0;
    const { port } = await startWithHandler(async () => {
      requestCount += 1;
      return new Promise(() => {});
    });
    const sockets = await Promise.all(
      Array.from({ length: 100 }, async () => sendPartialRequest(port)),
    );
    for (const socket of sockets) socket.write("Host: x\r\n\r\n");
    await expect.poll(() => requestCount).toBe(100);
    await expect(httpRequest(port, "/")).rejects.toThrow(/hang up|ECONNRESET/);
    for (const socket of sockets) socket.destroy();
  });

  test("above the connection limit, a connection is kept while its second pipelined request is unanswered", async () => {
    const sendCallbacks: (() => void)[] = [];
    const { port } = await startWithHandler(
      async () =>
        new Promise((resolve) => {
          sendCallbacks.push(() => resolve({ status: 200, contentType: "text/plain", body: "ok" }));
        }),
    );
    const busySocket = await sendPartialRequest(port);
    busySocket.write("Host: x\r\n\r\nGET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
    await expect.poll(() => sendCallbacks.length).toBe(2);
    const first = new Promise((resolve) => busySocket.once("data", resolve));
    sendCallbacks[0]?.();
    await first;
    const sockets = await Promise.all(
      Array.from({ length: 100 }, async () => sendPartialRequest(port)),
    );
    await Promise.race(sockets.map(waitForClose));
    expect(busySocket.closed).toBe(false);
    for (const socket of [busySocket, ...sockets]) socket.destroy();
  });
});

async function startWithHandler(handle: ServerOptions["handle"]): Promise<RunningServer> {
  const server = await startServer({ listen: LOOPBACK, key: "agent.page", handle });
  openServers.push(server);
  return server;
}

async function sendPartialRequest(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.write("GET /healthz HTTP/1.1\r\n", () => resolve(socket));
    });
    socket.on("error", reject);
  });
}

async function waitForClose(socket: Socket): Promise<void> {
  if (socket.closed) return;
  await new Promise<void>((resolve) => {
    socket.once("close", () => resolve());
    socket.resume();
  });
}

async function checkPortIsFree(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.on("error", reject);
    server.listen(port, "127.0.0.1", () => server.close(() => resolve("free")));
  });
}

test("/healthz fails and names a loop that is stuck", async () => {
  const response = await httpRequest(
    await startProbes(true, ["the source loop of stack shop"]),
    "/healthz",
  );
  expect([response.status, response.body.trim()]).toEqual([
    503,
    "stuck: the source loop of stack shop",
  ]);
});
