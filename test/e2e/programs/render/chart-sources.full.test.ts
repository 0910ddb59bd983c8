import { readFile } from "node:fs/promises";
import type { RequestListener } from "node:http";
import { join } from "node:path";
import { expect, test } from "vitest";
import { sha256Hex } from "../../../../src/adapters/digest/digests.ts";
import {
  BASIC_AUTH,
  redirectTo,
  registryOf,
  repositoryOf,
  serve,
  withTokens,
} from "../../../support/network/chart-servers.ts";
import {
  LOGIN,
  SECRET_REF,
  type Secrets,
  secretReaderOf,
} from "../../../support/network/secrets.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  openRenderStack,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

const NO_FILES = { "app/README.md": "" };

/** A chart that prints its version. */
function chartAt(folder: string, version: string): Files {
  return {
    ...chart(folder, "db", { version }),
    [`${folder}/templates/map.yaml`]: configMap("db", "{{ .Chart.Version | quote }}"),
  };
}

async function archiveAt(version = "1.0.0"): Promise<Buffer> {
  const folder = await folderWith(chartAt("db", version));
  await runTool("helm", "package db", folder);
  return readFile(join(folder, `db-${version}.tgz`));
}

function renderedVersion(version: string): object {
  return { errors: [], objects: [{ data: { value: version } }] };
}

async function digestAt(host: string): Promise<string> {
  const response = await fetch(`http://${host}/v2/db/manifests/any`);
  return sha256Hex(await response.text());
}

function chartConfig(host: string, fields: object, settings: object = {}): { helm: object } {
  return { helm: { chart: { repository: `oci://${host}`, name: "db", ...fields }, ...settings } };
}

function withPassword(listener: RequestListener): RequestListener {
  return (request, response) => {
    if (request.headers.authorization === BASIC_AUTH) listener(request, response);
    else response.writeHead(401, { "www-authenticate": "Basic" }).end();
  };
}

test("replaces the version's build metadata with the digest, as Flux does", async () => {
  const { host } = await serve(registryOf(await archiveAt("v1.0.0-rc.1+build")));
  const config = chartConfig(host, { version: "v1.0.0-rc.1+build" }, { versionSuffix: "digest" });
  const suffix = (await digestAt(host)).slice(0, 12);
  expect(await renderOnce(NO_FILES, { config })).toMatchObject(
    renderedVersion(`1.0.0-rc.1+${suffix}`),
  );
});

test("adds the commit to the version of a chart in Git, so the render depends on every file of the repository", async () => {
  const config = { helm: { versionSuffix: "commit" } };
  expect(await renderOnce(chartAt("app", "1.2.3"), { config })).toMatchObject({
    objects: [{ data: { value: expect.stringMatching(/^1\.2\.3\+[0-9a-f]{12}$/) } }],
    accessedPaths: ["."],
  });
});

test.each(["latest", "1.2"])("resolves the tag %s to its current digest", async (version) => {
  let registry = registryOf(await archiveAt("1.0.0"));
  const { host } = await serve((request, response) => {
    if (request.url?.includes("/tags/list") === true) response.end(`{"tags":["${version}"]}`);
    else registry(request, response);
  });
  const { renderers, render } = await openRenderStack({ config: chartConfig(host, { version }) });
  registry = registryOf(await archiveAt("2.0.0"));
  const resolve = renderers.find((each) => each.resolveVersion)?.resolveVersion;
  expect(await resolve?.({ repository: `oci://${host}`, name: "db", version })).toBe(
    `${version}@sha256:${await digestAt(host)}`,
  );
  expect(await render(NO_FILES)).toMatchObject(renderedVersion("2.0.0"));
});

test("follows a range among tags that start with v, as Flux does", async () => {
  const registry = registryOf(await archiveAt("v1.10.0"));
  const { host } = await serve((request, response) => {
    const { url = "" } = request;
    const tags = ["v1.9.0", "v1.10.0", "v2.0.0"];
    if (url.includes("/tags/list")) response.end(JSON.stringify({ tags }));
    else if (/manifests\/v(?!1\.10\.0)/.test(url)) response.writeHead(404).end();
    else registry(request, response);
  });
  const config = chartConfig(host, { version: "1.x" });
  expect(await renderOnce(NO_FILES, { config })).toMatchObject(renderedVersion("v1.10.0"));
});

// Columns: the declaring kind, the configured version, and the version that it resolves to.
test.each([
  [undefined, "1.x", /^1\.0\.0\+b$/],
  [undefined, "1.2-alpine", /^1\.2-alpine@sha256:/],
  ["HelmRelease", "1.x", /^v1\.2\.3$/],
  ["HelmRelease", "1.x, !=1.2.3", /^v1\.1\.0$/],
  ["HelmRelease", ">=2025.0.0", /^2026\.01\.1@sha256:/],
  ["Application", "1.x", /^v1\.3@sha256:/],
])("under %s, resolves %s among a registry's tags", async (declaredBy, version, expected) => {
  const tags = ["1.0.0_b", "v1.1.0", "1.2-alpine", "v1.2.3", "v1.3", "2025.12.1", "2026.01.1"];
  const registry = registryOf(Buffer.alloc(0));
  const { host } = await serve((request, response) => {
    if (request.url?.includes("/tags/list") === true) response.end(JSON.stringify({ tags }));
    else registry(request, response);
  });
  const config = chartConfig(host, { version });
  const options = { config, source: { allowHosts: [host] }, isChild: true, declaredBy };
  const { renderers } = await openRenderStack(options);
  const resolve = renderers.find((each) => each.resolveVersion)?.resolveVersion;
  expect(await resolve?.({ repository: `oci://${host}`, name: "db", version })).toMatch(expected);
});

test.each([
  ["1.x, !=1.2.3", "1.0.0+b"],
  [">=2025.0.0", "2026.01.1"],
])("under a HelmRelease, %s selects %s from an index", async (version, expected) => {
  const entries = ["1.0.0+a", "1.0.0+c", "1.0.0+b", "1.2.3", "1.3", "2025.12.1", "2026.01.1"].map(
    (each, day) => ({ version: each, urls: ["db.tgz"], created: `2026-01-0${day + 1}T00:00:00Z` }),
  );
  const { host } = await serve(repositoryOf(entries, await archiveAt(expected)));
  const config = chartConfig(host, { repository: `http://${host}`, version });
  const source = { allowHosts: [host] };
  const stack = await openRenderStack({ config, source, isChild: true, declaredBy: "HelmRelease" });
  const resolve = stack.renderers.find((each) => each.resolveVersion)?.resolveVersion;
  expect(await resolve?.({ repository: `http://${host}`, name: "db", version })).toBe(expected);
  expect(await stack.render(NO_FILES)).toMatchObject(renderedVersion(expected));
});

test("with followTag, renders the new content of a version's tag that is pushed again", async () => {
  let registry = registryOf(await archiveAt("1.0.0"));
  const { host } = await serve((request, response) => registry(request, response));
  const fields = { version: "1.0.0", followTag: true };
  const { render } = await openRenderStack({ config: chartConfig(host, fields) });
  expect(await render(NO_FILES)).toMatchObject(renderedVersion("1.0.0"));
  registry = registryOf(await archiveAt("1.0.0+again"));
  expect(await render(NO_FILES)).toMatchObject(renderedVersion("1.0.0+again"));
});

// Columns: Helm settings, the release's stored counter (1 if it has none), expected version.
test.each([
  [{}, undefined, /^1\.2\.3\+1$/],
  [{ versionSuffix: "commit" }, 4, /^1\.2\.3\+[0-9a-f]{12}\.4$/],
])("with %j, appends the counter %s to the version", async (settings, counter, version) => {
  const options = {
    config: { helm: { ...settings, versionCounter: true } },
    release: async () => ({ revision: 1, counter }),
  };
  expect(await renderOnce(chartAt("app", "1.2.3+old"), options)).toMatchObject({
    objects: [{ data: { value: expect.stringMatching(version) } }],
  });
});

test("pulls by digest, and rejects other content", async () => {
  const { host } = await serve(registryOf(await archiveAt()));
  const config = chartConfig(host, { digest: `sha256:${await digestAt(host)}` });
  expect(await renderOnce(NO_FILES, { config })).toMatchObject(renderedVersion("1.0.0"));
  const wrongDigestConfig = chartConfig(host, { digest: `sha256:${"0".repeat(64)}` });
  expect((await renderOnce(NO_FILES, { config: wrongDigestConfig })).errors.join()).toContain(
    "the content does not match its digest",
  );
});

test("uses plain HTTP for a registry marked insecure, even if a CA file is configured", async () => {
  const { host } = await serve(registryOf(await archiveAt()));
  const source = { credentials: [{ host, caFile: join(await folderWith({ ca: "" }), "ca") }] };
  const config = chartConfig(host, { version: "1.0.0", insecure: true });
  expect(await renderOnce(NO_FILES, { config, source })).toMatchObject(renderedVersion("1.0.0"));
});

test.each(["1.0.0", "latest"])(
  "fails until the login Secret exists and matches the host, and then pulls (%s)",
  async (version) => {
    const { host } = await serve(withTokens(registryOf(await archiveAt())));
    const secrets: Secrets = {};
    const { render } = await openRenderStack({
      config: chartConfig(host, { version, secretRef: SECRET_REF }),
      // These credentials would work, but must not be used, because the chart names its own Secret.
      source: { credentials: [{ host, username: "robot", tokenEnv: "TOKEN" }] },
      variables: { TOKEN: LOGIN.password },
      network: { readSecret: secretReaderOf(secrets) },
    });
    expect((await render(NO_FILES)).errors).toEqual([
      "helm.chart: the Secret store/login (helm.chart.secretRef) does not exist; will retry",
    ]);
    secrets["login"] = {
      ".dockerconfigjson": JSON.stringify({ auths: { "other.example": LOGIN } }),
    };
    expect((await render(NO_FILES)).errors.join()).toMatch(
      /HTTP 401; check the Secret \S+ \(helm.chart.secretRef\)/,
    );
    secrets["login"] = { ".dockerconfigjson": JSON.stringify({ auths: { [host]: LOGIN } }) };
    expect(await render(NO_FILES)).toMatchObject(renderedVersion("1.0.0"));
  },
);

test("sends a Secret neither across a redirect nor to a host that the index links to", async () => {
  const archive = await archiveAt();
  const storage = await serve((_, response) => response.end(archive));
  const mirror = await serve(
    repositoryOf([{ name: "db", version: "1.0.0", urls: [`http://${storage.host}/db.tgz`] }]),
  );
  const { host } = await serve(withPassword(redirectTo(mirror.host)));
  const fields = { repository: `http://${host}`, version: "1.0.0", secretRef: SECRET_REF };
  const rendered = await renderOnce(NO_FILES, {
    config: chartConfig(host, fields),
    source: { allowHosts: [mirror.host, storage.host] },
    network: { readSecret: secretReaderOf({ login: LOGIN }) },
  });
  expect(rendered).toMatchObject(renderedVersion("1.0.0"));
  // Each server got one request, without an Authorization header.
  expect([...mirror.authorizations, ...storage.authorizations]).toEqual([undefined, undefined]);
});

test("a child sends its Secret only to an allowed host, and shares no download with a child without the Secret", async () => {
  const { host, authorizations } = await serve(withPassword(registryOf(await archiveAt())));
  const child = {
    isChild: true,
    workDir: join(await folderWith({}), "shop"),
    config: chartConfig(host, { version: "1.0.0", secretRef: SECRET_REF }),
    network: { readSecret: secretReaderOf({ login: LOGIN }) },
  };
  expect((await renderOnce(NO_FILES, child)).errors.join()).toContain("are not allowed");
  expect(authorizations).toEqual([]);
  const allowed = { ...child, source: { allowHosts: [host] } };
  expect(await renderOnce(NO_FILES, allowed)).toMatchObject(renderedVersion("1.0.0"));
  const config = chartConfig(host, { version: "1.0.0" });
  expect((await renderOnce(NO_FILES, { ...allowed, config })).errors.join()).toContain("HTTP 401");
});
