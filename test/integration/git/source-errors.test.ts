import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { renderPktLine } from "../../../src/adapters/git/transport/pkt-line.ts";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { errorOf } from "../../support/git/source-helpers.ts";
import { trustByDefault } from "../../support/network/default-cas.ts";
import { makeCertificate } from "../../support/network/make-certificate.ts";
import { freePorts } from "../../support/real/free-ports.ts";

const token = "s3cret-value";
let fixture: ServedFixture;
let url: string;
let tip: string;

beforeAll(async () => {
  fixture = await makeServedFixture({ token });
  const repository = await fixture.makeRepository();
  url = repository.url;
  tip = await commitFiles(repository.folder, { files: { a: "1" } });
});
afterEach(() => {
  fixture.server.intercept = () => false;
});
afterAll(async () => fixture.close());

test.each([
  ["text/plain", "(HTTP 403: Authorize *** for single sign-on)"],
  ["text/html", "(HTTP 403)"],
])("a 403 with the content type %s is reported as %s", async (type, expected) => {
  fixture.server.intercept = (_, response) => {
    response
      .writeHead(403, { "content-type": type })
      .end(`Authorize ${token}\nfor single sign-on.\n`);
    return true;
  };
  expect(await errorOf(fixture.openSource(url, { token }).findTip())).toBe(
    `forbidden: ${url}: access denied ${expected}`,
  );
});

test.each(["GET", "POST"])(
  "an ERR packet in the response to a %s is quoted and masked",
  async (method) => {
    fixture.server.intercept = (request, response) => {
      if (request.method === method) {
        response.end(renderPktLine(`ERR ${token} is over its quota\n`));
      }
      return request.method === method;
    };
    expect(await errorOf(fixture.openSource(url, { token }).findTip())).toMatch(
      /: \*\*\* is over its quota$/,
    );
  },
);

test("a server that fails in the middle of a pack is unreachable", async () => {
  const repository = await fixture.makeRepository();
  await commitFiles(repository.folder, { files: { a: "lost" } });
  const blob = (await git(repository.folder, ["rev-parse", "main:a"])).trim();
  await rm(join(repository.folder, "objects", blob.slice(0, 2), blob.slice(2)));
  const source = fixture.openSource(repository.url, { token });
  expect(await errorOf(source.findTip())).toMatch(/^unreachable: /);
});

test("the error for a failing proxy shows its address, but not its password", async () => {
  const [port] = await freePorts(1);
  const proxy = createServer().listen(port, "127.0.0.1");
  proxy.on("connect", (_, socket) =>
    socket.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n"),
  );
  await once(proxy, "listening");
  const source = fixture.openSource(url, { httpsProxy: `http://bot:hunter2@127.0.0.1:${port}` });
  const error = await errorOf(source.findTip());
  await once(proxy.close(), "close");
  expect(error).toContain(`proxy 127.0.0.1:${port} requires authentication (HTTP 407)`);
  expect(error).not.toContain("hunter2");
  expect(await errorOf(source.findTip())).toContain(`cannot connect to proxy 127.0.0.1:${port}`);
});

test.each([
  [{ token: "wrong" }, "source.username"],
  [{ config: { tokenEnv: "GIT_TOKEN" } }, "GIT_TOKEN (source.tokenEnv) is unset"],
  [{}, "set source.tokenFile or source.tokenEnv"],
])("a 401 with %j mentions %s", async (options, advice) => {
  expect(await errorOf(fixture.openSource(url, options).findTip())).toContain(advice);
});

test("both caFile and Node's default CAs are trusted", async () => {
  async function findTipWithOtherCa(): Promise<string> {
    const { caFile } = await makeCertificate(await mkdtemp(join(fixture.root, "ca-")));
    return fixture.openSource(url, { token, config: { caFile } }).findTip();
  }
  expect(await errorOf(findTipWithOtherCa())).toContain("not trusted");
  await trustByDefault(fixture.server.caFile);
  expect(await findTipWithOtherCa()).toBe(tip);
});
