import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { RequestListener } from "node:http";
import { gzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { sha256Hex } from "../../../../src/adapters/digest/digests.ts";
import { HELM } from "../../../../src/adapters/render/helm/program.ts";
import { RemoteAccess } from "../../../../src/adapters/render/remote/access.ts";
import { DownloadCache } from "../../../../src/adapters/render/remote/cache.ts";
import { ChartPuller } from "../../../../src/adapters/render/remote/chart-puller.ts";
import { Downloader } from "../../../../src/adapters/render/remote/downloader.ts";
import { Downloads } from "../../../../src/adapters/render/remote/downloads.ts";
import { IndexCache } from "../../../../src/adapters/render/remote/index-cache.ts";
import { startChartRepository } from "../../../support/network/chart-repository.ts";
import {
  BASIC_AUTH,
  redirectTo,
  registryOf,
  repositoryOf,
  serve,
  withTokens,
} from "../../../support/network/chart-servers.ts";
import { pathWith } from "../../../support/real/programs.ts";
import {
  chart as chartFiles,
  folderWith,
  renderOnce,
} from "../../../support/stack/render-stack.ts";

/** Not a real chart, which is enough because a pull does not look inside an archive. */
const ARCHIVE = gzipSync("chart");
const VERSIONS = ["1.2.0", "1.10.0+build.1", "2.0.0", "1.11.0-rc.1", "latest"];
const TIMEOUT_MS = 60_000;

function challengeWith(realm: string): RequestListener {
  return (_, response) =>
    response.writeHead(401, { "www-authenticate": `Bearer realm="${realm}"` }).end();
}

describe.each(["helm", "helm3"] as const)("with %s", (helm) => {
  /** Downloads from these hosts. Only the first has credentials. */
  async function openDownloads(...hosts: readonly string[]): Promise<Downloads> {
    const folder = await folderWith({});
    // The port follows the ten characters of `127.0.0.1:`.
    const allowHosts = hosts.map((each) => ({ host: "127.0.0.1", port: Number(each.slice(10)) }));
    const credentials = allowHosts
      .slice(0, 1)
      .map((host) => ({ host, username: "robot", tokenEnv: "TOKEN" }));
    const variables = { PATH: pathWith(helm), TOKEN: "open-sesame" };
    const access = new RemoteAccess({ allowHosts, credentials }, folder, variables);
    const network = { httpsProxy: undefined, noProxy: undefined, timeoutMs: TIMEOUT_MS };
    const http = new Downloader(access, network);
    const scratch = { scratchParents: [folder], secretScratchParents: [] };
    const programHost = { ...scratch, variables, timeoutMs: TIMEOUT_MS };
    const puller = new ChartPuller(HELM, programHost, access, http);
    return new Downloads(access, http, new DownloadCache(folder), puller);
  }

  async function pull(repository: string, ...hosts: readonly string[]): Promise<Buffer> {
    const downloads = await openDownloads(...hosts);
    // "here" is the location that error messages start with.
    return downloads.chart({ repository, name: "db", version: "1.0.0" }, "here").read();
  }

  test.each([
    ["names the scope", ',scope="repository:team/db:pull"'],
    ["names no scope", ""],
  ])(
    "pulls from a registry that rejects credentials sent before its challenge, and whose challenge %s",
    async (_, scope) => {
      const { host } = await serve(withTokens(registryOf(ARCHIVE), scope));
      expect(await pull(`oci://${host}/team`, host)).toEqual(ARCHIVE);
    },
  );

  test("sends neither credentials nor the token to a registry's storage", async () => {
    const registry = registryOf(ARCHIVE);
    const storage = await serve(registry);
    const { host } = await serve(
      withTokens((request, response) => {
        const isBlob = request.url?.includes("/blobs/") === true;
        (isBlob ? redirectTo(storage.host) : registry)(request, response);
      }),
    );
    expect(await pull(`oci://${host}`, host, storage.host)).toEqual(ARCHIVE);
    // `authorizations` has the Authorization header of each request that the server received.
    expect(new Set(storage.authorizations)).toEqual(new Set([undefined]));
  });

  test("sends a token only to the registry that asked for it, after a redirect", async () => {
    const { host } = await serve(withTokens(registryOf(ARCHIVE)));
    const redirector = await serve(redirectTo(host));
    expect(await pull(`oci://${redirector.host}`, host, redirector.host)).toEqual(ARCHIVE);
    expect(new Set(redirector.authorizations)).toEqual(new Set([undefined]));
  });

  test("does not send a registry's credentials to a token service on another host", async () => {
    const tokenService = await serve(withTokens(registryOf(ARCHIVE)));
    const { host } = await serve(challengeWith(`http://${tokenService.host}/token`));
    await expect(pull(`oci://${host}`, host, tokenService.host)).rejects.toThrow(
      `HTTP 401; check source.credentials for ${tokenService.host}`,
    );
    expect(tokenService.authorizations).toEqual([undefined]);
  });

  test("reports a token that the registry does not accept", async () => {
    const { host } = await serve((request, response) => {
      if (request.url?.startsWith("/token") === true) response.end('{"token":"t"}');
      else challengeWith("/token")(request, response);
    });
    await expect(pull(`oci://${host}`, host)).rejects.toThrow(
      `/v2/db/manifests/1.0.0: HTTP 401; check source.credentials for ${host}`,
    );
  });

  test("follows an index to a registry", async () => {
    const registry = await serve(withTokens(registryOf(ARCHIVE)));
    const urls = [`oci://${registry.host}/team/db:1.0.0`];
    const { host } = await serve(repositoryOf([{ version: "v1.0.0", urls }]));
    expect(await pull(`http://${host}`, registry.host, host)).toEqual(ARCHIVE);
  });

  // Helm, like any Go program, ignores its proxy variables for a loopback address, so a proxy could
  // not block these requests.
  // Columns: title, URL scheme, and a server that sends the client to the forbidden host.
  test.each<[string, string, (forbiddenHost: string) => RequestListener]>([
    ["a registry's redirect", "oci", redirectTo],
    ["a token service", "oci", (forbiddenHost) => challengeWith(`http://${forbiddenHost}/token`)],
    ["a repository's redirect", "http", redirectTo],
    [
      "a link in an index",
      "http",
      (forbiddenHost) =>
        repositoryOf([{ version: "1.0.0", urls: [`http://${forbiddenHost}/db.tgz`] }]),
    ],
    [
      "a registry in an index",
      "http",
      (forbiddenHost) =>
        repositoryOf([{ version: "1.0.0", urls: [`oci://${forbiddenHost}/db:1.0.0`] }]),
    ],
  ])(
    "does not reach a loopback port that is not allowed through %s",
    async (_, scheme, pointTo) => {
      const forbidden = await serve(registryOf(ARCHIVE));
      const { host } = await serve(pointTo(forbidden.host));
      await expect(pull(`${scheme}://${host}`, host)).rejects.toMatchObject({
        message: `here: downloads from ${forbidden.host} are not allowed`,
        isTransient: false,
      });
      expect(forbidden.authorizations).toEqual([]);
    },
  );

  test("does not follow a manifest that points to layers elsewhere", async () => {
    const layerServer = await serve(registryOf(ARCHIVE));
    const { host } = await serve(registryOf(ARCHIVE, { URLs: [`http://${layerServer.host}/db`] }));
    expect(await pull(`oci://${host}`, host, layerServer.host)).toEqual(ARCHIVE);
    expect(layerServer.authorizations).toEqual([]);
  });

  test("finds the chart in an image index", async () => {
    const registry = registryOf(ARCHIVE);
    const inner = await fetch(`http://${(await serve(registry)).host}/v2/db/manifests/1`);
    const manifests = [{ mediaType: "", digest: inner.headers.get("docker-content-digest") }];
    const { host } = await serve((request, response) => {
      const { url = "" } = request;
      if (url.includes("/blobs/") || url.endsWith(manifests[0].digest)) registry(request, response);
      else response.end(JSON.stringify({ manifests }));
    });
    expect(await pull(`oci://${host}`, host)).toEqual(ARCHIVE);
  });

  test("rejects a layer that does not match its digest, and names the real registry", async () => {
    const { host } = await serve(registryOf(ARCHIVE, { digest: `sha256:${"ab".repeat(32)}` }));
    await expect(pull(`oci://${host}`, host)).rejects.toThrow(
      new RegExp(`cannot download http://${host}/v2/db/blobs/.*does not match its digest`),
    );
  });

  test("reports both digests and advice when the index's digest does not match the archive", async () => {
    const digest = "ab".repeat(32);
    const entries = [{ version: "1.0.0", digest, urls: ["db.tgz"] }];
    const { host } = await serve(repositoryOf(entries, ARCHIVE));
    await expect(pull(`http://${host}`, host)).rejects.toThrow(
      `index.yaml has ${digest}, the archive has ${sha256Hex(ARCHIVE)}; ask the publisher to run helm repo index, or check the archive and commit it to charts/`,
    );
  });

  test("resolves a range from an index each time, without downloading the chart", async () => {
    const entries = VERSIONS.map((version) => ({ version, urls: ["db.tgz"] }));
    const { host, authorizations } = await serve(repositoryOf(entries));
    const downloads = await openDownloads(host);
    const chart = { repository: `http://${host}`, name: "db" };
    async function resolve(version: string): Promise<string> {
      return downloads.resolveVersion({ ...chart, version }, "here");
    }
    expect(await resolve("^1.0.0")).toBe("1.10.0+build.1");
    expect(await resolve(">=1.0.0-0, <2.0.0-0")).toBe("1.11.0-rc.1");
    await expect(resolve("3.x")).rejects.toThrow("index.yaml: it does not list db 3.x");
    expect(authorizations).toEqual([BASIC_AUTH, BASIC_AUTH, BASIC_AUTH]);
  });

  test("starts Helm only if an index leaves it a choice", async () => {
    const entries = VERSIONS.map((version) => ({ version, urls: ["db.tgz"] }));
    const { host } = await serve(repositoryOf(entries, ARCHIVE));
    const downloads = await openDownloads(host);
    const onStart = vi.fn<() => void>();
    subscribe("child_process", onStart);
    onTestFinished(() => void unsubscribe("child_process", onStart));
    async function pullVersion(version: string): Promise<unknown> {
      return downloads.chart({ repository: `http://${host}`, name: "db", version }, "here").read();
    }
    await pullVersion("1.2.0");
    expect(onStart).not.toHaveBeenCalled();
    await pullVersion("1.10.0");
    expect(onStart).toHaveBeenCalledOnce();
  });

  test("lists every page of a registry's tags, on allowed hosts only", async () => {
    const tags = VERSIONS.map((each) => each.replace("+", "_"));
    const lastPage = await serve((_, response) => response.end(JSON.stringify({ tags })));
    const { host, authorizations } = await serve((_, response) => {
      response.writeHead(200, { link: `<http://${lastPage.host}/v2/db/tags/list>; rel="next"` });
      response.end('{"tags":["1.0.0"]}');
    });
    const chart = { repository: `oci://${host}`, name: "db", version: "1.x" };
    await expect((await openDownloads(host)).listTags(chart, "here")).rejects.toThrow(
      `downloads from ${lastPage.host} are not allowed`,
    );
    expect(lastPage.authorizations).toEqual([]);
    const downloads = await openDownloads(host, lastPage.host);
    expect(await downloads.listTags(chart, "here")).toEqual(["1.0.0", ...tags]);
    expect(authorizations).toHaveLength(2);
  });

  test("stops following a list of tags that never ends", async () => {
    const { host } = await serve((_, response) =>
      response.writeHead(200, { link: '<list?last=1>; rel="next"' }).end('{"tags":["1.0.0"]}'),
    );
    const chart = { repository: `oci://${host}`, name: "db", version: "1.x" };
    await expect((await openDownloads(host)).listTags(chart, "here")).rejects.toThrow(
      "pages of tags",
    );
  });
});

test("stacks with one index cache download an index once, unless they have other allowed hosts", async () => {
  const repository = await startChartRepository();
  await repository.publish({ ...chartFiles("a", "a"), ...chartFiles("b", "b") }, "1.0.0");
  const network = { indexCache: new IndexCache() };
  async function render(name: string, source = {}): Promise<readonly string[]> {
    const helm = { chart: { repository: repository.url, name, version: "1.0.0" } };
    return (await renderOnce({ "app/.keep": "" }, { config: { helm }, network, source })).errors;
  }
  expect(await Promise.all([render("a"), render("b")])).toEqual([[], []]);
  expect(repository.requests.filter((each) => each === "/index.yaml")).toHaveLength(1);
  await render("a", { allowHosts: ["charts.example"] });
  expect(repository.requests.filter((each) => each === "/index.yaml")).toHaveLength(2);
});
