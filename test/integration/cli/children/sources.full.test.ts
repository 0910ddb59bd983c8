import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { application } from "../../../support/agent/argocd-parent.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { kustomization } from "../../../support/agent/flux-inputs.ts";
import { lockstep } from "../../../support/cli/run-lockstep.ts";
import { makeServedFixture } from "../../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../../support/git/git-repository.ts";
import { serve } from "../../../support/network/chart-servers.ts";

/** A Git server with the repository of the parent `prod`, which reads the folder `prod`. */
async function openParent() {
  const fixture = await makeServedFixture();
  onTestFinished(async () => fixture.close());
  const { root, server } = fixture;
  const { folder, url } = await fixture.makeRepository();
  /** Runs a command, with these additions to the parent's settings. */
  async function run(commandLine: string, { source = {}, ...keys }: Record<string, JsonObject>) {
    const stack = {
      name: "prod",
      namespace: "shop",
      source: { url, path: "prod", caFile: server.caFile, ...source },
      ...keys,
    };
    const config = { cluster: { name: "test", connect: "embedded" }, stacks: [stack] };
    await writeFile(join(root, "agent.config.yaml"), JSON.stringify(config));
    const env = { FORGE_TOKEN: "wrong-token" };
    const { code, stdout, stderr } = await lockstep(commandLine.split(" "), { folder: root, env });
    return { code, stdout, output: stdout + stderr };
  }
  /** Commits a ConfigMap of this name to the folder `web`. */
  async function commitWeb(name: string, branch: string): Promise<string> {
    return commitFiles(folder, { branch, files: { "web/map.yaml": configMapText(name, "1") } });
  }
  return { ...fixture, folder, url, run, commitWeb };
}

test("an Application at HEAD renders the server's default branch, which the check of a folder does not ask for", async () => {
  const { folder, url, root, server, run, commitWeb } = await openParent();
  const source = { repoURL: url, targetRevision: "HEAD", path: "web" };
  const files = {
    "prod/web.yaml": application("web", { source }),
    "web/map.yaml": configMapText("from-main", "1"),
  };
  await commitFiles(folder, { files });
  await commitWeb("from-develop", "develop");
  await git(folder, ["symbolic-ref", "HEAD", "refs/heads/develop"]);
  const children = { from: ["argocd"] };
  const allowed = { ...children, allow: { repositories: [url] } };
  expect((await run("graph", { children: allowed })).output).toContain("from-develop");
  expect(await run("validate --offline", { children })).toMatchObject({
    code: 2,
    output: expect.stringContaining("HEAD is branch develop"),
  });

  await mkdir(join(root, "checkout/.git"), { recursive: true });
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, "checkout", path)));
    await writeFile(join(root, "checkout", path), text);
  }
  server.requests.length = 0;
  expect(await run("validate checkout --offline", { children })).toMatchObject({ code: 0 });
  expect(server.requests).toEqual([]);
});

test("each child reads a range among the same tags by the rules of its own tool", async () => {
  const { folder, url, run, commitWeb } = await openParent();
  for (const [name, tag] of Object.entries({ a: "3.1.0", b: "3.02.0", c: "v3.3" })) {
    await git(folder, ["tag", tag, await commitWeb(`from-${name}`, "releases")]);
  }
  const repository = {
    apiVersion: "source.toolkit.fluxcd.io/v1",
    kind: "GitRepository",
    metadata: { name: "git", namespace: "shop" },
    spec: { url, ref: { semver: ">=3.0.0, <4.0.0" } },
  };
  const files = {
    "prod/own.yaml": stackDocument("own", { source: { path: "web", semver: ">=3.0.0, <4.0.0" } }),
    "prod/git.yaml": JSON.stringify(repository),
    "prod/flux.yaml": kustomization("flux", { path: "web" }),
    "prod/argo.yaml": application("argo", {
      source: { repoURL: url, targetRevision: "3.*", path: "web" },
    }),
  };
  await commitFiles(folder, { files });
  const children = { from: ["lockstep", "flux", "argocd"], allow: { repositories: [url] } };
  const { stacks } = JSON.parse((await run("graph -o json", { children })).stdout);
  const names = stacks.map((each: { name: string }) => [
    each.name,
    /from-\w/.exec(JSON.stringify(each))?.[0],
  ]);
  expect(Object.fromEntries(names)).toEqual({
    own: "from-a",
    "shop-flux": "from-b",
    argo: "from-c",
  });
});

test("a child's Git server may redirect only to an allowed repository or host", async () => {
  const { folder, server, run } = await openParent();
  const target = await serve((_, response) => response.writeHead(401).end());
  const { host } = await serve(({ url }, response) =>
    response.writeHead(302, { location: `http://${target.host}${url}&key=hidden` }).end(),
  );
  const [url, targetUrl] = [`http://${host}/team/web`, `http://${target.host}/team/web`];
  const web = stackDocument("web", { source: { url, path: "web" } });
  await commitFiles(folder, { files: { "prod/web.yaml": web } });
  async function validate(repositories: string[], allowHosts: string[]): Promise<string> {
    const children = { from: ["lockstep"], allow: { repositories: [url, ...repositories] } };
    return (await run("validate", { source: { allowHosts }, children })).output;
  }
  expect(await validate([`${server.url}/*`], ["*"])).toContain(
    `${url} redirects to ${targetUrl}, which is in neither children.allow.repositories nor source.allowHosts`,
  );
  expect(target.authorizations).toEqual([]);
  const blamesTarget = `${url} redirects to http://${target.host}: authentication required`;
  expect(await validate([targetUrl], [])).toContain(blamesTarget);
  expect(await validate([], [target.host])).toContain(blamesTarget);
});

test("an artifact on a host that is not allowed gets only the advice about allowHosts", async () => {
  const { folder, run } = await openParent();
  const { host } = await serve((_, response) => response.end());
  const web = stackDocument("web", { source: { artifact: { url: `oci://${host}/web` } } });
  await commitFiles(folder, { files: { "prod/web.yaml": web } });
  const { code, output } = await run("validate", { children: { from: ["lockstep"] } });
  expect(code).toBe(2);
  expect(output).toMatch(/are not allowed; expected \S+ in the stack's source.allowHosts\n/);
});

test("check tests the forge's token of a stack that has only previews", async () => {
  const { folder, run } = await openParent();
  await commitFiles(folder, { files: { "prod/map.yaml": configMapText("map", "1") } });
  const forge = await serve((_, response) => response.writeHead(401).end("{}"));
  const previews = {
    enabled: true,
    forge: "gitea",
    api: `http://${forge.host}/api/v1`,
    repository: "team/prod",
    tokenEnv: "FORGE_TOKEN",
  };
  const { code, output } = await run("check", { previews });
  expect([code, forge.authorizations]).toEqual([3, ["token wrong-token"]]);
  expect(output).toMatch(/^failed +forge \(prod\): /m);
  expect(output).not.toContain("reports.pullRequest");
});
