import { describe, expect, test } from "vitest";
import { stringify } from "yaml";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const SETTINGS = { children: { from: ["flux"] } };
const OBJECT_IDS = ["apps", "team", "web"].map((name) => `ConfigMap/shop/${name}`);
const ORIGIN = { url: "https://git.example/team/prod.git", ref: { branch: "main" } };
const FROM_ORIGIN = { sourceRef: { kind: "GitRepository", name: "origin" } };

function yaml(...objects: readonly JsonObject[]): string {
  return objects.map((each) => stringify(each)).join("---\n");
}

/** `prod` declares `apps` and a source, `apps` declares `team`, and `team` declares `web`. */
const FILES = {
  "clusters/prod/sync.yaml": yaml(kustomization("flux-system", { path: "./clusters/prod" })),
  "clusters/prod/origin.yaml": yaml(fluxObject("GitRepository", "origin", ORIGIN)),
  "clusters/prod/apps.yaml": yaml(kustomization("apps")),
  "apps/team.yaml": yaml(kustomization("team")),
  "team/web.yaml": yaml(kustomization("web", FROM_ORIGIN)),
  "apps/config.yaml": configMapText("apps", "1"),
  "team/config.yaml": configMapText("team", "1"),
  "web/config.yaml": configMapText("web", "1"),
};

type Agent = Awaited<ReturnType<typeof runParent>>;

/** The distinct errors of all stacks. */
function errorsOf(agent: Agent): readonly string[] {
  const { stacks, children } = agent.registry.children.tree;
  const problems = stacks.flatMap(({ name }) => [
    ...(agent.statusOf(name)?.problems ?? []),
    ...(children.get(name)?.rejected ?? []),
  ]);
  return [...new Set(problems.map(({ where, what }) => `${where}: ${what}`))];
}

test("runs Kustomizations three levels deep, and applies none of them", async () => {
  const agent = await runParent(FILES, SETTINGS);
  expect(agent.configOf("web")?.parent?.lineage).toEqual(["prod", "apps", "team"]);
  expect(OBJECT_IDS.filter((id) => agent.has(id))).toEqual(OBJECT_IDS);
  expect([...agent.cluster.objects.keys()].filter((key) => key.includes("fluxcd"))).toEqual([]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test.each<[JsonObject, boolean]>([
  [{}, false],
  [{ prune: false }, true],
  [{ deletionPolicy: "Orphan" }, true],
])("removing a Kustomization with %j keeps its objects: %s", async (spec, isKept) => {
  const files = { ...FILES, "team/web.yaml": yaml(kustomization("web", spec)) };
  const agent = await runParent(files, SETTINGS);
  await agent.push({ "team/web.yaml": null });
  expect(agent.configOf("web")).toBeUndefined();
  expect(agent.has("ConfigMap/shop/web")).toBe(isKept);
});

test.each<[string, Readonly<Record<string, string | null>>, RegExp]>([
  [
    "a Kustomization that declares its ancestor",
    { "web/loop.yaml": yaml(kustomization("apps")) },
    /^web\/loop.yaml.*apps/,
  ],
  [
    "a missing source",
    { "clusters/prod/origin.yaml": null },
    /^team\/web.yaml:1:1: .* refers to GitRepository flux-system\/origin, which no stack declares/,
  ],
  [
    "a source that requires a signature check",
    {
      "clusters/prod/origin.yaml": yaml(
        fluxObject("GitRepository", "origin", { verify: { mode: "HEAD" }, ...ORIGIN }),
      ),
    },
    /^clusters\/prod\/origin.yaml:7:3: spec.verify of GitRepository flux-system\/origin is not/,
  ],
  [
    "a misspelled kind",
    { "team/web.yaml": FILES["team/web.yaml"].replace("Kustomization", "Kustomisation") },
    /^team\/web.yaml:1:1: kustomize.toolkit.fluxcd.io\/v1 has no kind Kustomisation/,
  ],
  [
    "a misspelled API group",
    { "team/web.yaml": FILES["team/web.yaml"].replace("fluxcd.io", "flux.io") },
    /^team\/web.yaml:1:1: kustomize.toolkit.flux.io\/v1 has no kind Kustomization/,
  ],
])("%s causes one error, and deletes nothing", async (_, changes, error) => {
  const agent = await runParent(FILES, SETTINGS);
  await agent.push(changes);
  expect(errorsOf(agent)).toEqual([expect.stringMatching(error)]);
  expect(agent.statusOf("prod")?.inSync).toBe(false);
  await agent.restart();
  expect(agent.deletes()).toEqual([]);
  expect(OBJECT_IDS.filter((id) => agent.has(id))).toEqual(OBJECT_IDS);
});

test.each([{}, ORIGIN])("a source may be in children.sources, as %j", async (spec) => {
  const { "clusters/prod/origin.yaml": _, ...files } = FILES;
  const sources = { "GitRepository/flux-system/origin": spec };
  const agent = await runParent(files, { children: { from: ["flux"], sources } });
  expect([errorsOf(agent), agent.has("ConfigMap/shop/web")]).toEqual([[], true]);
});

function filesWithSubfolder(spec: JsonObject) {
  const path = "./clusters/prod/base";
  return {
    "clusters/prod/base.yaml": yaml(kustomization("base", { path, ...FROM_ORIGIN, ...spec })),
    "clusters/prod/base/config.yaml": configMapText("base", "1"),
    "clusters/prod/base/origin.yaml": FILES["clusters/prod/origin.yaml"],
    "clusters/prod/base/web.yaml": yaml(kustomization("web")),
    "web/config.yaml": FILES["web/config.yaml"],
  };
}

function objectCountsOf(agent: Agent): readonly unknown[] {
  return ["prod", "base"].map((name) => agent.registry.get(name)?.source.desired?.manifests.length);
}

describe("a subfolder that a Kustomization reads", () => {
  test("is left to that child, even if it has the child's source", async () => {
    const children = { from: ["flux"], apply: ["GitRepository/flux-system/origin"] };
    const agent = await runParent(filesWithSubfolder({}), { children });
    expect([errorsOf(agent), objectCountsOf(agent)]).toEqual([[], [0, 2]]);
    expect(agent.configOf("web")?.parent?.lineage).toEqual(["prod", "base"]);
  });

  test("returns to the parent when the Kustomization is removed, and nothing is deleted", async () => {
    const agent = await runParent(filesWithSubfolder({}), SETTINGS);
    await agent.push({ "clusters/prod/base.yaml": null });
    expect(agent.configOf("web")?.parent?.lineage).toEqual(["prod"]);
    expect(agent.deletes().filter((each) => each.includes("/shop/"))).toEqual([]);
  });

  test.each<JsonObject>([
    { kubeConfig: { secretRef: { name: "other" } } },
    { nameSuffix: "-copy" },
    { sourceRef: { kind: "GitRepository", name: "missing" } },
  ])("stays with the parent if the Kustomization has %j", async (spec) => {
    const agent = await runParent(filesWithSubfolder(spec), SETTINGS);
    expect(objectCountsOf(agent)[0]).toBe(1);
  });
});

test("a Kustomization in an API group that the cluster does not serve removes no child", async () => {
  const agent = await runParent(FILES, SETTINGS);
  agent.cluster.unservedKinds.add("Kustomization.a.example");
  await agent.push({
    "team/web.yaml": FILES["team/web.yaml"].replace("kustomize.toolkit.fluxcd.io", "a.example"),
  });
  expect(JSON.stringify(agent.statusOf("team"))).toContain(
    "a.example/v1 has no kind Kustomization",
  );
  expect(agent.statusOf("prod")?.inSync).toBe(false);
  await agent.restart();
  expect(agent.deletes()).toEqual([]);
});

test("a cycle in dependsOn holds its stacks, and deletes nothing", async () => {
  const agent = await runParent(FILES, SETTINGS);
  await agent.push({
    "team/web.yaml": yaml(
      kustomization("web", { dependsOn: [{ name: "db" }] }),
      kustomization("db", { dependsOn: [{ name: "web" }] }),
    ),
    "web/config.yaml": configMapText("renamed", "1"),
    "db/config.yaml": configMapText("db", "1"),
  });
  expect(agent.statusOf("db")?.objects[0]?.blockers).toMatchObject([{ reason: "Cycle" }]);
  expect(agent.statusOf("prod")?.inSync).toBe(false);
  expect(agent.deletes()).toEqual([]);
});

test("deletes nothing of a child that moves to a new Kustomization, which is slow to start", async () => {
  const agent = await runParent(FILES, SETTINGS);
  agent.hooks.onOpen = async (name) => {
    if (name !== "docs") return;
    await new Promise<void>((resolve) => void agent.clock.after(30_000, resolve));
  };
  await agent.push({
    "apps/docs.yaml": yaml(kustomization("docs")),
    "team/web.yaml": null,
    "docs/web.yaml": FILES["team/web.yaml"],
  });
  await agent.clock.advance(40_000);
  expect(agent.configOf("web")?.parent?.name).toBe("docs");
  expect(agent.deletes()).toEqual([]);
});

test("skips a ResourceSet without an error if children.accept lists it", async () => {
  const resourceSet = yaml(fluxObject("ResourceSet", "more", { inputs: [{ name: "a" }] }));
  const children = { ...SETTINGS.children, accept: ["ResourceSet.spec"] };
  const agent = await runParent({ ...FILES, "team/set.yaml": resourceSet }, { children });
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

/**
 * The errors of a kustomize build that reads `sources` from `base/<index>.yaml` and outputs
 * `builtObject`.
 */
async function errorsOfBuild(sources: readonly JsonObject[], builtObject: JsonObject) {
  const files = Object.fromEntries(
    sources.map((each, index) => [`base/${index}.yaml`, yaml(each)]),
  );
  const renderer: Renderer = {
    markers: ["kustomization.yaml"],
    prepare: async ({ path }) => ({
      key: "build",
      accessedPaths: new Set([...Object.keys(files), "base/missing.yaml"]),
      run: async () => [{ path, text: yaml(builtObject), isBuilt: true }],
    }),
  };
  const manager = runFakeManager();
  manager.hooks.renderers = [renderer];
  const build = { "clusters/prod/kustomization.yaml": "resources: [../../base]" };
  return errorsOf(await runParent({ ...files, ...build }, SETTINGS, manager));
}

describe("an unknown field in the output of a build", () => {
  const builtObject = kustomization("shop/a-web", { colour: "red" });
  const patch = fluxObject("Kustomization", "a-web", { colour: "red" });

  // Columns: title, the objects in the build's source files, the start of the error's location.
  test.each<[string, readonly JsonObject[], string]>([
    ["the object's own file", [kustomization("a-web", { colour: "red" })], "base/0.yaml:14:3"],
    [
      "a file that has the object without the build's name prefix",
      [kustomization("web", { colour: "red" })],
      "base/0.yaml:14:3",
    ],
    [
      "the file of the patch that sets it",
      [kustomization("a-web", { colour: "blue" }), patch],
      "base/1.yaml:7:3",
    ],
    [
      "the build, if no file has it",
      [kustomization("a-web"), kustomization("db", { colour: "red" })],
      "clusters/prod/kustomization.yaml (",
    ],
  ])("is reported at %s", async (_, sources, where) => {
    const errors = await errorsOfBuild(sources, builtObject);
    expect(errors.map((each) => each.slice(0, where.length))).toEqual([where]);
  });
});

describe("a missing source in the output of a build", () => {
  const web = kustomization("web", FROM_ORIGIN);

  test.each<[string, readonly JsonObject[]]>([
    ["another object", [kustomization("db"), web]],
    ["its patch", [fluxObject("Kustomization", "web", { prune: true }), web]],
    ["an object of the same name", [kustomization("web", { path: "./other" }), web]],
  ])("is reported at the referring object's file, not at that of %s", async (_, sources) => {
    expect(await errorsOfBuild(sources, web)).toEqual([
      expect.stringMatching(/^base\/1.yaml:1:1: .* refers to GitRepository flux-system\/origin/),
    ]);
  });
});

test("names the rule that excludes a Kustomization's whole folder", async () => {
  const agent = await runParent({ ...FILES, ".sourceignore": "# apps\n/web\n" }, SETTINGS);
  expect(errorsOf(agent)).toEqual([
    expect.stringMatching(/^web: all of its files are excluded.* at .sourceignore:2$/),
  ]);
});

test("a Kustomization that is renamed, moved and set to prune: false at once deletes nothing", async () => {
  const agent = await runParent({ ...FILES, "web/old.yaml": configMapText("old", "1") }, SETTINGS);
  await agent.push({
    "team/web.yaml": null,
    "web/old.yaml": null,
    "apps/site.yaml": yaml(kustomization("site", { ...FROM_ORIGIN, path: "./web", prune: false })),
  });
  expect(agent.configOf("web")).toBeUndefined();
  expect(agent.has("ConfigMap/shop/old")).toBe(true);
});

describe("a Stack child with a Kustomization of its own folder", () => {
  const DECLARATION = { source: { path: "team" }, children: { from: ["flux"] } };
  const OWN_FILES = {
    "clusters/prod/team.yaml": stackDocument("team", DECLARATION),
    "team/sync.yaml": yaml(kustomization("sync", { path: "./team", prune: false })),
    "team/a.yaml": configMapText("a", "1"),
    "team/b.yaml": configMapText("b", "1"),
  };

  test("obeys its prune: false", async () => {
    const agent = await runParent(OWN_FILES);
    await agent.push({ "team/a.yaml": null });
    expect(agent.statusOf("team")?.orphans).toMatchObject([
      { action: "keep", reason: expect.stringContaining("Kustomization flux-system/sync") },
    ]);
  });

  test.each([
    ["renamed", stackDocument("crew", DECLARATION)],
    ["removed", null],
  ])("keeps its orphans when it is %s", async (_, declaration) => {
    const agent = await runParent(OWN_FILES);
    await agent.push({ "team/a.yaml": null });
    await agent.restart({ "clusters/prod/team.yaml": declaration });
    await agent.clock.advance(10_000);
    expect(agent.configOf("team")).toBeUndefined();
    expect(["a", "b"].filter((name) => agent.has(`ConfigMap/shop/${name}`))).toEqual(["a", "b"]);
  });

  test("obeys its suspend", async () => {
    const agent = await runParent(OWN_FILES);
    await agent.push({
      "team/sync.yaml": yaml(kustomization("sync", { path: "./team", suspend: true })),
    });
    agent.cluster.requests.length = 0;
    await agent.push({ "team/b.yaml": configMapText("b", "2") });
    expect(agent.cluster.writes()).not.toContain("apply ConfigMap/shop/b");
    expect(agent.statusOf("team")?.suspendedInGit).toContain("flux-system/sync");
  });
});
