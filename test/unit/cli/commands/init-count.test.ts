import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { plainRenderer } from "../../../../src/adapters/render/plain/renderer.ts";
import { Sops } from "../../../../src/adapters/render/sops/sops.ts";
import type { CommandContext } from "../../../../src/cli/context/command-context.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";

const URL = "https://git.example/team/fleet.git";

function application(name: string, wave: number, source: JsonObject = {}): string {
  const annotations = { "argocd.argoproj.io/sync-wave": `${wave}` };
  return stringify({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { name, namespace: "argocd", annotations },
    spec: {
      project: "default",
      source: { repoURL: URL, path: name, targetRevision: "main", ...source },
      destination: { name: "in-cluster", namespace: name },
      syncPolicy: { automated: { prune: true } },
    },
  });
}

const FILES = {
  "prod/old.yaml": application("old", 0, { plugin: { name: "cue" } }),
  "prod/web.yaml": application("web", 1),
  "old/a.cue": "",
  "web/a.yaml": configMapText("a", "1"),
};

/** No stack here has a key, so sops never starts. */
function openRenderers(
  ...[, { decryption }, listeners]: Parameters<CommandContext["openRenderers"]>
) {
  const host = { variables: {}, timeoutMs: 0, scratchParents: [], secretScratchParents: [] };
  return [plainRenderer({ sops: new Sops(decryption, host, listeners) })];
}

async function init(repository: Record<string, string>) {
  const fake = openFakeStack();
  fake.source.commit(repository);
  const files: Record<string, string> = {};
  async function createFile(path: string, text: string): Promise<[]> {
    files[path] = text;
    return [];
  }
  const commandLine = `init ${URL} --path prod --stack prod --from argocd`;
  const result = await runFakeCommand(fake, commandLine, {
    overrides: { createFile, openRenderers },
  });
  async function validate(text: string) {
    return runFakeCommand(fake, "validate", {
      files: { "agent.config.yaml": text },
      overrides: { openRenderers },
    });
  }
  return { ...result, written: files["agent.config.yaml"], validate };
}

test("init ends with the count of validate, and its advice lets the other applications run", async () => {
  const { code, stdout, written = "", validate } = await init(FILES);
  const count = /\n0 of 2 applications can run; 1 cannot run; 1 waiting.*\n$/;
  expect([code, stdout]).toEqual([0, expect.stringMatching(count)]);
  expect((await validate(written)).stdout).toMatch(count);

  const advice = /stay with Argo CD: set children\.(exclude: \[.*\])/.exec(stdout)?.[1];
  const advised = await validate(written.replace("children:\n", `$&      ${advice}\n`));
  expect(advised.code).toBe(0);
  expect(advised.stdout).toMatch(/left out: Application argocd\/old.*\n1 of 1 application can run/);
});

test("init writes nothing if validate would reject the root", async () => {
  const own = configMapText("own", "1");
  const result = await init({ ...FILES, "prod/own.yaml": own.replace("name: own", "name: ''") });
  expect(result).toMatchObject({ code: 2, written: undefined });
  expect(result.stderr).toMatch(/nothing was written[^]*prod\/own.yaml/);
});

function project(namespace: string): string {
  const spec = { sourceRepos: [URL], destinations: [{ server: "*", namespace }] };
  const metadata = { name: "shop", namespace: "argocd" };
  return stringify({ apiVersion: "argoproj.io/v1alpha1", kind: "AppProject", metadata, spec });
}

test.each([
  [{ "projects/shop.yaml": project("web") }, true, 1],
  [{ "projects/shop.yaml": project("other") }, true, 0],
  [{ "projects/a.yaml": project("web"), "projects/b.yaml": project("*") }, false, 0],
  [{ "projects/a.yaml": project("*"), "prod/shop.yaml": project("web") }, false, 1],
])(
  "init copies a project only from one definition outside the root (%#)",
  async (files, isCopied, count) => {
    const { stdout, written } = await init({
      ...files,
      "prod/web.yaml": application("web", 0).replace("project: default", "project: shop"),
      "web/a.yaml": FILES["web/a.yaml"],
    });
    expect(written?.includes("sourceRepos")).toBe(isCopied);
    expect(stdout).toContain(`${count} of 1 application can run`);
  },
);

test("init allows what an Application needs, even if its project is missing", async () => {
  const repoURL = "https://git.example/team/other.git";
  const web = application("web", 0, { repoURL }).replace("project: default", "project: shop");
  const { stdout, written } = await init({ "prod/web.yaml": web, "web/a.yaml": "" });
  expect(written).toContain(repoURL);
  expect(written).not.toContain("sourceRepos");
  expect(stdout).toContain("0 of 1 application can run");
});

test.each([
  ["clusterResourceWhitelist", 1],
  ["clusterResourceBlacklist", 0],
])("an unknown kind may be cluster-scoped, for a project with %s", async (key, count) => {
  const limits = `  namespaceResourceWhitelist: []\n  ${key}: [{ group: a.example, kind: Pool }]\n`;
  const { stdout } = await init({
    "prod/shop.yaml": project("web") + limits,
    "prod/web.yaml": application("web", 0).replace("project: default", "project: shop"),
    "web/a.yaml": "{ apiVersion: a.example/v1, kind: Pool, metadata: { name: a } }",
  });
  expect(stdout).toContain(`${count} of 1 application can run`);
});

test("a project that forbids several Applications gives one error, and one line that names them", async () => {
  const files = ["db", "mail", "queue"].map((name) => [
    `prod/${name}.yaml`,
    application(name, 0).replace("project: default", "project: shop"),
  ]);
  const { written = "", validate } = await init({
    ...Object.fromEntries(files),
    "prod/shop.yaml": project("web"),
    "prod/old.yaml": application("old", 0).replace("project: default", "project: none"),
  });
  const { code, stdout, stderr } = await validate(written);
  expect(code).toBe(2);
  expect(stderr.match(/^error: .*/gm)).toEqual([
    expect.stringMatching(/argocd\/db has a destination that project shop .*\(3 times; also in/),
    expect.stringContaining("argocd/old is in project none"),
  ]);
  expect(stdout.match(/^cannot run: .*/gm)).toEqual([
    "cannot run: Application argocd/db, Application argocd/mail, Application argocd/queue: each has a destination that project shop does not permit",
    expect.stringContaining("argocd/old is in project none"),
  ]);
});

test("an Application that only lacks the decryption key is not checked, and not advised for exclusion", async () => {
  const value = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]";
  const secret = stringify({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "login" },
    stringData: { password: value },
    sops: { mac: value },
  });
  const {
    stdout,
    written = "",
    validate,
  } = await init({
    "prod/db.yaml": application("db", 0),
    "prod/web.yaml": application("web", 0),
    "db/a.yaml": secret,
    "db/b.yaml": "kind: [",
    "web/a.yaml": secret,
  });
  expect(stdout).toContain("children.exclude: [Application/argocd/db]");
  const count = /^not checked: Application argocd\/web, .* key\n[^]*1 cannot run; 1 not checked/m;
  expect(stdout).toMatch(count);
  expect(await validate(written)).toMatchObject({ code: 2, stdout: expect.stringMatching(count) });
});

test.each([
  [undefined, "2 of 2 applications can run"],
  ["team", "is outside Argo CD's namespace"],
])("a set in the namespace %s, with a configured project, gives: %s", async (namespace, text) => {
  const { spec } = parse(application("web", 0).replace("project: default", "project: shop"));
  const set = stringify({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "ApplicationSet",
    metadata: { name: "apps", namespace },
    spec: {
      generators: [{ list: { elements: [{ name: "web" }] } }],
      template: { metadata: { name: "{{name}}" }, spec },
    },
  });
  const db = application("db", 0);
  const { written = "", validate } = await init({
    "prod/set.yaml": set,
    "prod/db.yaml": namespace === undefined ? db.replace("  namespace: argocd\n", "") : db,
    "db/a.yaml": configMapText("db", "1"),
    "web/a.yaml": FILES["web/a.yaml"],
  });
  const config = parse(written);
  config.cluster.argocd = { projects: { shop: parse(project("web")).spec } };
  expect((await validate(stringify(config))).stdout).toContain(text);
});

test("init looks behind a missing project, even for an Application outside Argo CD's namespace", async () => {
  const repoURL = "https://git.example/team/other.git";
  const { written } = await init({
    "prod/db.yaml": application("db", 0),
    "prod/web.yaml": application("web", 0)
      .replace("project: default", "project: shop")
      .replace("namespace: argocd", "namespace: team"),
    "web/inner.yaml": application("inner", 0, { repoURL }),
  });
  expect(written).toContain(repoURL);
});
