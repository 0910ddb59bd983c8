import { setMaxListeners } from "node:events";
import type { ServerResponse } from "node:http";
import { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import { sendJson, startScriptedApi } from "../../../../support/network/scripted-api.ts";
import { eventually } from "../../../../support/runner/eventually.ts";

const GET = { method: "GET", path: "/api" } as const;
const WRITE = { method: "PATCH", path: "/api/v1/namespaces/a", body: {} } as const;

describe("ApiClient", () => {
  test("drops a rejected token, and retries once with a fresh one", async () => {
    const tokens: (string | undefined)[] = [];
    const api = await startScriptedApi((request, response) => {
      tokens.push(request.headers.authorization);
      const isFresh = request.headers.authorization === "Bearer token-2";
      sendJson(response, { status: isFresh ? 200 : 401, body: {} });
    });
    expect((await api.client.send(GET)).status).toBe(200);
    expect(tokens).toEqual(["Bearer token-1", "Bearer token-2"]);
  });

  test("returns the 401 if the fresh token is rejected too", async () => {
    const api = await startScriptedApi((_, response) =>
      sendJson(response, { status: 401, body: {} }),
    );
    expect((await api.client.send(GET)).status).toBe(401);
    expect([api.requests.length, api.credentialLoadCount()]).toEqual([2, 2]);
  });

  test.each([
    ["request", async (client) => (await client.send(GET)).status],
    [
      "watch",
      async (client) => {
        const { signal } = new AbortController();
        return (await client.openWatch({ path: "/api", idleMs: 60_000, signal })).response.status;
      },
    ],
  ])(
    "a 403 for a %s counts as an outage only just after a restart of the server",
    async (_, statusOf) => {
      const now = vi.spyOn(Date, "now").mockReturnValue(0);
      onTestFinished(() => now.mockRestore());
      const api = await startScriptedApi((__, response) =>
        sendJson(response, { status: 403, body: {} }),
      );
      const tenantClient = api.client.impersonating("tenant");
      expect(await statusOf(api.client)).toBe(403);
      await api.whileStopped(async () =>
        eventually("the connection is refused", async () =>
          statusOf(api.client).catch((error) => error.message.includes("ECONNREFUSED")),
        ),
      );
      // A restarted server may deny requests until it has loaded its RBAC roles, so a 403 counts
      // as an outage for 5 seconds from its first response.
      for (const nowMs of [60_000, 64_999]) {
        now.mockReturnValue(nowMs);
        await expect(statusOf(tenantClient)).rejects.toMatchObject({ code: "unreachable" });
      }
      now.mockReturnValue(65_000);
      expect(await statusOf(api.client)).toBe(403);
    },
  );

  test("a connection that fails with EPERM counts as an outage, and so does the next 403", async () => {
    const api = await startScriptedApi((_, response) =>
      sendJson(response, { status: 403, body: {} }),
    );
    const error = Object.assign(new Error("connect EPERM"), { code: "EPERM", syscall: "connect" });
    function failToConnect(this: Socket): Socket {
      process.nextTick(() => this.destroy(error));
      return this;
    }
    const connect = vi.spyOn(Socket.prototype, "connect").mockImplementation(failToConnect);
    onTestFinished(() => connect.mockRestore());
    await expect(api.client.send(WRITE)).rejects.toMatchObject({ code: "unreachable" });
    connect.mockRestore();
    await expect(api.client.send(GET)).rejects.toThrow("has just restarted");
  });

  test("concurrent requests share one load of the credentials", async () => {
    const api = await startScriptedApi((_, response) => sendJson(response, { body: {} }));
    await Promise.all(Array.from({ length: 20 }, async () => api.client.send(GET)));
    expect(api.credentialLoadCount()).toBe(1);
  });

  test.each([
    { server: "returns 429 with Retry-After", status: 429, retryAfter: "0", requests: 3 },
    {
      server: "returns 503 with Retry-After",
      status: 503,
      retryAfter: "0",
      requests: 3,
    },
    { server: "returns 503 without Retry-After", status: 503, retryAfter: undefined, requests: 1 },
    {
      server: "sends a Retry-After over the limit",
      status: 429,
      retryAfter: "60",
      requests: 1,
    },
  ])(
    "a server that $server gets $requests request(s)",
    async ({ status, retryAfter, requests }) => {
      const headers = retryAfter === undefined ? {} : { "retry-after": retryAfter };
      const api = await startScriptedApi((_, response) => {
        sendJson(response, { status, body: {}, headers });
      });
      const apiResponse = await api.client.send(WRITE);
      expect([apiResponse.status, apiResponse.retryAfterMs, api.requests.length]).toEqual([
        status,
        retryAfter === undefined ? undefined : Number(retryAfter) * 1_000,
        requests,
      ]);
    },
  );

  test("a read on a connection that the server had just closed is sent again, a write is not", async () => {
    const api = await startScriptedApi((request, response) => {
      if (request.method === "GET" && api.requests.length > 1) sendJson(response, { body: {} });
      else request.socket.destroy();
    });
    expect((await api.client.send(GET)).status).toBe(200);
    await expect(api.client.send(WRITE)).rejects.toThrow(ClusterError);
    expect(api.requests).toEqual(["GET /api", "GET /api", "PATCH /api/v1/namespaces/a"]);
  });

  test("a delete with preconditions keeps its connection for the next request", async () => {
    const sockets = new Set<Socket>();
    const api = await startScriptedApi((request, response) => {
      sockets.add(request.socket);
      sendJson(response, { body: {} });
    });
    for (const uid of ["a", "b", "c", "d"]) {
      await api.client.send({ ...WRITE, method: "DELETE", body: { preconditions: { uid } } });
      // undici frees a connection one turn after its response.
      await setImmediate();
    }
    expect(sockets.size).toBe(1);
  });

  test("a response that is not JSON keeps its text as the message", async () => {
    const api = await startScriptedApi((_, response) => {
      response.writeHead(502);
      response.end("<html>bad gateway</html>\n");
    });
    const { status, body } = await api.client.send(GET);
    expect([status, body]).toEqual([502, { message: "<html>bad gateway</html>" }]);
  });

  test("counts reads, writes and watches, with dry runs as reads", async () => {
    const api = await startScriptedApi((_, response) => sendJson(response, { body: {} }));
    await api.client.send(GET);
    await api.client.send(WRITE);
    await api.client.send({ ...WRITE, path: `${WRITE.path}?dryRun=All` });
    const { signal } = new AbortController();
    await api.client.openWatch({ path: "/api/v1/pods?watch=true", idleMs: 1_000, signal });
    expect(api.client.counts()).toEqual({ reads: 2, writes: 1, watches: 1 });
  });

  test("a read waits for Retry-After, and a write is not sent again before it has passed", async () => {
    const api = await startScriptedApi((_, response) => {
      sendJson(response, {
        status: api.requests.length > 2 ? 200 : 429,
        body: {},
        headers: { "retry-after": "2" },
      });
    });
    expect((await api.client.send(WRITE)).status).toBe(429);
    expect([(await api.client.send(WRITE)).status, api.requests.length]).toEqual([429, 1]);
    expect((await api.client.send(GET)).status).toBe(200);
    await expect.poll(async () => (await api.client.send(WRITE)).status).toBe(200);
    expect(api.requests).toHaveLength(4);
  });

  test("hanging requests that fill the concurrency limit do not block the next request", async () => {
    const api = await startScriptedApi((request, response) => {
      if (request.method === "GET") sendJson(response, { body: {} });
    });
    // The test client's concurrency limit is 4, and this server never answers a write.
    for (let slot = 0; slot < 4; slot += 1) api.client.send(WRITE).catch(() => undefined);
    expect((await api.client.send(GET)).status).toBe(200);
  });

  test("connects eight watches at a time, and an open watch does not count towards that limit", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const pendingResponses: ServerResponse[] = [];
    const api = await startScriptedApi((_, response) => void pendingResponses.push(response));
    const { signal } = new AbortController();
    setMaxListeners(0, signal);
    const watches = Array.from({ length: 20 }, async () =>
      api.client.openWatch({ path: "/api/v1/pods?watch=true", idleMs: 60_000, signal }),
    );
    for (const count of [8, 16, 20]) {
      while (api.requests.length < count) await setImmediate();
      expect(api.client.counts().watches).toBe(count);
      for (const response of pendingResponses.splice(0)) response.flushHeaders();
    }
    expect((await Promise.all(watches)).filter(({ kind }) => kind === "open")).toHaveLength(20);
  });

  test("does not connect a watch that was aborted before its turn", async () => {
    const api = await startScriptedApi((_, response) => sendJson(response, { body: {} }));
    const watch = { path: "/api/v1/pods?watch=true", idleMs: 1_000, signal: AbortSignal.abort() };
    await expect(api.client.openWatch(watch)).rejects.toThrow("aborted");
    expect(api.client.counts().watches).toBe(0);
  });

  test("rejects every request after close", async () => {
    const api = await startScriptedApi((_, response) => sendJson(response, { body: {} }));
    await api.client.close();
    await expect(api.client.send(GET)).rejects.toThrow("the cluster connection is closed");
  });
});
