import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { loadConfig } from "../../../../src/cli/context/config.ts";
import { ConfigWatcher } from "../../../../src/cli/context/config-watcher.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { application, argoObject, REPOSITORY } from "../../../support/agent/argocd-parent.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const PASSWORD = "Summer2027";
const CONFIG = "agent.config.yaml";
const VALUES = ".lockstep-values/agent.config.json";
const CHART = { repoURL: "registry.example/charts", chart: "db", targetRevision: "1.0.0" };
const PATCH = { patch: `[{ op: add, path: /data/y, value: ${PASSWORD} }]`, target: {} };

function flux(...objects: readonly JsonObject[]): readonly string[] {
  const url = REPOSITORY.repoURL;
  return [
    fluxObject("GitRepository", "flux-system", { url, ref: { branch: "main" } }),
    fluxObject("HelmRepository", "charts", { url: "https://charts.example" }),
    ...objects,
  ].map((each) => JSON.stringify(each));
}

function release(spec: JsonObject): readonly string[] {
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "flux-system" };
  const chart = { spec: { chart: "db", version: "1.0.0", sourceRef } };
  return flux(kustomization("web"), fluxObject("HelmRelease", "shop/db", { chart, ...spec }));
}

function withSource(keys: JsonObject, base: JsonObject = { ...REPOSITORY, path: "web" }): string[] {
  const other = application("other", { source: { ...REPOSITORY, path: "other" } });
  return [application("web", { source: { ...base, ...keys } }), other];
}

function set(generator: JsonObject): string[] {
  const { spec } = JSON.parse(application("web"));
  const template = { metadata: { name: "web" }, spec };
  return [argoObject("ApplicationSet", "all", { generators: [generator], template })];
}

function inArgoCd(kind: string, metadata: JsonObject, data: JsonObject): string {
  const where = { name: "argocd-cm", namespace: "argocd" };
  return JSON.stringify({ apiVersion: "v1", kind, metadata: { ...where, ...metadata }, data });
}

/** A folder in memory, in which `init` has imported the objects. */
async function init(tool: string, objects: readonly string[], flags = "") {
  const files: Record<string, string> = { "live.yaml": objects.join("\n---\n") };
  const fake = openFakeStack();
  fake.source.commit({
    "web/a.yaml": configMapText("a", "1"),
    "other/b.yaml": configMapText("b", "1"),
  });
  async function createFile(path: string, text: string): Promise<[]> {
    files[path] = text;
    return [];
  }
  const overrides = {
    createFile,
    createPrivateFile: createFile,
    readConfig: async (path: string) => ({ ok: true, value: files[path] }) as const,
    openRenderers: () => [CHART_RENDERER, ...PLAIN_RENDERERS],
  };
  async function run(commandLine: string) {
    return runFakeCommand(fake, commandLine.trim(), { overrides });
  }
  const result = await run(`init --from ${tool} -f live.yaml ${flags}`);
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  return { ...result, fake, files, run, context: { ...overrides, log } };
}

test.each<[string, string, readonly string[]]>([
  ["a HelmRelease's values", "flux", release({ values: { auth: { pw: PASSWORD } } })],
  ["a post-renderer", "flux", release({ postRenderers: [{ kustomize: { patches: [PATCH] } }] })],
  [
    "a variable",
    "flux",
    flux(kustomization("web", { postBuild: { substitute: { PW: PASSWORD } } })),
  ],
  ["a Kustomization's patch", "flux", flux(kustomization("web", { patches: [PATCH] }))],
  [
    "a common annotation",
    "flux",
    flux(kustomization("web", { commonMetadata: { annotations: { a: PASSWORD } } })),
  ],
  ["values as text", "argocd", withSource({ helm: { values: `pw: ${PASSWORD}` } }, CHART)],
  ["valuesObject", "argocd", withSource({ helm: { valuesObject: { pw: PASSWORD } } }, CHART)],
  [
    "a Helm parameter",
    "argocd",
    withSource({ helm: { parameters: [{ name: "pw", value: PASSWORD }] } }, CHART),
  ],
  [
    "a plugin's variable",
    "argocd",
    withSource({ plugin: { env: [{ name: "A", value: PASSWORD }] } }),
  ],
  [
    "a Jsonnet variable",
    "argocd",
    withSource({ directory: { jsonnet: { extVars: [{ name: "a", value: PASSWORD }] } } }),
  ],
  [
    "a URL's query",
    "argocd",
    withSource({ helm: { valueFiles: [`https://git.example/v.yaml?t=${PASSWORD}`] } }, CHART),
  ],
  ["info", "argocd", [application("web", { info: [{ name: "login", value: PASSWORD }] })]],
  ["an element of a set", "argocd", set({ list: { elements: [{ pw: PASSWORD }] } })],
  ["a generator's values", "argocd", set({ clusters: { values: { pw: PASSWORD } } })],
  [
    "a project's description",
    "argocd",
    [
      application("web", { project: "team" }),
      argoObject("AppProject", "team", { description: PASSWORD }),
    ],
  ],
  [
    "a script in argocd-cm",
    "argocd",
    [
      application("web"),
      inArgoCd("ConfigMap", {}, { "resource.customizations.health.a.io_B": `-- ${PASSWORD}` }),
    ],
  ],
  [
    "an annotation of the cluster Secret",
    "argocd",
    [
      application("web"),
      inArgoCd(
        "Secret",
        { labels: { "argocd.argoproj.io/secret-type": "cluster" }, annotations: { a: PASSWORD } },
        { name: btoa("in-cluster"), server: btoa("https://kubernetes.default.svc") },
      ),
    ],
  ],
])("a password in %s goes only to the separate file", async (_, tool, objects) => {
  const { code, files, stdout, stderr, context } = await init(tool, objects);
  expect(code).toBe(0);
  expect(files[CONFIG] + stdout + stderr).not.toContain(PASSWORD);
  expect(files[VALUES]).toContain(PASSWORD);
  expect(JSON.stringify(await loadConfig({ config: CONFIG }, context))).toContain(PASSWORD);
});

const HARMLESS = { replicas: 3, debug: true, level: "warn", image: "db:1.2", memory: "1Gi" };
const OTHERS = { pin: 493_817, "a.b": "no way", a: { b: "withheld(x)" }, list: [PASSWORD] };
const RELEASE = release({ values: { ...HARMLESS, ...OTHERS } });

test("harmless values stay, and need no file", async () => {
  const { files } = await init("flux", release({ values: HARMLESS }));
  expect(parse(files[CONFIG]).stacks[1].children.roots[0].spec.values).toEqual(HARMLESS);
  expect(Object.keys(files)).toEqual(["live.yaml", CONFIG]);
});

test("the loaded root has the values of the live object", async () => {
  const { context } = await init("flux", RELEASE);
  const { value } = await loadConfig({ config: CONFIG }, context);
  expect(value.stacks[1].children.roots[0].spec.values).toEqual({ ...HARMLESS, ...OTHERS });
});

test.each(["--dry-run", "--dry-run -o json"])(
  "%s prints no value, and writes nothing",
  async (flags) => {
    const { files, stdout, stderr } = await init("flux", RELEASE, flags);
    expect(stdout).toContain("withheld(db-release:HelmRelease/shop/db.spec.values.pin)");
    expect(stdout + stderr).not.toMatch(/Summer2027|493817/);
    expect(Object.keys(files)).toEqual(["live.yaml"]);
  },
);

test.each(["install", "install -o helm-values"])(
  "%s makes the file a key of the Secret",
  async (command) => {
    const { stdout, stderr } = await (await init("flux", RELEASE)).run(command);
    const key = "lockstep-values-agent-config-json";
    expect(stdout).toContain(`withheldValuesFile: /var/run/secrets/lockstep/${key}`);
    expect(stdout + stderr).not.toContain(PASSWORD);
    expect(stderr).toMatch(new RegExp(`--from-file=${key}=/.*/${VALUES}`));
  },
);

test("install says to update a Secret that has other values than the file", async () => {
  const { fake, files, run } = await init("flux", RELEASE);
  const metadata = { name: "lockstep-credentials", namespace: "lockstep-system" };
  const data = { "lockstep-values-agent-config-json": btoa(files[VALUES]) };
  fake.cluster.put({ apiVersion: "v1", kind: "Secret", metadata, data });
  expect((await run("install")).stderr).not.toContain("create secret");
  files[VALUES] = files[VALUES].replace(PASSWORD, "Winter2028");
  expect((await run("install")).stderr).toContain("kubectl replace");
});

describe("without its values", () => {
  test.each<[string, string, (text: string) => string | undefined, RegExp]>([
    ["a missing file", VALUES, () => undefined, /agent.config.json: .* does not exist/],
    ["a truncated file", VALUES, (text) => text.slice(0, -8), /agent.config.json: .* is damaged/],
    [
      "a missing value",
      VALUES,
      (text) => text.replace(".pin", ""),
      /yaml:\d+:\d+: .*pin" is missing/,
    ],
    [
      "a removed key",
      CONFIG,
      (text) => text.replace(/^withheld.*/m, ""),
      /expected withheldValuesFile/,
    ],
  ])("%s is an error, and sync sends no request", async (_, path, change, error) => {
    const { fake, files, run } = await init("flux", RELEASE);
    files[path] = change(files[path]);
    const { code, stderr } = await run("sync");
    expect(code).toBe(2);
    expect(stderr).toMatch(error);
    expect(stderr).not.toContain("Summer");
    expect(fake.cluster.requests).toEqual([]);
  });

  test("a running agent keeps the last values, and follows the file when it is back", async () => {
    const { files, context } = await init("flux", RELEASE);
    const reloads = new Map<string, () => Promise<boolean>>();
    function watchConfig(path: string, reload: () => Promise<boolean>): () => void {
      reloads.set(path, reload);
      return () => void reloads.delete(path);
    }
    const { value: initial } = await loadConfig({ config: CONFIG }, context);
    const watcher = new ConfigWatcher({ config: CONFIG }, initial, { ...context, watchConfig });
    const stop = watcher.watch();
    await reloads.get(CONFIG)();
    const text = files[VALUES];
    files[VALUES] = "";
    expect(await reloads.get(VALUES)()).toBe(false);
    expect(watcher.current).toBe(initial);

    files[VALUES] = text.replace(PASSWORD, "Winter2028");
    await reloads.get(VALUES)();
    expect(JSON.stringify(watcher.current)).toContain("Winter2028");
    stop();
    expect(reloads.size).toBe(0);
  });
});

test("a value that Git has stays, unless the render has taken it from the cluster", async () => {
  const [live, inGit] = [PASSWORD, "${PW}"].map((PW) =>
    flux(
      kustomization("flux-system", {
        path: "prod",
        postBuild: { substitute: { PW, ZONE: "north" } },
      }),
    ),
  );
  const fake = openFakeStack();
  for (const each of live) fake.cluster.put(JSON.parse(each));
  fake.source.commit({ "prod/flux.yaml": inGit.join("\n---\n") });
  const command = `init ${REPOSITORY.repoURL} --path prod --stack prod --from flux --dry-run`;
  const { stdout } = await runFakeCommand(fake, command);
  expect(parse(stdout).stacks[0].substitute.vars).toEqual({
    PW: "withheld(prod:substitute.vars.PW)",
    ZONE: "north",
  });
});
