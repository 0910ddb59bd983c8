import { describe, expect, test } from "vitest";
import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { runApps } from "../../../support/cli/switch-preview.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.

const NAMESPACE_MANIFEST = "{apiVersion: v1, kind: Namespace, metadata: {name: a}}";

const FILES = {
  "apps/a/a.yaml": configMapText("a", "1"),
  "clusters/prod/own.yaml": configMapText("own", "1"),
};

test.each([
  [[], "a Namespace is only pruned when prune.allowKinds lists Namespace"],
  [["Namespace"], "stack a needs it (createNamespace)"],
])(
  "a parent's orphaned Namespace is kept, not moved, if a child needs it only for createNamespace (allowKinds: %j)",
  async (allowKinds, reason) => {
    const agent = await runParent(
      { "clusters/prod/a.yaml": NAMESPACE_MANIFEST },
      { prune: { allowKinds } },
    );
    await agent.push(FILES);
    await agent.push({ "clusters/prod/a.yaml": null });
    expect(agent.statusOf("prod")).toMatchObject({
      inSync: true,
      orphans: [{ id: "Namespace/a", action: "keep", reason }],
    });
    expect(agent.deletes()).toEqual([]);
  },
);

test("a Namespace moves from a child to its parent, although the child keeps using it", async () => {
  const agent = await runParent({ ...FILES, "apps/a/namespace.yaml": NAMESPACE_MANIFEST });
  await agent.push({ "apps/a/namespace.yaml": null, "clusters/prod/a.yaml": NAMESPACE_MANIFEST });
  const live = agent.cluster.objects.get(keyFrom("Namespace/a")) ?? {};
  expect(labelOf(live, CONTROL_KEYS.stack)).toBe("prod");
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a child whose Namespace leaves Git sends no requests while it is idle", async () => {
  const agent = await runParent({ ...FILES, "apps/a/namespace.yaml": NAMESPACE_MANIFEST });
  await agent.push({ "apps/a/namespace.yaml": null });
  agent.cluster.requests.length = 0;
  agent.stackOf("a")?.queue.requestPass();
  await agent.clock.advance(10_000);
  expect(agent.cluster.requests).toEqual([]);
});

test("a child that has created its namespace needs no permission to list Namespaces afterwards", async () => {
  const agent = await runParent(FILES);
  expect(agent.has("Namespace/a")).toBe(true);
  await agent.uninstall();
  agent.cluster.unlistableKinds.add("Namespace");
  const spec = { source: { path: "apps/a" }, createNamespace: false };
  await agent.restart({ "clusters/prod/a.yaml": stackDocument("a", spec) });
  expect(agent.statusOf("a")).toMatchObject({ inSync: true, lints: [] });
});

test("a child that may read its existing namespace, but not list or watch it, syncs and prunes", async () => {
  const agent = await runParent({ "clusters/prod/own.yaml": configMapText("own", "1") });
  const status = { phase: "Active" };
  agent.cluster.put({ apiVersion: "v1", kind: "Namespace", metadata: { name: "a" }, status });
  agent.cluster.namespaces.add("a");
  agent.cluster.unlistableKinds.add("Namespace");
  await agent.push({ ...FILES, "apps/a/b.yaml": configMapText("b", "1") });
  await agent.push({ "apps/a/b.yaml": null });
  expect(["a", "b"].map((name) => agent.has(`ConfigMap/a/${name}`))).toEqual([true, false]);
  expect(agent.statusOf("a")).toMatchObject({ inSync: true, lints: [], refusals: [] });
  expect(agent.cluster.writes()).not.toContain("apply Namespace/a");
});

async function runWith(spec: JsonObject, files: Record<string, string> = {}) {
  const namespaceMetadata = { labels: { team: "a" } };
  const declaration = { source: { path: "a" }, namespace: "a", namespaceMetadata, ...spec };
  const agent = await runParent({
    "clusters/prod/a.yaml": stackDocument("a", declaration),
    "a/a.yaml": configMapText("a", "1"),
    ...files,
  });
  const label = labelOf(agent.cluster.objects.get(keyFrom("Namespace/a")) ?? {}, "team");
  return { label, warnings: agent.statusOf("a")?.lints.map(({ what }) => what) };
}

describe("namespaceMetadata", () => {
  test("applies with createNamespace", async () => {
    expect(await runWith({ createNamespace: true })).toEqual({ label: "a", warnings: [] });
  });

  test.each<[string, JsonObject, Record<string, string>]>([
    ["createNamespace is not true", {}, {}],
    ["createNamespace is not true", { createNamespace: false }, {}],
    [
      "Git has a manifest of Namespace a",
      { createNamespace: true },
      { "a/namespace.yaml": NAMESPACE_MANIFEST },
    ],
  ])("gives a warning if %s", async (cause, spec, files) => {
    expect(await runWith(spec, files)).toEqual({
      label: undefined,
      warnings: [`it has no effect, because ${cause}`],
    });
  });

  test("alone needs no access to the Namespace, and the stack syncs", async () => {
    const agent = await runParent(
      {},
      { namespace: "shop", namespaceMetadata: { labels: { team: "a" } } },
    );
    agent.cluster.unlistableKinds.add("Namespace");
    agent.cluster.onRequest = (line) => {
      if (line.includes(" Namespace/")) throw new ClusterError("forbidden", "no");
    };
    await agent.restart({ "clusters/prod/own.yaml": configMapText("own", "1") });
    expect(agent.statusOf("prod")).toMatchObject({
      inSync: true,
      objects: [{ id: "ConfigMap/shop/own" }],
      lints: [{ what: expect.stringContaining("createNamespace") }],
    });
  });

  test("alone fails validate, which names the declaration and the missing key", async () => {
    const fake = openFakeStack();
    const spec = { source: { path: "a" }, namespaceMetadata: { labels: { team: "a" } } };
    fake.source.commit({ "a.yaml": stackDocument("a", spec), "a/a.yaml": configMapText("a", "1") });
    const config = ["children: { from: [lockstep] }"];
    const { code, stderr } = await runFakeCommand(fake, "validate", { config });
    expect(stderr).toMatch(/^a\.yaml:1.* namespaceMetadata[^]*createNamespace: true/);
    expect(code).toBe(2);
  });
});

test("a namespace that a HelmRelease creates has Helm's label", async () => {
  const spec = { targetNamespace: "queue", install: { createNamespace: true } };
  const { cluster } = await runApps([{ kind: "HelmRelease", spec }]);
  expect(cluster.objects.get(keyFrom("Namespace/queue"))).toMatchObject({
    metadata: { labels: { name: "queue" } },
  });
});
