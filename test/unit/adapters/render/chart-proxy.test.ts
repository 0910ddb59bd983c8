import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { expect, test } from "vitest";
import { PROXIED_HOST, withProxy } from "../../../../src/adapters/render/remote/chart-proxy.ts";

test("the proxy relays only with its password, and only for its own host", async () => {
  const statuses = await withProxy(
    async () => ({}),
    async (proxyUrl) => {
      const { hostname, port, username, password } = new URL(proxyUrl);
      async function statusOf(host: string, secret: string): Promise<number | undefined> {
        const headers = { "proxy-authorization": `Basic ${btoa(`${username}:${secret}`)}` };
        const request = get({ hostname, port, path: `http://${host}/`, headers });
        const [response]: IncomingMessage[] = await once(request, "response");
        return response?.resume().statusCode;
      }
      return [
        await statusOf(PROXIED_HOST, password),
        await statusOf(PROXIED_HOST, "wrong"),
        await statusOf("other.invalid", password),
      ];
    },
  );
  expect(statuses).toEqual([200, 407, 403]);
});
