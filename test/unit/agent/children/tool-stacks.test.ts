import { once } from "node:events";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { assessObstacles } from "../../../../src/core/notifications/obstacles.ts";
import { describeStack } from "../../../../src/core/report/messages/overview.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const SETTINGS = { children: { from: ["flux"] } };
const ORIGIN = { url: "git@git.example:team/prod.git", ref: { branch: "main" } };
const FROM_ORIGIN = { sourceRef: { kind: "GitRepository", name: "origin" } };

function yaml(...objects) {
  return objects.map((each) => stringify(each)).join("---\n");
}

function configMapIn(namespace, name, value = "1") {
  return yaml({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace },
    data: { value },
  });
}

const FILES = {
  "clusters/prod/data.yaml": yaml({
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: "data" },
  }),
  "clusters/prod/web.yaml": yaml(kustomization("web")),
  "clusters/prod/db.yaml": yaml(kustomization("db")),
  "web/a.yaml": configMapIn("shop", "first"),
  "web/b.yaml": configMapIn("shop", "second"),
  "db/a.yaml": configMapIn("data", "db"),
};

test("a child waits without an error for a GitRepository whose declaring stack is still starting", async () => {
  const manager = runFakeManager();
  const start = new EventTarget();
  manager.hooks.onOpen = async (name) => (name === "sources" ? once(start, "go") : undefined);
  const files = {
    "clusters/prod/all.yaml": yaml(kustomization("sources"), kustomization("web", FROM_ORIGIN)),
    "sources/origin.yaml": yaml(fluxObject("GitRepository", "origin", ORIGIN)),
    "web/config.yaml": configMapText("web", "1"),
  };
  const agent = await runParent(files, SETTINGS, manager);
  expect(agent.statusOf("web").problems).toEqual([]);
  expect(agent.statusOf("prod").children).toMatchObject({ inSync: 0, progressing: 2 });
  start.dispatchEvent(new Event("go"));
  await agent.clock.advance(10_000);
  expect(agent.has("ConfigMap/shop/web")).toBe(true);
  expect(agent.statusOf("prod").inSync).toBe(true);
});

test("a missing GitRepository is reported once the stack that might declare it has failed to load", async () => {
  const agent = await runParent(
    {
      "clusters/prod/all.yaml": yaml(kustomization("sources"), kustomization("web", FROM_ORIGIN)),
      "sources/origin.yaml": "kind: [",
    },
    SETTINGS,
  );
  expect(agent.statusOf("web").problems).toMatchObject([
    { what: expect.stringMatching(/flux-system\/origin/) },
  ]);
});

test.each([
  ["a broken file", { "db/a.yaml": `${configMapIn("data", "db")}  - x\n` }],
  ["an unknown field", { "clusters/prod/db.yaml": yaml(kustomization("db", { colour: "red" })) }],
])("a child with %s holds no prune or removal in its siblings", async (_, changes) => {
  const agent = await runParent(FILES, { ...SETTINGS, namespace: "data" });
  await agent.push(changes);
  await agent.push({ "web/b.yaml": null });
  expect(agent.has("ConfigMap/shop/second")).toBe(false);
  await agent.push({ "clusters/prod/web.yaml": null });
  expect(agent.has("ConfigMap/shop/first")).toBe(false);
  expect(agent.has("ConfigMap/data/db")).toBe(true);
});

test("a child whose declaration moves into a sibling with a broken file is not deleted", async () => {
  const agent = await runParent(FILES, { ...SETTINGS, namespace: "data" });
  await agent.push({
    "clusters/prod/web.yaml": null,
    "db/web.yaml": yaml(kustomization("web")),
    "db/a.yaml": `${configMapIn("data", "db")}  - x\n`,
  });
  await agent.push({ "db/a.yaml": FILES["db/a.yaml"] });
  expect(agent.deletes().filter((id) => id.includes("/shop/"))).toEqual([]);
  expect(agent.configOf("web").parent.name).toBe("db");
  expect(agent.statusOf("prod").inSync).toBe(true);
});

test("a parent that does not prune leaves its child's own pruning on, and never deletes the child's objects", async () => {
  const { "clusters/prod/web.yaml": web, ...files } = FILES;
  const parentDeclaration = yaml(kustomization("db", { prune: false }));
  const agent = await runParent(
    { ...files, "clusters/prod/db.yaml": parentDeclaration, "db/web.yaml": web },
    SETTINGS,
  );
  await agent.push({ "web/b.yaml": null });
  expect(agent.has("ConfigMap/shop/second")).toBe(false);
  await agent.push({ "db/web.yaml": null });
  expect(agent.configOf("web")).toBeUndefined();
  expect(agent.has("ConfigMap/shop/first")).toBe(true);
});

test("a child gets no variables from its parent", async () => {
  const agent = await runParent(
    { ...FILES, "web/a.yaml": configMapIn("shop", "first", "${TIER}") },
    { ...SETTINGS, substitute: { vars: { TIER: "gold" } } },
  );
  expect(agent.cluster.objects.get("ConfigMap/shop/first").data).toEqual({ value: "${TIER}" });
});

test("a suspended Kustomization applies no commit until it is resumed", async () => {
  const agent = await runParent(FILES, SETTINGS);
  const suspended = yaml(kustomization("web", { suspend: true }));
  await agent.push({ "clusters/prod/web.yaml": suspended, "web/b.yaml": null });
  expect(agent.has("ConfigMap/shop/second")).toBe(true);
  expect(agent.statusOf("prod").children.warnings[0].what).toContain("suspended by spec.suspend");
  await agent.push({ "clusters/prod/web.yaml": FILES["clusters/prod/web.yaml"] });
  expect(agent.has("ConfigMap/shop/second")).toBe(false);
  expect(agent.statusOf("web").suspendedInGit).toBeUndefined();
});

// Columns: the Kustomization's name, its path, the stacks that are shown as suspended.
test.each([
  ["web", "./web", ["web"]],
  ["flux-system", "./clusters/prod", ["prod", "web"]],
])(
  "suspending Kustomization %s shows the stacks that it holds as suspended in Git",
  async (name, path, stacks) => {
    const grandchildFiles = {
      "web/deep.yaml": yaml(kustomization("deep")),
      "deep/a.yaml": configMapText("a", "1"),
    };
    const agent = await runParent({ ...FILES, ...grandchildFiles }, SETTINGS);
    await agent.push({
      [`clusters/prod/${name}.yaml`]: yaml(kustomization(name, { path, suspend: true })),
      "web/a.yaml": configMapIn("shop", "first", "2"),
    });
    for (const stack of stacks) {
      const { group, state } = describeStack({ status: agent.statusOf(stack) });
      expect(group).toBe("paused");
      expect(state).toMatch(new RegExp(`Suspended in Git.*flux-system/${name} .*spec.suspend$`));
    }
    expect(agent.statusOf("deep")).not.toHaveProperty("suspendedInGit");
  },
);

test.each([
  [{ prune: false }, {}, "Kustomization flux-system/web does not set spec.prune: true"],
  [{}, { prune: { enabled: false } }, "prune.enabled"],
])(
  "with %j and the settings %j, an orphan is kept because of: %s",
  async (spec, extraSettings, cause) => {
    const files = { ...FILES, "clusters/prod/web.yaml": yaml(kustomization("web", spec)) };
    const agent = await runParent(files, { ...SETTINGS, ...extraSettings });
    await agent.push({ "web/b.yaml": null });
    expect(agent.statusOf("web").orphans).toMatchObject([{ reason: `pruning is off (${cause})` }]);
  },
);

test("a Kustomization for another cluster gets a warning, and leaves the parent in sync", async () => {
  const remote = kustomization("db", { kubeConfig: { secretRef: { name: "edge" } } });
  const agent = await runParent({ ...FILES, "clusters/prod/db.yaml": yaml(remote) }, SETTINGS);
  expect(agent.has("ConfigMap/data/db")).toBe(false);
  expect(agent.statusOf("prod")).toMatchObject({
    inSync: true,
    children: {
      warnings: [{ what: expect.stringMatching(/Kustomization flux-system\/db is left out/) }],
    },
  });
});

test.each([
  [{}, false],
  [{ substitute: { vars: { TIER: "gold" } } }, true],
])(
  "a stack whose own Kustomization sets variables runs its children only if its settings define the same variables (settings %j, runs: %s)",
  async (settings, isRunning) => {
    const selfKustomization = kustomization("flux-system", {
      path: "./clusters/prod",
      postBuild: { substitute: { TIER: "gold" } },
    });
    const files = { ...FILES, "clusters/prod/sync.yaml": yaml(selfKustomization) };
    const agent = await runParent(files, { ...SETTINGS, ...settings });
    expect([agent.has("ConfigMap/shop/first"), agent.statusOf("prod").inSync]).toEqual([
      isRunning,
      isRunning,
    ]);
  },
);

test.each([[{ prune: false }], [{ suspend: true }]])(
  "with %j in the stack's own Kustomization, removing a child or an object deletes nothing",
  async (spec) => {
    const selfKustomization = kustomization("flux-system", { path: "./clusters/prod", ...spec });
    const files = { ...FILES, "clusters/prod/own.yaml": configMapIn("shop", "own") };
    const agent = await runParent(files, SETTINGS);
    await agent.push({
      "clusters/prod/sync.yaml": yaml(selfKustomization),
      "clusters/prod/own.yaml": null,
    });
    const stack = { status: agent.statusOf("prod"), failingAncestorServices: [] };
    expect(assessObstacles(stack).kind).not.toBe("blocked");
    await agent.push({ "clusters/prod/web.yaml": null });
    expect([agent.has("ConfigMap/shop/first"), agent.has("ConfigMap/shop/own")]).toEqual([
      true,
      true,
    ]);
  },
);
