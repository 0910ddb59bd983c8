import { describe, expect, test } from "vitest";
import { formatTime } from "../../../../src/core/model/base/time.ts";
import { numberAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback, setStateText, stateText } from "../../../support/agent/pins.ts";
import { withStatus } from "../../../support/agent/server-side-apply.ts";
import { stopEarlierVersion } from "../../../support/agent/upgrades.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const ID = "Job.batch/web/migrate";
const FILE = "apps/web/job.yaml";

function job(tag: string, ttlSecondsAfterFinished?: number): Record<string, string> {
  const template = { spec: { containers: [{ name: "run", image: `run:${tag}` }] } };
  const spec = { ttlSecondsAfterFinished, template };
  return {
    [FILE]: JSON.stringify({
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: { name: "migrate" },
      spec,
    }),
  };
}

function version(value: string): Record<string, string> {
  return { "apps/web/version.yaml": configMapText("version", value) };
}

async function run(files: Record<string, string> = {}, settings = {}) {
  const agent = await runParent({ ...version("1"), ...files }, settings);
  const { clock, cluster } = agent;
  function live() {
    return cluster.objects.get(keyFrom(ID));
  }
  return {
    ...agent,
    live,
    phase: () => agent.statusOf("web")?.objects.find(({ id }) => id === ID)?.phase,
    async finish(type = "Complete"): Promise<void> {
      const conditions = [{ type, status: "True", lastTransitionTime: formatTime(clock.now()) }];
      cluster.put(withStatus(live() ?? {}, { succeeded: 1, conditions }));
      await clock.advance(5_000);
    },
    async rollBack(): Promise<void> {
      requestRollback(cluster, "web", clock.now());
      await clock.advance(5_000);
    },
    async resume(): Promise<void> {
      setStateText(cluster, "web", "rollback", "");
      await clock.advance(5_000);
    },
  };
}

describe("a Job with a short TTL", () => {
  test.each([
    ["Complete", "Done"],
    ["Failed", "Stalled"],
  ])(
    "that ends as %s while no agent runs is deleted only once that is stored",
    async (type, phase) => {
      const agent = await run(job("1", 0));
      expect(numberAt(agent.live(), "spec", "ttlSecondsAfterFinished")).toBe(604_800);
      await agent.uninstall();
      await agent.finish(type);
      let storedAtDelete = "";
      agent.cluster.onRequest = (line) => {
        if (line === `delete ${ID}`) storedAtDelete = stateText(agent.cluster, "web", "endedJobs");
      };
      await agent.restart();
      expect(storedAtDelete).toContain(`${ID} ${type.toLowerCase()}`);
      await agent.restart();
      expect([agent.live(), agent.phase()]).toEqual([undefined, phase]);
    },
  );

  test("stays without drift until its TTL ends", async () => {
    const agent = await run(job("1", 60));
    await agent.finish();
    await agent.clock.advance(50_000);
    expect([agent.has(ID), agent.statusOf("web")?.drift]).toEqual([true, []]);
    await agent.clock.advance(10_000);
    expect([agent.has(ID), agent.statusOf("web")?.inSync]).toEqual([false, true]);
  });

  test("runs again if its manifest changed after it expired", async () => {
    const agent = await run(job("1", 0));
    const uid = uidOf(agent.live() ?? {});
    await agent.uninstall();
    await agent.finish();
    await agent.restart(job("2", 0));
    expect(agent.phase()).toBe("ApplyingChanges");
    expect(uidOf(agent.live() ?? {})).not.toBe(uid);
  });
});

describe.each([
  ["Job", {}],
  ["hook Job", helmHook("pre-install,pre-upgrade")],
])("with pruning off, a %s that Git has replaced", (_, annotations) => {
  test.each([
    ["goes after its own TTL", 60, {}, ["-jobs/run-1"]],
    ["stays without a TTL", undefined, {}, []],
    ["stays if it is skipped", 60, { "lockstep.dev/skip-reconciliation": "true" }, []],
  ])("%s", async (_title, ttlSecondsAfterFinished, labels, writes) => {
    const stack = new FakeHookStack(["prune: { enabled: false }"]);
    const spec = ttlSecondsAfterFinished === undefined ? {} : { ttlSecondsAfterFinished };
    const first = hookJob("run-1", annotations, { spec });
    stack.commit(first);
    await stack.passes(1);
    const lastTransitionTime = formatTime(stack.clock.now());
    stack.setStatus(stack.find(first), {
      conditions: [{ type: "Complete", status: "True", lastTransitionTime }],
    });
    await stack.sync();
    stack.commit(hookJob("run-2", annotations));
    expect(await stack.sync()).toEqual(["+jobs/run-2"]);
    stack.patch(first, { metadata: { labels } });
    await stack.clock.advance(30_000);
    expect(await stack.sync()).toEqual(writes);
  });
});

test("an expired Job that an earlier version kept stays until the next commit", async () => {
  const agent = await run(job("1", 60), { prune: { enabled: false } });
  await agent.finish();
  await agent.push({ [FILE]: null });
  await stopEarlierVersion(agent);
  await agent.clock.advance(120_000);
  await agent.restart();
  await agent.clock.advance(600_000);
  expect([agent.has(ID), agent.statusOf("web")?.inSync]).toEqual([true, true]);
  await agent.push(version("2"));
  expect(agent.has(ID)).toBe(false);
});

describe("a Job of a release that was rolled back", () => {
  test.each([
    { title: "that the rollback pruned", earlier: {}, ttl: undefined, type: "Complete" },
    { title: "that failed", earlier: {}, ttl: undefined, type: "Failed" },
    { title: "that its TTL removed", earlier: {}, ttl: 0, type: "Complete" },
    { title: "that replaced an earlier one", earlier: job("1", 0), ttl: 0, type: "Complete" },
  ])("does not run again after resume: one $title", async ({ earlier, ttl, type }) => {
    const agent = await run(earlier);
    if (agent.has(ID)) await agent.finish();
    await agent.push(job("2", ttl));
    await agent.finish(type);
    await agent.rollBack();
    expect(agent.has(ID)).toBe(false);
    await agent.restart();
    await agent.resume();
    expect([agent.has(ID), agent.phase()]).toEqual([false, type === "Failed" ? "Stalled" : "Done"]);
  });

  test.each([
    ["2", false],
    ["3", true],
  ])(
    "finishes during the rollback; with tag %s in the fix, it runs again: %s",
    async (tag, runs) => {
      const agent = await run();
      await agent.push({ ...version("2"), ...job("2") });
      agent.cluster.put(withStatus(agent.live() ?? {}, { active: 1 }));
      await agent.rollBack();
      await agent.finish();
      expect(agent.has(ID)).toBe(false);
      await agent.push({ ...version("3"), ...job(tag) });
      expect([agent.has(ID), agent.statusOf("web")?.rollback]).toEqual([runs, undefined]);
    },
  );

  test("is forgotten once a fix has removed it", async () => {
    const agent = await run();
    await agent.push(job("2"));
    await agent.finish();
    await agent.rollBack();
    await agent.push({ ...version("3"), [FILE]: null });
    expect(stateText(agent.cluster, "web", "endedJobs")).toBe("");
  });
});
