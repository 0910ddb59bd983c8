import { describe, expect, test } from "vitest";
import { CHART_RENDERER } from "../../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import {
  dataObject,
  FLUX_PARENT,
  FLUX_SOURCES,
  helmRelease,
} from "../../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import {
  heldIn,
  start,
  stopEarlierVersion,
  sync,
  upgrade,
} from "../../../../support/agent/upgrades.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const [A, B, C] = ["a", "b", "c"].map((name) => `clusters/prod/${name}.yaml`);
const FILES = {
  [A]: configMapText("a", "1"),
  [B]: configMapText("b", "1"),
  [C]: configMapText("c", "1"),
};
const CHANGE = { [C]: configMapText("c", "2") };
const WEB_ID = "Deployment.apps/shop/web";
const PLAIN = { children: undefined };
const INVALID = "apiVersion: v1\nkind: ConfigMap\nmetadata: {}";

function valuesOf(agent, ...names) {
  return names.map((name) => agent.cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`))?.data.x);
}

function filesWith(image) {
  const containers = [{ name: "web", image, envFrom: [{ configMapRef: { name: "c" } }] }];
  const metadata = { name: "web", annotations: { "lockstep.dev/restart": "on" } };
  const spec = { selector: {}, template: { spec: { containers } } };
  const web = { apiVersion: "apps/v1", kind: "Deployment", metadata, spec };
  return { ...FILES, [A]: JSON.stringify(web) };
}

function child(name, spec = {}) {
  const document = stackDocument(name, { source: { path: name }, namespace: "shop", ...spec });
  return { [`clusters/prod/${name}.yaml`]: document };
}

describe("a plain top-level stack", () => {
  test("keeps a change and a prune held through the next upgrade", async () => {
    const agent = await runParent(FILES, PLAIN);
    expect(await upgrade(agent, { [A]: configMapText("a", "new"), [B]: null })).toEqual([]);
    await stopEarlierVersion(agent);
    expect(await start(agent)).toEqual([]);
    expect(heldIn(agent, "prod")).toEqual(["ConfigMap/shop/a", "ConfigMap/shop/b"]);
    await sync(agent, "prod");
    expect(valuesOf(agent, "a", "b", "c")).toEqual(["new", undefined, "1"]);
  });

  test("stays at its commit through the next upgrade, if its range resolves differently", async () => {
    const source = { url: "https://git.example/team/prod", path: "clusters/prod", semver: "*" };
    const agent = await runParent(FILES, { ...PLAIN, source });
    await upgrade(agent, {}, CHANGE, 3);
    await stopEarlierVersion(agent);
    expect(await start(agent)).toEqual([]);
    expect(heldIn(agent, "prod")).toEqual(["ConfigMap/shop/c"]);
  });

  test("follows a new tag", async () => {
    const source = { url: "https://git.example/team/prod", path: "clusters/prod", semver: "*" };
    const agent = await runParent(FILES, { ...PLAIN, source });
    await upgrade(agent, {}, CHANGE);
    expect(valuesOf(agent, "c")).toEqual(["2"]);
  });

  test("holds a variable that changes together with the upgrade, until it changes again", async () => {
    const files = { [A]: configMapText("a", "is-${V}") };
    const agent = await runParent(files, { ...PLAIN, substitute: { vars: { V: "old" } } });
    await stopEarlierVersion(agent);
    await start(agent, { substitute: { vars: { V: "new" } } });
    expect(valuesOf(agent, "a")).toEqual(["is-old"]);
    await agent.uninstall();
    await start(agent, { substitute: { vars: { V: "newer" } } });
    expect(valuesOf(agent, "a")).toEqual(["is-newer"]);
  });

  test("reverts an edit and a deletion of a held object to its stored revision, also after a commit and a restart", async () => {
    const agent = await runParent(FILES, PLAIN);
    await stopEarlierVersion(agent);
    agent.repository("prod").replaceTip({ ...FILES, [A]: configMapText("a", "new") });
    await start(agent);
    await agent.push({ ...CHANGE, [A]: configMapText("a", "new") });
    await agent.uninstall();
    await start(agent);
    const live = agent.cluster.objects.get(keyFrom("ConfigMap/shop/a"));
    agent.cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
    await agent.clock.advance(10_000);
    expect(valuesOf(agent, "a", "c")).toEqual(["1", "2"]);
    agent.cluster.remove("ConfigMap/shop/a");
    await agent.clock.advance(10_000);
    expect([valuesOf(agent, "a"), heldIn(agent, "prod")]).toEqual([["1"], ["ConfigMap/shop/a"]]);
    await sync(agent, "prod");
    expect(valuesOf(agent, "a")).toEqual(["new"]);
  });

  test("restarts a held workload for a changed ConfigMap, with its stored revision", async () => {
    const agent = await runParent(filesWith("web:old"), PLAIN);
    await stopEarlierVersion(agent);
    agent.repository("prod").replaceTip(filesWith("web:new"));
    const writes = await start(agent);
    await agent.push({ ...filesWith("web:new"), ...CHANGE });
    await agent.clock.advance(60_000);
    expect(writes).toEqual(["apply ConfigMap/shop/c", `apply ${WEB_ID}`]);
    expect(JSON.stringify(agent.cluster.objects.get(keyFrom(WEB_ID)))).toContain("web:old");
    expect(heldIn(agent, "prod")).toEqual([WEB_ID]);
  });

  test("does not take a field that only the new render has for drift", async () => {
    const agent = await runParent(FILES, PLAIN);
    await stopEarlierVersion(agent);
    // The same commit now reads as another, and the stored revision still shows what was applied.
    const source = agent.repository("prod");
    const added = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "a" },
      data: { x: "1", y: "1" },
    };
    source.replaceTip({ ...FILES, [A]: JSON.stringify(added) });
    const writes = await start(agent);
    await agent.uninstall();
    expect([writes, await start(agent)]).toEqual([[], []]);
    expect(heldIn(agent, "prod")).toEqual(["ConfigMap/shop/a"]);
    await sync(agent, "prod");
    expect(agent.cluster.objects.get(keyFrom("ConfigMap/shop/a")).data).toEqual(added.data);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, drift: [] });
  });
});

test("Helm values that are now read without a final line break are held", async () => {
  const manager = runFakeManager();
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  // The earlier rules read the second text as the first.
  manager.cluster.put(dataObject("Secret", "db", { "values.yaml": "x: |\n  pw\n" }));
  const release = helmRelease("db", { valuesFrom: [{ kind: "Secret", name: "db" }] });
  const agent = await runParent({ ...FLUX_SOURCES, [A]: release }, FLUX_PARENT, manager);
  const before = valuesOf(agent, "db");
  await stopEarlierVersion(agent, 6);
  manager.cluster.put(dataObject("Secret", "db", { "values.yaml": "x: |\n  pw" }));
  expect(await start(agent)).toEqual([]);
  expect(heldIn(agent, "shop-db-helm")).toEqual(["ConfigMap/shop/db"]);
  expect(valuesOf(agent, "db")).toEqual(before);
});

test("a tenant keeps the value of a variable that it no longer inherits from a Secret", async () => {
  const manager = runFakeManager();
  const id = { kind: "Secret", name: "vars", namespace: "shop" };
  manager.cluster.put(dataObject("Secret", "vars", { V: "secret" }));
  const spec = { allow: { namespaces: ["shop"] } };
  const files = { ...child("web", spec), "web/w.yaml": configMapText("w", "${V:=default}") };
  // The earlier rules passed the parent's Secret on, as if it were a plain variable.
  const agent = await runParent(files, { substitute: { vars: { V: "secret" } } }, manager);
  await stopEarlierVersion(agent);
  expect(await start(agent, { substitute: { from: [id] } })).toEqual([]);
  expect(heldIn(agent, "web")).toEqual(["ConfigMap/shop/w"]);
});

describe("what the earlier rules refused, and the new ones accept, waits for a sync or its own change", () => {
  test("a prune", async () => {
    const agent = await runParent(FILES, PLAIN);
    await agent.push({ [B]: null, "clusters/prod/notes.yaml": "a: [" });
    expect(await upgrade(agent, { "clusters/prod/notes.yaml": null })).toEqual([]);
    expect(heldIn(agent, "prod")).toEqual(["ConfigMap/shop/b"]);
    await sync(agent, "prod");
    expect(valuesOf(agent, "b")).toEqual([undefined]);
  });

  test("an object", async () => {
    const annotations = { "lockstep.dev/after": "not an id" };
    const metadata = { name: "a", annotations };
    const agent = await runParent(FILES, PLAIN);
    await agent.push({ [A]: JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata }) });
    expect(await upgrade(agent, { [A]: configMapText("a", "2") })).toEqual([]);
    expect(agent.statusOf("prod").rollout).toBe("incomplete");
    await sync(agent, "prod");
    expect(valuesOf(agent, "a")).toEqual(["2"]);
  });

  test.each([
    ["a stack", {}, undefined],
    ["a parent", child("web"), "2"],
  ])("the tip of %s", async (_, declaration, web) => {
    const agent = await runParent({
      ...FILES,
      ...declaration,
      "web/w.yaml": configMapText("w", "1"),
    });
    await agent.push({ [A]: INVALID, "web/w.yaml": configMapText("w", "2") });
    expect(await upgrade(agent, { [A]: configMapText("a", "2") })).toEqual([]);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: false, rollout: "incomplete" });
    await sync(agent, "prod");
    expect(valuesOf(agent, "a", "w")).toEqual(["2", web]);
  });

  const hook = JSON.stringify({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "setup", annotations: { "helm.sh/hook": "pre-install" } },
  });
  const WEB = { ...child("web"), "web/w.yaml": configMapText("w", "1"), "web/hook.yaml": hook };

  test.each([
    ["had invalid files", { ...WEB, "web/w.yaml": INVALID }],
    ["had an invalid declaration", { ...WEB, ...child("web", { dependOn: [] }) }],
    ["was not found", {}],
  ])("a child that %s, and the stack that waits for it", async (_, before) => {
    const mail = {
      ...child("mail", { dependsOn: ["web"] }),
      "mail/m.yaml": configMapText("m", "1"),
    };
    const agent = await runParent({ ...FILES, ...mail, ...before });
    // The commit that upgrades the agent may change the parent.
    const writes = await upgrade(agent, WEB, CHANGE);
    await agent.restart();
    expect(writes).toEqual(["apply ConfigMap/shop/c"]);
    expect(heldIn(agent, "web")).toContain("ConfigMap/shop/w");
    await agent.push({ "web/w.yaml": configMapText("w", "2") });
    expect(valuesOf(agent, "w", "m")).toEqual(["2", "1"]);
  });

  test("the removal of a child", async () => {
    const agent = await runParent({
      ...FILES,
      ...child("web"),
      "web/w.yaml": configMapText("w", "1"),
    });
    const writes = await upgrade(agent, { "clusters/prod/web.yaml": null });
    await agent.restart();
    expect([writes, heldIn(agent, "web")]).toEqual([[], ["ConfigMap/shop/w"]]);
    await sync(agent, "prod");
    expect(valuesOf(agent, "w")).toEqual([undefined]);
  });
});

describe("what a user asks for is not held", () => {
  test("children that a commit adds and removes during the upgrade", async () => {
    const files = { "web/w.yaml": configMapText("w", "1"), "mail/m.yaml": configMapText("m", "1") };
    const agent = await runParent({ ...FILES, ...files, ...child("web") });
    await upgrade(agent, {}, { "clusters/prod/web.yaml": null, ...child("mail") });
    await agent.clock.advance(10_000);
    expect(valuesOf(agent, "w", "m")).toEqual([undefined, "1"]);
  });

  test("a child that gets its missing variables after the upgrade", async () => {
    const substitute = { from: [{ kind: "ConfigMap", name: "vars" }] };
    const agent = await runParent({
      ...child("web", { substitute }),
      "web/w.yaml": configMapText("w", "${V}"),
    });
    await upgrade(agent);
    const metadata = { name: "vars", namespace: "shop" };
    agent.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { V: "set" } });
    await agent.clock.advance(10_000);
    expect(valuesOf(agent, "w")).toEqual(["set"]);
  });

  test("a prune that is confirmed after the upgrade", async () => {
    const names = Array.from({ length: 12 }, (_, index) => `m${index}`);
    const many = names.map((name) => configMapText(name, "1")).join("\n---\n");
    const agent = await runParent({ ...FILES, [A]: many }, PLAIN);
    await agent.push({ [A]: null });
    expect(await upgrade(agent)).toEqual([]);
    await agent.editState("prod", { confirmedPrune: agent.repository("prod").tip });
    expect(valuesOf(agent, "m0")).toEqual([undefined]);
  });
});
