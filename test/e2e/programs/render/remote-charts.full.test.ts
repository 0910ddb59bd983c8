import { readdir, readFile, truncate } from "node:fs/promises";
import type { RequestListener } from "node:http";
import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { BASIC_AUTH, serve } from "../../../support/network/chart-servers.ts";
import { startRegistry } from "../../../support/network/registry.ts";
import {
  chart,
  type Files,
  folderWith,
  openRenderStack,
  packageChart,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

const BOTH_CHARTS_RENDERED = {
  errors: [],
  objects: [{ metadata: { name: "shop-db" } }, { metadata: { name: "shop-words" } }],
};

function chartDependingOn(repository: string, version = "1.0.0"): Files {
  return chart("app", "words", { dependencies: [{ name: "db", version, repository }] });
}

function loginOptions(
  host: string,
  options: { otherHosts?: string[]; caFile?: string } = {},
): { source: object; variables: Record<string, string> } {
  const credentials = [{ host, username: "robot", tokenEnv: "TOKEN", caFile: options.caFile }];
  return {
    source: { allowHosts: [host, ...(options.otherHosts ?? [])], credentials },
    variables: { TOKEN: "open-sesame" },
  };
}

/**
 * Starts a password-protected chart repository with an index that Helm wrote. `onArchive` returns a
 * listener that answers the requests for the archive instead.
 */
async function serveRepository(
  onArchive?: (archive: Buffer) => Promise<RequestListener>,
): ReturnType<typeof serve> {
  const archive = await packageChart("db");
  const folder = await folderWith({
    "db-1.0.0.tgz": archive,
    "web-1.0.0.tgz": await packageChart("web"),
  });
  await runTool("helm", "repo index .", folder);
  const index = await readFile(join(folder, "index.yaml"));
  const archiveListener = await onArchive?.(archive);
  return serve((request, response) => {
    if (request.headers.authorization !== BASIC_AUTH) response.writeHead(401).end();
    else if (request.url === "/stable/index.yaml") response.end(index);
    else if (request.url !== "/stable/db-1.0.0.tgz") response.writeHead(404).end();
    else if (archiveListener === undefined) response.end(archive);
    else archiveListener(request, response);
  });
}

test("pulls dependencies, a published chart and helmCharts from an OCI registry with credentials", async () => {
  const { host, caFile } = await startRegistry();
  const repo = `oci://${host}/team`;
  const options = loginOptions(host, { caFile });
  expect(await renderOnce(chartDependingOn(repo), options)).toMatchObject(BOTH_CHARTS_RENDERED);
  const helm = { chart: { repository: repo, name: "db", version: "1.x" } };
  const source = { ...options.source, allowHosts: [] };
  expect(
    await renderOnce({ "app/README.md": "" }, { ...options, source, config: { helm } }),
  ).toMatchObject({
    errors: [],
    objects: [{ metadata: { name: "shop-db" } }],
  });
  const helmCharts = [
    { name: "db", repo, version: "1.0.0", releaseName: "a", valuesInline: { greeting: "hi" } },
  ];
  expect(
    await renderOnce({ "app/kustomization.yaml": stringify({ helmCharts }) }, options),
  ).toMatchObject({
    errors: [],
    objects: [{ metadata: { name: "a-db" }, data: { value: "hi" } }],
  });
  expect(
    (await renderOnce(chartDependingOn(repo), { ...options, variables: { TOKEN: "wrong" } }))
      .errors,
  ).toEqual([
    `app/Chart.yaml:5: cannot download https://${host}/v2/team/db/manifests/1.0.0: HTTP 401; check source.credentials for ${host}`,
  ]);
});

test("resolves a version range from Chart.lock, and downloads again only if the cache is corrupt", async () => {
  const { host, authorizations } = await serveRepository();
  const repository = `http://${host}/stable`;
  const { render, workDir } = await openRenderStack(loginOptions(host));
  const lock = {
    "app/Chart.lock": stringify({ dependencies: [{ name: "db", repository, version: "1.0.0" }] }),
  };
  expect((await render({ ...chartDependingOn(repository, "2.x"), ...lock })).errors).toEqual([
    'app/Chart.yaml:5: chart db is not pinned: its version is "2.x"',
  ]);
  const files = { ...chartDependingOn(repository, "1.x"), ...lock };
  expect(await render(files)).toMatchObject(BOTH_CHARTS_RENDERED);
  expect(await renderOnce(files, { ...loginOptions(host), workDir })).toMatchObject(
    BOTH_CHARTS_RENDERED,
  );
  expect((await renderOnce(files, { workDir })).errors).toEqual([
    `app/Chart.yaml:5: downloads from ${host} are not allowed`,
  ]);
  // `authorizations` has one entry per request. A download takes two: the index and the archive.
  expect(authorizations).toHaveLength(2);
  const [entry = ""] = await readdir(join(workDir, "downloads"));
  await truncate(join(workDir, "downloads", entry), 100);
  expect(await renderOnce(files, { ...loginOptions(host), workDir })).toMatchObject(
    BOTH_CHARTS_RENDERED,
  );
  expect(authorizations).toHaveLength(4);
});

test("with allowUnpinned, resolves a range that has no lock", async () => {
  const { host } = await serveRepository();
  const options = loginOptions(host);
  const source = { ...options.source, allowUnpinned: true };
  const files = chartDependingOn(`http://${host}/stable`, "1.x");
  expect(await renderOnce(files, { ...options, source })).toMatchObject(BOTH_CHARTS_RENDERED);
});

test("a dependency logs in with the repository Secret of Argo CD", async () => {
  const { host } = await serveRepository();
  const url = `http://${host}/stable`;
  const id = { name: "login", namespace: "argocd" };
  const secrets = [{ type: "repository", id, data: { url }, hasCredentials: true }];
  const login = new Map(Object.entries({ username: "robot", password: "open-sesame" }));
  expect(
    await renderOnce(chartDependingOn(url), {
      source: { allowHosts: [host] },
      isChild: true,
      declaredBy: "Application",
      tool: { chartSecrets: { project: "default", secrets } },
      network: { readSecret: async () => login },
    }),
  ).toMatchObject(BOTH_CHARTS_RENDERED);
});

test("follows a redirect only to an allowed host, and without the credentials", async () => {
  let content: Buffer | undefined;
  const storage = await serve((_, response) => response.end(content));
  const { host } = await serveRepository(async (archive) => {
    content = archive;
    return (_, response) =>
      response.writeHead(302, { location: `http://${storage.host}/db` }).end();
  });
  const files = chartDependingOn(`http://${host}/stable`);
  const options = loginOptions(host, { otherHosts: [storage.host] });
  expect((await renderOnce(files, loginOptions(host))).errors).toEqual([
    `app/Chart.yaml:5: downloads from ${storage.host} are not allowed`,
  ]);
  expect(await renderOnce(files, options)).toMatchObject(BOTH_CHARTS_RENDERED);
  expect(storage.authorizations).toEqual([undefined]);
  content = await packageChart("other");
  expect((await renderOnce(files, options)).errors).toEqual([
    expect.stringContaining("does not match its published digest"),
  ]);
});

// Columns: behaviour, error code, timeout in milliseconds, server.
test.each<[string, string, number, RequestListener]>([
  ["drops the connection", "unreachable", 60_000, (request) => request.destroy()],
  ["responds with 503", "unreachable", 60_000, (_, response) => response.writeHead(503).end()],
  ["never responds", "timed-out", 100, () => undefined],
])("a registry that %s fails with %s", async (_, code, timeoutMs, listener) => {
  const { host } = await serve(listener);
  const rendering = renderOnce(chartDependingOn(`oci://${host}`), {
    ...loginOptions(host),
    timeoutMs,
  });
  await expect(rendering).rejects.toThrow(`app/Chart.yaml:5: cannot download http://${host}/`);
  await expect(rendering).rejects.toMatchObject({ code });
});
