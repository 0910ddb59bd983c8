import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  fetchWithHostName,
  queryServer,
  type RequestOptions,
  resolvingTo,
  SERVER_PASSWORD,
} from "../support/network/external-query.ts";
import {
  respondWithJson,
  respondWithStatus,
  respondWithVersion,
  startVersionServer,
  type VersionServer,
} from "../support/network/version-server.ts";

const KIBANA = "Kibana.kibana.k8s.elastic.co";
const VERSION_RESULT = { kind: "version", version: "9.1.0" };

describe("querying a target outside the cluster", () => {
  test("sends basic authentication to the root of Elasticsearch", async () => {
    const server = await startVersionServer();
    server.handle = respondWithVersion("9.1.0");
    expect(await queryServer(server)).toEqual(VERSION_RESULT);
    const basic = Buffer.from(`elastic:${SERVER_PASSWORD}`, "utf8").toString("base64");
    expect(server.requests).toEqual([`/ Basic ${basic}`]);
  });

  test("sends an API key to Kibana's status endpoint, below the URL's path", async () => {
    const server = await startVersionServer();
    server.handle = respondWithVersion("9.1.0");
    // The data of the Secret that holds the target's address and credentials.
    const secretValues = {
      url: `https://127.0.0.1:${server.port}/kibana/`,
      "api-key": "aGVsbG8=\n",
    };
    expect(await queryServer(server, { kind: KIBANA, secretValues })).toEqual(VERSION_RESULT);
    expect(server.requests).toEqual(["/kibana/api/status ApiKey aGVsbG8="]);
  });

  test.each([
    ["200 without a version", respondWithJson({ status: "ok" }), "no-version"],
    [
      "200 with the password in the version",
      respondWithVersion(`9.1.0-${SERVER_PASSWORD}`),
      "no-version",
    ],
    ["200 with an HTML page", respondWithText("<html>"), "no-version"],
    [
      "200 with a compressed body",
      respondWithStatus(200, { "content-encoding": "gzip" }),
      "no-version",
    ],
    ["202", respondWithStatus(202), "other-status"],
    ["301", respondWithStatus(301, { location: "/" }), "redirected"],
    [
      "307 to another host",
      respondWithStatus(307, { location: "https://es.example/" }),
      "redirected",
    ],
    ["401", respondWithStatus(401, { "www-authenticate": "Basic" }), "unauthorized"],
    ["403", respondWithStatus(403), "forbidden"],
    ["404", respondWithStatus(404), "other-status"],
    ["503", respondWithStatus(503), "other-status"],
    ["a body of 70 KiB", respondWithText(largeBody(70)), "too-large"],
    ["an unfinished body of 70 KiB", respondWithUnfinishedBody, "too-large"],
    ["a redirect with an unfinished body", redirectWithUnfinishedBody, "redirected"],
    ["no response", () => undefined, "timed-out"],
    ["a partial response", respondPartially, "timed-out"],
    ["a dropped connection", dropConnection, "not-connected"],
    [
      "headers of 20 KiB",
      respondWithStatus(200, { "x-long": "x".repeat(20_000) }),
      "not-connected",
    ],
  ] as const)("%s makes the target unreachable", async (_name, handle, errorCode) => {
    const server = await startVersionServer();
    server.handle = handle;
    expect(await queryServer(server, { timeoutMs: 700 })).toEqual({
      kind: "unreachable",
      error: errorCode,
    });
    expect(server.requests).toHaveLength(1);
  });

  test("reads a response of up to 64 KiB", async () => {
    const server = await startVersionServer();
    server.handle = respondWithText(largeBody(63));
    expect(await queryServer(server)).toEqual(VERSION_RESULT);
  });

  test("times out on a response that trickles in", async () => {
    const server = await startVersionServer();
    server.handle = (_request, response) => {
      response.write("{");
      const timer = setInterval(() => response.write(" "), 50);
      response.on("close", () => clearInterval(timer));
    };
    expect(await queryServer(server, { timeoutMs: 500 })).toMatchObject({ error: "timed-out" });
  });

  test("aborting the signal ends the request", async () => {
    const server = await startVersionServer();
    server.handle = () => undefined;
    const controller = new AbortController();
    const result = queryServer(server, { timeoutMs: 60_000, signal: controller.signal });
    await expect.poll(() => server.requests.length).toBe(1);
    controller.abort();
    expect(await result).toMatchObject({ error: "timed-out" });
  });
});

describe("TLS", () => {
  test.each([
    ["another server's CA", otherServerCa, "tls-failed"],
    ["no CA, so only the default roots", noCa, "tls-failed"],
    ["an invalid CA certificate", brokenCa, "bad-ca"],
  ] as const)("with %s, no request is sent", async (_name, caOf, errorCode) => {
    const server = await startVersionServer();
    server.handle = respondWithVersion("9.1.0");
    const secretValues = { "ca.crt": await caOf() };
    expect(await queryServer(server, { secretValues })).toEqual({
      kind: "unreachable",
      error: errorCode,
    });
    expect(server.requests).toEqual([]);
  });

  test("verifies certificates even with NODE_TLS_REJECT_UNAUTHORIZED=0", async () => {
    vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0");
    onTestFinished(() => {
      vi.unstubAllEnvs();
    });
    const server = await startVersionServer();
    expect(await queryServer(server, { secretValues: { "ca.crt": "" } })).toMatchObject({
      error: "tls-failed",
    });
  });

  test("connects to the checked address, and rejects a host name that is not in the certificate", async () => {
    const server = await startVersionServer();
    server.handle = respondWithVersion("9.1.0");
    expect([
      await fetchWithHostName(server, "localhost"),
      await fetchWithHostName(server, "es.example"),
      server.requests.length,
    ]).toEqual(["9.1.0", "tls-failed", 1]);
  });

  test("rejects a server without TLS", async () => {
    const server = await startVersionServer();
    const plain = createServer((socket) => socket.end("HTTP/1.1 200 OK\r\n\r\n"));
    await new Promise<void>((resolve) => {
      plain.listen(0, "127.0.0.1", resolve);
    });
    onTestFinished(() => {
      plain.close();
    });
    const address = plain.address();
    const port = typeof address === "object" && address !== null ? address.port : 0;
    const url = `https://127.0.0.1:${port}`;
    expect(
      await queryServer(server, { secretValues: { url }, allow: ["127.0.0.1"] }),
    ).toMatchObject({
      error: "tls-failed",
    });
  });
});

describe("the allow list", () => {
  test.each<readonly [string, RequestOptions, string]>([
    ["a host that is not listed", { allow: ["es.example"] }, "not-allowed"],
    ["another port", { allow: ["127.0.0.1:1"] }, "not-allowed"],
    ["an empty allow list", { allow: [] }, "not-allowed"],
    [
      "a name that resolves to loopback",
      { host: "localhost", allow: ["localhost"] },
      "address-refused",
    ],
    [
      "a name that resolves to loopback, even if the address is listed",
      { host: "localhost", allow: ["localhost", "127.0.0.1"] },
      "address-refused",
    ],
    [
      "a name with one forbidden address of two",
      resolvingTo("198.51.100.7", "::1"),
      "address-refused",
    ],
    ["a name that resolves to the API server", resolvingTo("192.0.2.80"), "address-refused"],
    [
      "a name that resolves to the API server's IPv4-mapped address",
      resolvingTo("::ffff:192.0.2.80"),
      "address-refused",
    ],
    ["a name that does not resolve", { ...resolvingTo(), resolve: failLookup }, "not-resolved"],
    [
      "a DNS server that does not respond",
      { ...resolvingTo(), resolve: hangLookup, timeoutMs: 300 },
      "timed-out",
    ],
    ["a plain HTTP URL", { secretValues: { url: "http://127.0.0.1" } }, "bad-url"],
    ["credentials in the URL", { secretValues: { url: "https://a:b@127.0.0.1" } }, "bad-url"],
    ["a URL with a query", { secretValues: { url: "https://127.0.0.1/?a" } }, "bad-url"],
    ["no URL", { secretValues: { url: "" } }, "no-credentials"],
    ["no password", { secretValues: { password: "" } }, "no-credentials"],
    [
      "an API key that is invalid in a header",
      { secretValues: { "api-key": "a\r\nb", password: "" } },
      "no-credentials",
    ],
    ["a kind that has no version", { kind: "Deployment.apps" }, "unknown-kind"],
  ])("with %s, the query fails without a request", async (_name, options, errorCode) => {
    const server = await startVersionServer();
    server.handle = respondWithVersion("9.1.0");
    expect(await queryServer(server, options)).toEqual({ kind: "unreachable", error: errorCode });
    expect(server.requests).toEqual([]);
  });
});

async function failLookup(): Promise<never> {
  throw Object.assign(new Error("no such name"), { code: "ENOTFOUND" });
}

async function hangLookup(): Promise<never> {
  return new Promise<never>(() => undefined);
}

function respondWithText(text: string): VersionServer["handle"] {
  return (_request, response) => {
    response.end(text);
  };
}

function largeBody(kibibytes: number): string {
  return JSON.stringify({ version: { number: "9.1.0" }, padding: "x".repeat(kibibytes * 1024) });
}

function respondWithUnfinishedBody(_request: unknown, response: ServerResponse): void {
  response.write(largeBody(70));
}

function redirectWithUnfinishedBody(_request: unknown, response: ServerResponse): void {
  response.writeHead(302, { location: "/" });
  response.write("x".repeat(70_000));
}

function respondPartially(_request: unknown, response: ServerResponse): void {
  response.write(`{"version":`);
}

function dropConnection(request: IncomingMessage): void {
  request.socket.destroy();
}

async function otherServerCa(): Promise<string> {
  return (await startVersionServer()).ca;
}

async function noCa(): Promise<string> {
  return "";
}

async function brokenCa(): Promise<string> {
  return "-----BEGIN CERTIFICATE-----\nAAAA\n";
}
