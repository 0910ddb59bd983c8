import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { fluxController } from "../../../support/agent/other-agents.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const URL = "https://git.example/team/fleet";
const REPOSITORY = fluxObject("GitRepository", "flux-system", {
  url: URL,
  ref: { branch: "main" },
});
const ROOT = kustomization("flux-system", { path: "./prod" }, appliedBy("flux-system"));
const CHARTS = fluxObject("HelmRepository", "charts", { url: "https://charts.example" });

function appliedBy(name: string): JsonObject {
  const prefix = "kustomize.toolkit.fluxcd.io";
  return { labels: { [`${prefix}/name`]: name, [`${prefix}/namespace`]: "flux-system" } };
}

function configMap(name: string): string {
  return JSON.stringify({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "shop" },
  });
}

function release(name: string, spec: JsonObject = {}, metadata: JsonObject = {}): JsonObject {
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "flux-system" };
  const chart = { spec: { chart: name, version: "1.0.0", sourceRef } };
  const object = fluxObject("HelmRelease", `shop/${name}`, { chart, ...spec }, metadata);
  // The fake cluster serves every kind as v1.
  return { ...object, apiVersion: "helm.toolkit.fluxcd.io/v1" };
}

function suspended(object: JsonObject): JsonObject {
  return { ...object, spec: { ...objectAt(object, "spec"), suspend: true } };
}

/** Runs `init --from flux` on a cluster that has the objects `live`. */
async function init(options: string, live: readonly JsonObject[], files: Record<string, string>) {
  const fake = openFakeStack();
  for (const each of live) fake.cluster.put(each);
  fake.source.commit(files);
  const result = await runFakeCommand(fake, `init --from flux --dry-run ${options}`.trim());
  return { stacks: parse(result.stdout)?.stacks ?? [], stderr: result.stderr };
}

/** Enforces the stacks while both of Flux's controllers run. */
async function enforce(
  stacks: readonly JsonObject[],
  live: readonly JsonObject[],
  files: Record<string, string>,
) {
  const agent = runFakeManager();
  const controllers = ["kustomize-controller", "helm-controller"];
  for (const each of [...live, ...controllers.map((name) => fluxController(name, 1))]) {
    agent.cluster.put(each);
  }
  agent.repository("fleet").commit(files);
  const enforced = stacks.map((each) => [textAt(each, "name"), { ...each, mode: "enforce" }]);
  await agent.install(Object.fromEntries(enforced));
  return {
    ...agent,
    has: (name: string) => agent.cluster.objects.has(keyFrom(`ConfigMap/shop/${name}`)),
    async suspend(object: JsonObject): Promise<void> {
      agent.cluster.put(suspended(object));
      await agent.clock.advance(10_000);
    },
  };
}

/** Imports a HelmRelease of the Kustomization `apps`, whose HelmRepository `applier` applies. */
async function importWithSourceOf(applier: string) {
  const charts = fluxObject(
    "HelmRepository",
    "charts",
    objectAt(CHARTS, "spec") ?? {},
    appliedBy(applier),
  );
  const live = [
    kustomization("apps"),
    kustomization("infra"),
    release("web", {}, appliedBy("apps")),
  ];
  return init("--namespace shop", [REPOSITORY, charts, ...live], {});
}

describe("without a URL", () => {
  test("an imported stack only observes until its own Kustomization is suspended", async () => {
    const db = kustomization("db");
    // The second one applies a parent folder, which does not make it the stack's.
    const live = [REPOSITORY, db, kustomization("all", { path: "./" })];
    const files = { "db/a.yaml": configMap("a") };
    const { stacks } = await init("", live, files);
    const agent = await enforce(
      stacks.filter(({ name }) => name === "db"),
      live,
      files,
    );
    expect(agent.has("a")).toBe(false);
    expect(agent.statusOf("db")?.otherAgent?.message).toContain("Kustomization flux-system/db");

    await agent.suspend(db);
    expect(agent.has("a")).toBe(true);
  });

  test("a HelmRelease is read from the folder that declares it, and nothing else of that folder runs", async () => {
    const web = release("web", {}, appliedBy("apps"));
    const live = [REPOSITORY, CHARTS, kustomization("apps"), web];
    const files = {
      "apps/a.yaml": configMap("a"),
      "apps/web.yaml": JSON.stringify(release("web", { values: { from: "git" } })),
      "apps/other.yaml": JSON.stringify(release("other")),
    };
    const { stacks } = await init("--namespace shop", live, files);
    expect(stacks).toMatchObject([
      { name: "web-release", source: { path: "apps", allowHosts: ["charts.example"] } },
    ]);
    const agent = await enforce(stacks, live, files);
    expect(agent.registry.children.tree.stacks.map(({ name }) => name)).toEqual([
      "web-release",
      "shop-web-helm",
    ]);
    expect(agent.configOf("shop-web-helm")?.helm.values).toEqual({
      from: "git",
    });
    expect(agent.statusOf("shop-web-helm")?.otherAgent?.message).toContain("HelmRelease shop/web");

    await agent.suspend(web);
    expect(agent.statusOf("shop-web-helm")?.otherAgent).toBeUndefined();
    expect(agent.has("a")).toBe(false);
  });

  test("a source is copied unless the HelmRelease's folder has it, and a stale copy is announced", async () => {
    expect((await importWithSourceOf("apps")).stacks[0].children).toEqual({ from: ["flux"] });
    const { stacks, stderr } = await importWithSourceOf("infra");
    expect(Object.keys(stacks[0].children.sources)).toEqual(["HelmRepository/flux-system/charts"]);
    expect(stderr).toContain("later commits to HelmRepository flux-system/charts");
  });

  test("a HelmRelease that no folder declares is copied, without the dependencies that are not imported", async () => {
    const web = release("web", { dependsOn: [{ name: "db" }, { name: "gone" }] });
    const live = [REPOSITORY, CHARTS, ROOT, web, release("db")];
    const files = { "a.yaml": configMap("a") };
    const { stacks, stderr } = await init("--namespace shop", live, files);
    expect(stderr).toContain("dependsOn: HelmRelease/shop/gone is not imported");
    const agent = await enforce(stacks, live, files);
    const config = agent.configOf("shop-web-helm");
    expect(config?.parent?.invalid).toBeUndefined();
    expect(config?.dependsOn).toEqual(["shop-db-helm"]);
    expect(agent.has("a")).toBe(false);
  });
});

describe("with a URL", () => {
  const files = {
    "prod/web.yaml": JSON.stringify(kustomization("web")),
    "web/a.yaml": configMap("a"),
    "jobs/b.yaml": configMap("b"),
  };
  const options = `${URL} --path prod --stack prod`;

  test("a Kustomization that was applied by hand runs as a root, and removing the root deletes nothing", async () => {
    const jobs = kustomization("jobs");
    const live = [REPOSITORY, ROOT, kustomization("web"), jobs];
    const { stacks, stderr } = await init(options, live, files);
    expect(stderr).toContain("no root declares them: Kustomization/flux-system/jobs\n");
    expect(stderr).toContain("2 of 2 applications can run");
    const agent = await enforce(stacks, live, files);
    expect(agent.has("b")).toBe(false);

    for (const each of [ROOT, jobs]) await agent.suspend(each);
    expect(agent.has("b")).toBe(true);

    await agent.install({ prod: { ...stacks[0], mode: "enforce", children: { from: ["flux"] } } });
    await agent.clock.advance(60_000);
    expect(agent.has("b")).toBe(true);
  });

  const inventory = {
    entries: [{ id: "flux-system_web_kustomize.toolkit.fluxcd.io_Kustomization" }],
  };
  const labelled = kustomization("jobs", {}, appliedBy("flux-system"));
  test.each<[string, readonly JsonObject[], readonly string[] | undefined]>([
    ["a HelmRelease that was applied by hand is copied", [ROOT, CHARTS, release("db")], ["db"]],
    ["what another object applies is not copied", [ROOT, labelled], undefined],
    [
      "what has left its applier's inventory is copied",
      [{ ...ROOT, status: { inventory } }, labelled],
      ["jobs"],
    ],
    ["a cluster without a root has its objects copied", [kustomization("jobs")], ["jobs"]],
  ])("%s", async (_, live, names) => {
    const { stacks } = await init(options, [REPOSITORY, ...live], files);
    expect(stacks[0].children.roots?.map(({ name }) => name)).toEqual(names);
  });

  test("the objects of a cluster that follows another folder are named, and not copied", async () => {
    const live = [
      REPOSITORY,
      kustomization("flux-system", { path: "staging" }),
      kustomization("jobs"),
    ];
    const { stacks, stderr } = await init(options, live, files);
    expect(stacks[0].children.roots).toBeUndefined();
    expect(stderr).toMatch(/not imported, .*Kustomization\/flux-system\/jobs/);
  });
});
