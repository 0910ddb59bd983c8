import { expect, test } from "vitest";
import { decodeRelease, listRecords } from "../../../../src/agent/source/release/helm-storage.ts";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { FakeNode, tagOf } from "../../../support/agent/fake-node.ts";
import { FLUX_PARENT, FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { heldIn, upgrade } from "../../../support/agent/upgrades.ts";
import { workload } from "../../../support/agent/workload-parent.ts";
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

async function runRelease(
  spec: JsonObject,
  others: readonly JsonObject[] = TESTS,
  parent: JsonObject = {},
) {
  const otherText = others.map((each) => `\n---\n${JSON.stringify(each)}`).join("");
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
            text: each.text + otherText.replaceAll(":TAG", `:${textAt(context.helm.values, "x")}`),
            isInRelease: true,
          })),
        readChart: async () => ({ chart: {}, config: context.helm.values }),
      };
    },
  };
  const manager = runFakeManager();
  manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
  const agent = await runParent(
    { ...FLUX_SOURCES, ...releaseAt("a", spec) },
    { ...FLUX_PARENT, ...parent },
    manager,
  );
  const { objects } = agent.cluster;
  return {
    ...agent,
    value: () => textAt(objects.get(keyFrom("ConfigMap/shop/db")), "data", "x"),
    /** Each of Helm's records with its status and description, oldest first. */
    async history(): Promise<readonly string[]> {
      const all = await listRecords(agent.cluster, { namespace: "shop", name: "db" }, "all");
      return all.toReversed().map((each) => {
        const description = textAt(decodeRelease(each), "info", "description") ?? "";
        return `${each.status}: ${description.replace(/ \(.*\)/, "")}`;
      });
    },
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
  expect(await agent.history()).toEqual([
    "superseded: Install complete",
    "failed: Upgrade failed",
    "deployed: Rollback to 1",
  ]);
  await agent.push(releaseAt("c", TESTED));
  await agent.end("Complete");
  expect([agent.value(), agent.statusOf(CHILD)?.inSync]).toEqual(["c", true]);
});

test.each([
  { declared: "the HelmRelease", spec: TESTED, parent: {}, value: "a" },
  {
    declared: "its parent",
    spec: { test: TESTED.test },
    parent: { onFailure: { rollback: true } },
    value: "b",
  },
])(
  "after a migration, a failed release ends at $value if $declared asks for rollbacks",
  async ({ spec, parent, value }) => {
    const migrate = hookJob("migrate", helmHook("pre-upgrade"), { tag: "TAG" });
    const agent = await runRelease(spec, [...TESTS, migrate], parent);
    await agent.end("Complete");
    await agent.push(releaseAt("b", spec));
    await agent.end("Complete", keyFrom("Job.batch/shop/migrate"));
    await agent.end("Failed");
    expect(agent.value()).toBe(value);
  },
);

async function runOnNode(spec: JsonObject, others: readonly JsonObject[], parent: JsonObject = {}) {
  const agent = await runRelease(spec, others, parent);
  const node = new FakeNode(agent.cluster);
  async function wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 2) {
      node.tick(agent.clock.now());
      await agent.clock.advance(2_000);
    }
  }
  await wait(10);
  return { agent, node, wait };
}

const REMEDIATED = { timeout: "1m", upgrade: TESTED.upgrade };

/** `db` does not start, and `cache` crashes beside it, so the commit may be innocent. `store` has a claim, and is well. */
async function upgradeInDoubt(spec: JsonObject, parent: JsonObject = {}) {
  const claims = { volumeClaimTemplates: [{ metadata: { name: "data" } }] };
  const store = JSON.parse(workload("store", "TAG"));
  const others = [
    JSON.parse(workload("db", "TAG")),
    JSON.parse(workload("cache", "1.0.0")),
    { ...store, spec: { ...store.spec, ...claims } },
  ];
  const { agent, node, wait } = await runOnNode(spec, others, parent);
  await agent.clock.advance(700_000);
  node.runsMs.set("cache:1.0.0", 2_000);
  await wait(4);
  agent.commit(releaseAt("2.0.0", spec));
  await wait(2);
  node.tick(agent.clock.now());
  node.evict("db", 600_000);
  function tagAt(name: string): string {
    return tagOf(agent.cluster.objects.get(keyFrom(`StatefulSet.apps/shop/${name}`)));
  }
  return { ...agent, tagAt, wait };
}

test("a HelmRelease that is not ready at its timeout is remediated without blame, but keeps a healthy image with a claim", async () => {
  const agent = await upgradeInDoubt(REMEDIATED);
  await agent.wait(50);
  expect(agent.tagAt("db")).toBe("2.0.0");
  await agent.wait(12);
  expect(agent.tagAt("db")).toBe("a");
  expect(agent.tagAt("store")).toBe("2.0.0");
  expect(agent.statusOf(CHILD)?.rollback?.reason).toContain("UpgradeTimedOut");
});

test("a HelmRelease in doubt stays if only its parent asks for rollbacks", async () => {
  const onFailure = { rollback: true, after: "30s" };
  const agent = await upgradeInDoubt({ timeout: "1m" }, { onFailure });
  await agent.wait(100);
  expect(agent.tagAt("db")).toBe("2.0.0");
});

test("a late crash of a HelmRelease still needs blame, because its upgrade has succeeded", async () => {
  const others = [workload("db", "TAG"), workload("cache", "1.0.0")].map((each) =>
    JSON.parse(each),
  );
  const { agent, node, wait } = await runOnNode(REMEDIATED, others);
  await agent.clock.advance(700_000);
  agent.commit(releaseAt("2.0.0", REMEDIATED));
  await wait(20);
  node.runsMs.set("cache:1.0.0", 2_000);
  await wait(4);
  node.runsMs.set("db:2.0.0", 2_000);
  await wait(100);
  expect(agent.value()).toBe("2.0.0");
});

test("Helm's record follows a late failure and its recovery, and is not written meanwhile", async () => {
  const { agent, node, wait } = await runOnNode({}, [JSON.parse(workload("db", "TAG"))]);
  const deployed = ["superseded: Install complete", "deployed: Upgrade complete"];
  node.runsMs.set("db:2.0.0", 20_000);
  agent.commit(releaseAt("2.0.0"));
  await wait(20);
  expect(await agent.history()).toEqual(deployed);
  await wait(80);
  expect(await agent.history()).toEqual([
    "deployed: Install complete",
    "failed: Upgrade complete, then failed",
  ]);
  agent.cluster.requests.length = 0;
  await agent.restart();
  await wait(20);
  expect(agent.cluster.requests.filter((line) => line.includes("sh.helm.release"))).toEqual([]);
  node.runsMs.clear();
  await wait(100);
  expect(await agent.history()).toEqual(deployed);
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

test("an upgrade that renders the release differently does not run its test again", async () => {
  const agent = await runRelease({});
  await agent.push(releaseAt("a", TESTED));
  await agent.end("Complete");
  expect(await upgrade(agent, releaseAt("b", TESTED))).toEqual([]);
  await agent.clock.advance(60_000);
  expect([agent.value(), agent.statusOf(CHILD)?.rollout]).toEqual(["a", "complete"]);
});

test.each([[TESTS], [[...TESTS, POST_UPGRADE]]])(
  "an upgrade from 0.3.0 runs no test and holds nothing (%#)",
  async (hooks) => {
    const agent = await runRelease({}, hooks);
    const { records } = agent.stackOf(CHILD).rollouts;
    const writes = await upgrade(agent, releaseAt("a", TESTED), {}, 4);
    await agent.push({ "README.md": "unrelated" });
    await agent.restart();
    expect([writes, heldIn(agent, CHILD), agent.statusOf(CHILD)?.inSync]).toEqual([[], [], true]);
    const { rollouts, source } = agent.stackOf(CHILD);
    expect(rollouts.records).toHaveLength(1);
    expect(await agent.history()).toEqual(["deployed: Install complete"]);
    expect(source.loader.digestContent(source.desired)).toBe(records[0].content);

    await agent.push(releaseAt("b", TESTED));
    if (hooks.includes(POST_UPGRADE)) await agent.end("Complete", keyFrom("Job.batch/shop/notify"));
    await agent.end("Complete");
    expect(agent.statusOf(CHILD)?.inSync).toBe(true);
  },
);
