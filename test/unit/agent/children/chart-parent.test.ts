import { describe, expect, test } from "vitest";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";

const VALUES_FILE = "clusters/prod/values.yaml";

/** A fake Helm whose chart renders a Stack document for each name in its values file. */
const RENDERER: Renderer = {
  markers: ["Chart.yaml"],
  async prepare(_, { entries, source }) {
    const { oid = "" } = (await entries()).find(({ path }) => path === VALUES_FILE) ?? {};
    const names = Buffer.from(await source.readBytes(oid)).toString();
    return {
      key: names,
      chartKey: names,
      async run() {
        // `[` stands for invalid YAML.
        if (names === "[") {
          throw new RenderError({ where: VALUES_FILE, what: "bad", expected: "YAML" });
        }
        return names.split(" ").map((name) => ({
          path: "clusters/prod/templates/stacks.yaml",
          text: stackDocument(name, { source: { path: name } }),
          isBuilt: true,
          hasExternalInputs: true,
        }));
      },
    };
  },
};

async function runChartParent() {
  const manager = runFakeManager();
  manager.hooks.renderers = [RENDERER, ...PLAIN_RENDERERS];
  const files = {
    "clusters/prod/Chart.yaml": "name: apps",
    [VALUES_FILE]: "db web",
    "db/a.yaml": configMapText("db", "1"),
    "web/a.yaml": configMapText("web", "1"),
    "cache/a.yaml": configMapText("cache", "1"),
  };
  return runParent(files, {}, manager);
}

describe("a parent whose chart renders only Stack documents", () => {
  test.each(["push", "restart"] as const)(
    "adds and removes children after a %s, and then runs no more passes",
    async (step) => {
      const agent = await runChartParent();
      await agent[step]({ [VALUES_FILE]: "db cache" });
      const ids = ["db", "web", "cache"].map((name) => `ConfigMap/shop/${name}`);
      expect(ids.map(agent.has)).toEqual([true, false, true]);
      expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 2 } });
      agent.passes.length = 0;
      await agent.clock.advance(60_000);
      expect(agent.passes).toEqual([]);
    },
  );

  test("restarts no child for a commit that leaves its document alone", async () => {
    const agent = await runChartParent();
    await agent.push({ [VALUES_FILE]: "db web cache", "db/a.yaml": configMapText("db", "2") });
    expect(agent.events).toEqual(["start cache"]);
    expect(live(agent, "ConfigMap/shop/db")["data"]).toEqual({ x: "2" });
  });

  test("keeps its children running while it fails to render, even after a restart", async () => {
    const agent = await runChartParent();
    await agent.push({ [VALUES_FILE]: "[" });
    await agent.restart();
    agent.cluster.remove("ConfigMap/shop/db");
    await agent.clock.advance(10_000);
    expect(["ConfigMap/shop/db", "ConfigMap/shop/web"].every(agent.has)).toBe(true);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: false, children: { total: 2 } });
  });
});
