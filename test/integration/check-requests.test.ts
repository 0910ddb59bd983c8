import { expect, test } from "vitest";
import { serve } from "../support/network/chart-servers.ts";
import { askOnce } from "../support/network/check-request.ts";
import { respondWithStatus, startVersionServer } from "../support/network/version-server.ts";

test("an HTTP check sends its path and parameters, reads no body and follows no redirect", async () => {
  const { host, authorizations } = await serve(({ url }, response) => {
    // The body never ends.
    response.writeHead(url === "/health?deep=1" ? 200 : 302, { location: "/health?deep=1" });
    response.write("private");
  });
  expect(await askOnce({ http: { url: `http://${host}/health?deep=1` } })).toBe("passed: HTTP 200");
  expect(await askOnce({ http: { url: `http://${host}` } })).toBe("failed: HTTP 302, expected 2xx");
  expect(authorizations).toEqual([undefined, undefined]);
});

test("no answer fails an application, but makes Prometheus unknown", async () => {
  const dropping = await serve(({ socket }) => socket.destroy());
  const hanging = await serve(() => undefined);
  const results = [];
  for (const url of [`http://${dropping.host}`, `http://${hanging.host}`]) {
    results.push(await askOnce({ http: { url } }, { timeoutMs: 100 }));
    results.push(await askOnce({ prometheus: { url, query: "up", max: 1 } }, { timeoutMs: 100 }));
  }
  expect(results.map((each) => each.split(":")[0])).toEqual([
    "failed",
    "unknown",
    "failed",
    "unknown",
  ]);
});

test("a host that is not allowed, or a name for loopback, gets no request", async () => {
  const { host, authorizations } = await serve((_, response) => response.end());
  const port = Number(host.split(":")[1]);
  const otherPort = [{ host: "127.0.0.1", port: port + 1 }];
  expect(await askOnce({ http: { url: `http://${host}` } }, { allow: otherPort })).toBe(
    `unknown: ${host} is not in external.allow`,
  );
  const http = { url: `http://shop.example:${port}` };
  const allow = [{ host: "shop.example", port }];
  const loopback = [{ address: "127.0.0.1", family: 4 }];
  expect(await askOnce({ http }, { allow, resolve: async () => loopback })).toMatch(
    /^unknown: .* resolves to a loopback/,
  );
  expect(authorizations).toEqual([]);
});

test("plain HTTP is on port 80, and a DNS server that hangs is not the application's failure", async () => {
  const options = {
    allow: [{ host: "shop.example", port: 80 }],
    resolve: async () => new Promise<never>(() => undefined),
    timeoutMs: 20,
  };
  expect(await askOnce({ http: { url: "http://shop.example/" } }, options)).toBe(
    "unknown: shop.example:80 cannot be resolved",
  );
});

test("credentials come from the Secret, and go only to a trusted server", async () => {
  const server = await startVersionServer();
  server.handle = respondWithStatus(204);
  const http = { url: `https://127.0.0.1:${server.port}/` };
  const ca = { "ca.crt": server.ca };
  const secrets = [
    { bearerToken: "t0ken\n", ...ca },
    { username: "x", password: "y", ...ca },
    { bearerToken: "t0ken" },
    { other: "t0ken" },
    { token: "account", namespace: "shop", ...ca },
    { token: "openshift", "service-ca.crt": server.ca },
  ];
  const results = [];
  for (const secretValues of secrets) results.push(await askOnce({ http }, { secretValues }));
  expect(results).toEqual([
    "passed: HTTP 204",
    "passed: HTTP 204",
    expect.stringMatching(/^unknown: .* not trusted/),
    expect.stringMatching(/^unknown: .* needs bearerToken/),
    "passed: HTTP 204",
    "passed: HTTP 204",
  ]);
  expect(server.requests).toEqual([
    "/ Bearer t0ken",
    "/ Basic eDp5",
    "/ Bearer account",
    "/ Bearer openshift",
  ]);
});

test("a query goes below the URL's path, and its response is limited", async () => {
  const paths: unknown[] = [];
  const { host } = await serve(({ url }, response) => {
    paths.push(url);
    response.end("x".repeat(1024 * 1024 + 1));
  });
  const prometheus = { url: `http://${host}/prom/`, query: "a + b", max: 1 };
  expect(await askOnce({ prometheus })).toMatch(/^unknown: .* more than 1 MiB/);
  expect(paths).toEqual([
    "/prom/api/v1/query?query=a+%2B+b&timeout=10s&partial_response=false&deny_partial_response=1",
  ]);
});

const ZERO = JSON.stringify({
  status: "success",
  data: { resultType: "scalar", result: [0, "0"] },
});

test("a server that wants a tenant says so, and gets it from headers", async () => {
  const { host } = await serve(({ headers }, response) => {
    if (headers["x-scope-orgid"] === "a|b") response.end(ZERO);
    else response.writeHead(401).end("no org id\n");
  });
  const prometheus = { url: `http://${host}`, query: "up", max: 1 };
  expect(await askOnce({ prometheus })).toMatch(/^unknown: .*401: it needs a tenant; add X-Scope/);
  const headers = [{ name: "X-Scope-OrgID", value: "a|b" }];
  expect(await askOnce({ prometheus: { ...prometheus, headers } })).toMatch(/^passed/);
});

test("a header's value comes from the Secret, and is masked from then on", async () => {
  const server = await startVersionServer();
  server.handle = ({ headers }, response) =>
    response.writeHead(headers["x-team"] === "s3cret" ? 204 : 403).end();
  const http = {
    url: `https://127.0.0.1:${server.port}/`,
    headers: [{ name: "X-Team", secretKey: "team" }],
  };
  const masked: string[] = [];
  const options = {
    secretValues: { team: "s3cret\n", "ca.crt": server.ca },
    recordCredentials: (values: readonly string[]) => void masked.push(...values),
  };
  expect([await askOnce({ http }, options), masked]).toEqual(["passed: HTTP 204", ["s3cret"]]);
  expect(await askOnce({ http }, { secretValues: { "ca.crt": server.ca } })).toMatch(
    /^unknown: .* for each secretKey/,
  );
  expect(server.requests).toHaveLength(1);
});

test("a server that rejects the parameters against partial answers is asked without them", async () => {
  const { host } = await serve(({ url = "" }, response) => {
    const isRejected = url.includes("partial_response");
    response
      .writeHead(isRejected ? 400 : 200)
      .end(isRejected ? 'Unknown name "partial_response"' : ZERO);
  });
  const prometheus = { url: `http://${host}`, query: "up", max: 1 };
  expect(await askOnce({ prometheus })).toBe("passed: 0 is at most 1");
});
