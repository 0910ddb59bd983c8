import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { FLUX_PARENT, FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { heldIn, upgradeFromPrevious } from "../../../support/agent/upgrades.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const CHILD = "shop-db-helm";
const JOB = keyFrom("Job.batch/shop/smoke");
const TESTED = { test: { enable: true }, upgrade: { remediation: { retries: 1 } } };
const TESTS = [
  hookJob("smoke", helmHook("test")),
  configMapManifest("script", {}, { annotations: helmHook("test") }),
];
const POST_UPGRADE = hookJob("notify", helmHook("post-upgrade"));

function releaseAt(x: string, spec: JsonObject = {}): Record<string, string> {
  return { "clusters/prod/db.yaml": helmRelease("db", { values: { x }, ...spec }) };
}

async function runRelease(spec: JsonObject, hooks: readonly JsonObject[] = TESTS) {
  const hookText = hooks.map((each) => `\n---\n${JSON.stringify(each)}`).join("");
  const renderer: Renderer = {
    ...CHART_RENDERER,
    async prepare(file, context) {
      const job = await CHART_RENDERER.prepare(file, context);
      return {
        ...job,
        chartKey: job.key,
        run: async () =>
          (await job.run()).map((each) => ({
            ...each,
            text: each.text + hookText,
            isInRelease: true,
          })),
        readChart: async () => ({ chart: {}, config: context.helm.values }),
      };
    },
  };
  const manager = runFakeManager();
  manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
  const agent = await runParent({ ...FLUX_SOURCES, ...releaseAt("a", spec) }, FLUX_PARENT, manager);
  const { objects } = agent.cluster;
  return {
    ...agent,
    value: () => textAt(objects.get(keyFrom("ConfigMap/shop/db")), "data", "x"),
    async end(type: "Complete" | "Failed", key = JOB): Promise<void> {
      const job = objects.get(key);
      expect(job).toBeDefined();
      expect(job).not.toHaveProperty("status");
      agent.cluster.put({ ...job, status: { conditions: [{ type, status: "True" }] } });
      await agent.clock.advance(10_000);
    },
  };
}

test("a HelmRelease whose test fails is rolled back by its remediation", async () => {
  const agent = await runRelease(TESTED);
  await agent.end("Complete");
  await agent.push(releaseAt("b", TESTED));
  expect([agent.value(), agent.statusOf(CHILD)?.inSync]).toEqual(["b", false]);
  await agent.end("Failed");
  expect([agent.value(), agent.statusOf(CHILD)?.rollout]).toEqual(["a", "complete"]);
  await agent.push(releaseAt("c", TESTED));
  await agent.end("Complete");
  expect([agent.value(), agent.statusOf(CHILD)?.inSync]).toEqual(["c", true]);
});

test("turning tests on runs them and no other hook, and turning them off removes them", async () => {
  const agent = await runRelease({}, [...TESTS, POST_UPGRADE]);
  expect(agent.cluster.objects.has(JOB)).toBe(false);
  await agent.push(releaseAt("a", TESTED));
  await agent.end("Complete");
  expect(agent.statusOf(CHILD)?.inSync).toBe(true);
  await agent.push(releaseAt("a"));
  expect([agent.cluster.objects.has(JOB), agent.statusOf(CHILD)?.inSync]).toEqual([false, true]);
});

test.each([[TESTS], [[...TESTS, POST_UPGRADE]]])(
  "an upgrade of the agent runs no test and holds nothing (%#)",
  async (hooks) => {
    const agent = await runRelease({}, hooks);
    const { records } = agent.stackOf(CHILD).rollouts;
    const writes = await upgradeFromPrevious(agent, releaseAt("a", TESTED));
    await agent.push({ "README.md": "unrelated" });
    await agent.restart();
    expect([writes, heldIn(agent, CHILD), agent.statusOf(CHILD)?.inSync]).toEqual([[], [], true]);
    const { rollouts, source } = agent.stackOf(CHILD);
    expect(rollouts.records).toHaveLength(1);
    expect(source.loader.digestContent(source.desired)).toBe(records[0].content);

    await agent.push(releaseAt("b", TESTED));
    if (hooks.includes(POST_UPGRADE)) await agent.end("Complete", keyFrom("Job.batch/shop/notify"));
    await agent.end("Complete");
    expect(agent.statusOf(CHILD)?.inSync).toBe(true);
  },
);
