import type { RequestListener } from "node:http";
import { gzipSync } from "node:zlib";
import { Header } from "tar";
import { expect, test } from "vitest";
import { openArtifactOrRepository } from "../../../../src/adapters/render/artifact/opener.ts";
import type { SourcePort } from "../../../../src/ports/source-port.ts";
import { errorOf, readFileAt, summarizeTree } from "../../../support/git/source-helpers.ts";
import { registryOf, serve } from "../../../support/network/chart-servers.ts";
import { archiveOf } from "../../../support/network/registry.ts";
import { folderWith } from "../../../support/stack/render-stack.ts";
import { SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";

const ALLOWED_HOSTS = [{ host: "127.0.0.1", port: undefined }];

async function openArtifactSource(
  host: string,
  artifactFields: object = {},
  optionOverrides: object = {},
  sourceFields: object = {},
): Promise<SourcePort> {
  const workDir = await folderWith({});
  const artifact = { url: `oci://${host}/team/config`, ...artifactFields };
  const options = {
    workDir,
    configFolder: workDir,
    searchPath: "",
    clock: SYSTEM_CLOCK,
    token: undefined,
    httpsProxy: undefined,
    noProxy: undefined,
    remotes: { allowHosts: ALLOWED_HOSTS, credentials: [] },
    ...optionOverrides,
  };
  const source = { url: ".", branch: "main", path: "app", artifact, ...sourceFields };
  return openArtifactOrRepository(source, options, {});
}

test("lists the regular files under the stack's path", async () => {
  const files = { "app/a.yaml": "a", "app/link": { symlink: "a.yaml" }, "other/b.yaml": "b" };
  const source = await openArtifactSource((await serve(registryOf(await archiveOf(files)))).host);
  const tip = await source.findTip();
  expect(summarizeTree(await source.readTree(tip))).toEqual(["file app/a.yaml"]);
  expect(await source.findFile(tip, "other/b.yaml")).toMatchObject({ kind: "file" });
});

const OCI_LAYER = { mediaType: "application/vnd.oci.image.layer.v1.tar+gzip" };

test.each([
  ["a chart as the chart's folder", {}, "file Chart.yaml"],
  ["any other artifact as it is", OCI_LAYER, "file db/Chart.yaml"],
])("an Application reads %s", async (_, layer, entry) => {
  const { host } = await serve(registryOf(archiveWithPath("db/Chart.yaml"), layer));
  const source = await openArtifactSource(
    host,
    OCI_LAYER,
    {},
    { conventions: "argocd", path: "." },
  );
  expect(summarizeTree(await source.readTree(await source.findTip()))).toEqual([entry]);
});

test("follows a moving tag, and reads earlier revisions after a restart during an outage", async () => {
  let registry: RequestListener;
  const { host } = await serve((request, response) => registry(request, response));
  const options = { workDir: await folderWith({}) };
  const source = await openArtifactSource(host, {}, options);
  const tips: string[] = [];
  for (const text of ["0", "1", "2"]) {
    registry = registryOf(await archiveOf({ "app/a": text }));
    tips.push(await source.findTip());
  }
  registry = (_, response) => response.writeHead(503).end();
  const restarted = await openArtifactSource(host, {}, options);
  expect(await errorOf(restarted.findTip())).toMatch(/^unreachable: /);
  for (const [index, tip] of tips.entries()) {
    expect(await readFileAt(source, tip, "app/a")).toBe(String(index));
    expect(await readFileAt(restarted, tip, "app/a")).toBe(String(index));
  }
  // A source with other credentials cannot read the revisions that are stored locally.
  const secretRef = { name: "other", namespace: "store" };
  const sourceWithOtherSecret = await openArtifactSource(host, { secretRef }, options);
  expect(await errorOf(sourceWithOtherSecret.readTree(tips[0] ?? ""))).toMatch(/^unreachable: /);
});

test("chooses the highest tag of a range from all pages", async () => {
  const registry = registryOf(await archiveOf({ "app/a": "a" }));
  const paths: string[] = [];
  const { host } = await serve((request, response) => {
    const { url = "" } = request;
    paths.push(url);
    if (url.endsWith("/tags/list")) {
      response.writeHead(200, { link: `<${url}?last=x>; rel="next"` });
      response.end('{"tags":["1.2.0","latest"]}');
    } else if (url.endsWith("?last=x")) response.end('{"tags":["1.10.0","2.0.0"]}');
    else registry(request, response);
  });
  const source = await openArtifactSource(host, { semver: ">=1.0.0, <2" });
  const tip = await source.findTip();
  expect(source.findTag?.(tip)).toBe("1.10.0");
  expect(paths).toContain("/v2/team/config/manifests/1.10.0");
  expect(await errorOf((await openArtifactSource(host, { semver: "3.x" })).findTip())).toContain(
    "no tag matches",
  );
});

test("sends nothing to a host that is not allowed", async () => {
  const { host, authorizations } = await serve(registryOf(await archiveOf({ "app/a": "a" })));
  const source = await openArtifactSource(
    host,
    {},
    { remotes: { allowHosts: [], credentials: [] } },
  );
  expect(await errorOf(source.findTip())).toContain("in the stack's source.allowHosts");
  expect(authorizations).toEqual([]);
});

function archiveWithPath(path: string): Buffer {
  const blocks = Buffer.alloc(1536);
  new Header({ path, type: "File", size: 0 }).encode(blocks, 0);
  return gzipSync(blocks);
}

test.each([
  ["a path leaves the artifact", archiveWithPath("app/../../a"), {}],
  ["invalid artifact archive", Buffer.from("plain text"), {}],
  ["has no layer of the type text/plain", archiveWithPath("app/a"), { mediaType: "text/plain" }],
])("reports the error: %s", async (message, archive, artifactFields) => {
  const source = await openArtifactSource((await serve(registryOf(archive))).host, artifactFields);
  expect(await errorOf(source.findTip())).toContain(message);
});
