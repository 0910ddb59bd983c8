import { createServer, type Server } from "node:http";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { afterAll, beforeAll, expect, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles } from "../../support/git/git-repository.ts";

let fixture: ServedFixture;
let proxy: {
  readonly url: string;
  readonly tunnels: string[];
  readonly server: Server;
  readonly sockets: Set<Duplex>;
};

beforeAll(async () => {
  fixture = await makeServedFixture();
  proxy = await startProxy();
});
afterAll(async () => {
  await fixture.close();
  for (const socket of proxy.sockets) socket.destroy();
  proxy.server.close();
});

test.each([
  { noProxy: undefined, route: "through the proxy" },
  { noProxy: "example.com,localhost", route: "directly" },
])(
  "a repository behind HTTPS_PROXY with NO_PROXY=$noProxy is read $route",
  async ({ noProxy, route }) => {
    proxy.tunnels.splice(0);
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { a: "1" } });
    const source = fixture.openSource(url, {
      httpsProxy: proxy.url,
      ...(noProxy === undefined ? {} : { noProxy }),
    });
    expect(await source.findTip()).toBe(commit);
    const host = new URL(url).host;
    expect([...new Set(proxy.tunnels)]).toEqual(route === "directly" ? [] : [host]);
  },
);

test("a proxy that is down causes the error unreachable", async () => {
  const { url } = await fixture.makeRepository();
  const source = fixture.openSource(url, { httpsProxy: "http://127.0.0.1:1" });
  await expect(source.findTip()).rejects.toMatchObject({ code: "unreachable" });
});

/** An HTTP proxy that opens tunnels and records their destinations. */
async function startProxy(): Promise<typeof proxy> {
  const tunnels: string[] = [];
  const sockets = new Set<Duplex>();
  const server = createServer();
  server.on("connect", (request, socket: Duplex) => {
    tunnels.push(request.url ?? "");
    const port = Number(request.url?.split(":")[1]);
    const upstream = connect(port, "127.0.0.1", () => {
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      upstream.pipe(socket).pipe(upstream);
    });
    sockets.add(socket).add(upstream);
    upstream.on("error", () => socket.destroy());
    socket.on("error", () => upstream.destroy());
  });
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  return { url: `http://127.0.0.1:${port}`, tunnels, server, sockets };
}

test("a proxy URL needs no scheme, and an invalid URL is reported without its password", async () => {
  proxy.tunnels.splice(0);
  const { folder, url } = await fixture.makeRepository();
  await commitFiles(folder, { files: { a: "1" } });
  await fixture.openSource(url, { httpsProxy: new URL(proxy.url).host }).findTip();
  expect(proxy.tunnels).toContain(new URL(url).host);
  await expect(
    fixture.openSource(url, { httpsProxy: "u:secret@127.0.0.1:port" }).findTip(),
  ).rejects.toMatchObject({
    message: `${url}: HTTPS_PROXY: invalid proxy URL; expected host:port, or an http, https or socks5 URL`,
  });
});
