import { describe, expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { application, REPOSITORY, runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { CHART_RENDERER, SOURCE_WITH_CHARTS } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const SOURCES = ["base", "extra"].map((path) => ({ ...REPOSITORY, path }));
const FILES = {
  "clusters/prod/web.yaml": application("web", { sources: SOURCES }),
  "base/shared.yaml": configMapText("shared", "base"),
  "base/own.yaml": configMapText("own", "base"),
  "extra/other.yaml": configMapText("other", "extra"),
};
const OVERRIDE = { "extra/shared.yaml": configMapText("shared", "extra") };

test("only the last source that defines an object applies it, and the earlier one warns", async () => {
  const agent = await runArgoParent({ ...FILES, ...OVERRIDE });
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({ shared: "extra", own: "base", other: "extra" });
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  expect(agent.statusOf("web")?.objects).toHaveLength(1);
  expect(agent.statusText("web")).toMatch(/shop\/shared is defined again.* stack web-extra/);
});

test("an object passes to a later source and back without being deleted", async () => {
  const agent = await runArgoParent(FILES);
  await agent.clock.advance(10_000);
  const writes: string[] = [];
  agent.cluster.onRequest = (line) => {
    if (/^(?:apply|delete) ConfigMap\/shop\/shared$/.test(line)) {
      writes.push(line.split(" ")[0] ?? "");
    }
  };
  await agent.push({ ...OVERRIDE, "base/shared.yaml": configMapText("shared", "overridden") });
  await agent.clock.advance(10_000);
  expect([agent.values()["shared"], agent.statusOf("prod")?.inSync]).toEqual(["extra", true]);
  await agent.push({ "extra/shared.yaml": null });
  await agent.clock.advance(10_000);
  expect([agent.values()["shared"], agent.statusOf("prod")?.inSync]).toEqual(["overridden", true]);
  expect(writes).toEqual(["apply", "apply"]);
  expect(agent.statusText("web")).not.toContain("defined again");
});

test("nothing is applied while a later source has never been readable", async () => {
  const agent = await runArgoParent({ ...FILES, "extra/shared.yaml": "kind: [" });
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({});
  expect(agent.statusText("web")).toContain(
    "later source of the Application, whose newest commit is invalid",
  );
  await agent.push(OVERRIDE);
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({ shared: "extra", own: "base", other: "extra" });
});

test("an object passes back when its later source is removed", async () => {
  const agent = await runArgoParent({ ...FILES, ...OVERRIDE });
  await agent.clock.advance(10_000);
  await agent.push({
    "clusters/prod/web.yaml": application("web", { sources: SOURCES.slice(0, 1) }),
  });
  await agent.clock.advance(30_000);
  expect(agent.values()["shared"]).toBe("base");
});

/** Marks the chart's output as part of the release, as the Helm adapter does. */
const RELEASE_RENDERER: Renderer = {
  ...CHART_RENDERER,
  async prepare(file, context) {
    const prepared = await CHART_RENDERER.prepare(file, context);
    return {
      ...prepared,
      run: async () => (await prepared.run()).map((each) => ({ ...each, isInRelease: true })),
    };
  },
};

describe("a folder that shares the stack of a chart keeps its place among the sources", () => {
  const BY_NAME = {
    // The chart renders the ConfigMap `web`.
    chart: { repoURL: "registry.example/charts", chart: "db", targetRevision: "1.0.0" },
    base: { ...REPOSITORY, path: "base" },
    extra: { ...REPOSITORY, path: "extra" },
  };

  async function run(
    order: readonly (keyof typeof BY_NAME)[],
    files: Record<string, string>,
    spec = {},
  ) {
    const manager = runFakeManager();
    manager.hooks.renderers = [RELEASE_RENDERER, ...PLAIN_RENDERERS];
    const web = application("web", { sources: order.map((name) => BY_NAME[name]), ...spec });
    const settings = { source: SOURCE_WITH_CHARTS, children: { from: ["argocd"] } };
    const agent = await runParent(
      { ...FILES, ...files, "clusters/prod/web.yaml": web },
      settings,
      manager,
    );
    await agent.clock.advance(10_000);
    function values() {
      const objects = ["shared", "web"].map((name) =>
        agent.cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`)),
      );
      return [...objects.map((each) => textAt(each, "data", "x")), agent.statusOf("prod")?.inSync];
    }
    return { ...agent, values };
  }

  test.each([
    [["base", "extra", "chart"], "default"],
    [["base", "chart", "extra"], "extra"],
    [["chart", "base", "extra"], "extra"],
  ] as const)("in the order %j", async (order, web) => {
    const agent = await run(order, {
      ...OVERRIDE,
      "extra/web.yaml": configMapText("web", "extra"),
    });
    expect(agent.values()).toEqual(["extra", web, true]);
  });

  test("and a manual sync ends, although each stack has a source after one of the other", async () => {
    const agent = await run(["base", "extra", "chart"], OVERRIDE, { syncPolicy: {} });
    const names = ["web", "web-db"];
    await Promise.all(
      names.map(async (name) => agent.editState(name, { requestedSync: agent.firstCommit })),
    );
    await agent.clock.advance(30_000);
    expect(agent.values().slice(0, 2)).toEqual(["extra", "default"]);
    expect(names.map((name) => agent.registry.get(name)?.holds.has("approval"))).toEqual([
      true,
      true,
    ]);
  });

  test("and an object passes to the later folder and back without being deleted", async () => {
    const agent = await run(["base", "extra", "chart"], {});
    await agent.push(OVERRIDE);
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual(["extra", "default", true]);
    await agent.push({ "extra/shared.yaml": null });
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual(["base", "default", true]);
    expect(agent.deletes()).toEqual([]);
  });
});

test("a preview reads the later source from Git", async () => {
  const agent = await runArgoParent({ ...FILES, ...OVERRIDE });
  await agent.clock.advance(10_000);
  const { status } = await agent.registry
    .get("prod")
    .otherStacks.records.compute(agent.configOf("web"));
  expect(status).toMatchObject({ inSync: true, objects: [{}] });
});

test("validate counts an overridden object once, with a warning", async () => {
  const fake = openFakeStack();
  const sources = SOURCES.map((each) => ({ ...each, repoURL: "https://git.example/team/stack" }));
  const own = application("root", { source: { ...sources[0], path: "." } });
  const { "clusters/prod/web.yaml": _, ...files } = { ...FILES, ...OVERRIDE };
  fake.source.commit({ ...files, "root.yaml": own, "web.yaml": application("web", { sources }) });
  const config = ["children: { from: [argocd] }"];
  const { stdout, stderr } = await runFakeCommand(fake, "validate", { config });
  expect(stdout + stderr).toMatch(/defined again.* stack web-extra\n[^]*3 objects in 3 stacks/);
});
