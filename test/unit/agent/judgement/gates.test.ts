import { expect, test } from "vitest";
import { lengthOf } from "../../../../src/core/model/base/period.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { series } from "../../../support/agent/fake-external.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const ALL = release({ db: "2.0.0", api: "2.0.0", web: "2.0.0" });
const STACK_CHECK = {
  name: "errors",
  every: "5s",
  prometheus: { url: "http://prometheus:9090", query: "errors", max: 0.01 },
};
const DB_CHECK = { ...STACK_CHECK, object: "StatefulSet.apps/db" };

/** The check fails while `db` has the tag 2.0.0, if `isBad`. */
async function start(gates: JsonObject, { isBad = false, shop = {} } = {}) {
  const agent = await runReleasingParent({ gates, ...shop });
  agent.external.answer("errors", () =>
    series(isBad && agent.tags().startsWith("2.0.0") ? 0.5 : 0),
  );
  await agent.wait(150);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  return agent;
}

test("dependents in both stacks wait for stableFor, which does not count towards the deadline, and which an eviction or restart only pauses", async () => {
  const agent = await start({ stableFor: "60s", progressDeadline: "20s" });
  await agent.deploy(ALL, 35);
  expect(agent.statusOf("shop")?.objects[1]?.blockers).toMatchObject([{ reason: "NotStable" }]);
  agent.node.evict("db", 15_000);
  await agent.wait(20);
  await agent.interrupt(1);
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");
  await agent.wait(25);
  expect(agent.tags()).toBe("2.0.0 2.0.0 2.0.0");
  expect(agent.records()[0]?.outcome).toBe("in-progress");
  await agent.wait(65);
  expect(agent.records()[0]?.outcome).toBe("succeeded");
});

test("a version whose runs are shorter than the annotation's time reaches no dependent, and is rolled back at once", async () => {
  const agent = await start({});
  agent.node.runsMs.set("db:2.0.0", 40_000);
  const seen = new Set<string>();
  agent.commit({ ...ALL, ...release({ db: "2.0.0" }, { "lockstep.dev/stable-for": "1m" }) });
  for (let second = 0; second < 200; second += 1) {
    await agent.wait(1);
    seen.add(agent.tags());
  }
  expect([...seen].filter((tags) => !tags.endsWith("1.0.0 1.0.0"))).toEqual([]);
  expect(agent.tags()).toBe("1.0.0 1.0.0 1.0.0");
  expect(agent.records()[0]).toMatchObject({ trigger: "rollback", outcome: "succeeded" });
});

test("a deleted dependent comes back while its target is unproven", async () => {
  const agent = await start({ stableFor: "60s" });
  await agent.deploy(release({ db: "2.0.0" }));
  agent.cluster.remove(keyFrom("StatefulSet.apps/shop/api"));
  await agent.wait(5);
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");
});

test("a version that serves errors fails at the third result, reaches no dependent, and is rolled back", async () => {
  const agent = await start({ analysis: [DB_CHECK] }, { isBad: true });
  await agent.deploy(ALL, 11);
  expect(agent.statusOf("shop")?.checks).toMatchObject([{ state: "failing", holds: true }]);
  await agent.wait(15);
  expect(agent.records()[0]).toMatchObject({
    outcome: "failed",
    cause: expect.stringContaining("0.5"),
  });
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");
  await agent.wait(40);
  expect(agent.tags()).toBe("1.0.0 1.0.0 1.0.0");
  expect(agent.statusOf("shop")?.checks).toBeUndefined();
});

test("an unknown check holds, says so and never rolls back, but holds no first installation", async () => {
  const agent = await runReleasingParent({
    gates: { analysis: [DB_CHECK], progressDeadline: "20s" },
  });
  agent.external.answer("errors", series());
  await agent.wait(30);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  await agent.deploy(ALL, 200);
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");
  expect(agent.records()[0]?.outcome).toBe("in-progress");
  expect(agent.statusOf("shop")?.checks).toMatchObject([{ state: "unknown", holds: true }]);
  agent.external.answer("errors", series(0));
  await agent.wait(20);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a check that failed before the rollout only holds, until it has passed once", async () => {
  const agent = await start({ analysis: [DB_CHECK] }, { shop: { onFailure: { within: "1m" } } });
  agent.external.answer("errors", series(0.5));
  await agent.deploy(ALL, 120);
  expect([agent.tags(), agent.records()[0]?.outcome]).toEqual(["2.0.0 1.0.0 1.0.0", "in-progress"]);
  agent.external.answer("errors", series(0));
  await agent.wait(20);
  expect(agent.records()[0]?.outcome).toBe("succeeded");
  agent.external.answer("errors", series(0.5));
  await agent.wait(20);
  expect(agent.records()[0]).toMatchObject({ outcome: "failed", failedLate: true });
});

test("a commit that does not fix a failing check is rolled back at the deadline, past the one that broke it", async () => {
  const agent = await start({ analysis: [DB_CHECK], progressDeadline: "5m" });
  await agent.deploy(ALL, 5);
  agent.external.answer("errors", series(0.5));
  await agent.wait(10);
  await agent.deploy(release({ db: "2.0.1" }), 280);
  expect(agent.tags()).toBe("2.0.1 2.0.0 2.0.0");
  await agent.wait(90);
  expect(agent.tags()).toBe("1.0.0 1.0.0 1.0.0");
});

test("failures do not count while a drain has taken the pods", async () => {
  const agent = await start({ analysis: [DB_CHECK] });
  await agent.deploy(ALL);
  agent.node.evict("db", 60_000);
  await agent.wait(1);
  agent.external.answer("errors", series(1));
  await agent.wait(55);
  expect(agent.records()[0]?.outcome).toBe("succeeded");
});

test("a stack's check starts after its objects, and holds only dependent stacks", async () => {
  const agent = await start({ analysis: [STACK_CHECK] });
  await agent.deploy({
    "clusters/prod/late.yaml": stackDocument("late", {
      source: { path: "late" },
      namespace: "shop",
      dependsOn: ["shop"],
    }),
    "late/map.yaml": configMapText("a", "1"),
  });
  agent.external.answer("errors", () => series(agent.tags().startsWith("2.0.0 2.0.0") ? 0.5 : 0));
  await agent.deploy({ ...ALL, "late/map.yaml": configMapText("a", "2") }, 35);
  expect([agent.tags(), agent.valueOf("shop/a")]).toEqual(["2.0.0 2.0.0 2.0.0", "1"]);
  expect(agent.records()[0]?.cause).toMatch(/^metric check errors has failed/);
  await agent.wait(40);
  expect(agent.statusOf("shop")?.rollback).toMatchObject({ automatic: true });
  expect(agent.valueOf("shop/a")).toBe("1");
});

test("a fix is applied while the check has failed, and the errors that linger do not fail it", async () => {
  const agent = await start(
    { analysis: [DB_CHECK] },
    { isBad: true, shop: { onFailure: { after: "1m" } } },
  );
  await agent.deploy(ALL, 30);
  agent.external.answer("errors", series(0.2));
  await agent.deploy(release({ db: "2.0.1" }), 120);
  expect([agent.tags(), agent.records()[0]?.outcome]).toEqual(["2.0.1 1.0.0 1.0.0", "in-progress"]);
});

test("the checks stop after onFailure.within", async () => {
  const agent = await start(
    { analysis: [DB_CHECK, { ...STACK_CHECK, name: "all" }] },
    { shop: { onFailure: { within: "1m" } } },
  );
  const { length } = agent.external.checkRequests;
  await agent.wait(30);
  expect([agent.external.checkRequests.length, agent.statusOf("shop")?.checks]).toEqual([
    length,
    undefined,
  ]);
});

test("a long time without the agent is no healthy time of a checked stack", async () => {
  const agent = await start({ analysis: [DB_CHECK] });
  await agent.deploy(ALL, 100);
  await agent.interrupt(300);
  await agent.wait(10);
  const healthyMs = lengthOf(agent.records()[0]?.healthy, agent.clock.now());
  expect(healthyMs).toBeGreaterThan(40_000);
  expect(healthyMs).toBeLessThan(130_000);
});

function settingsWith(name: string) {
  return {
    children: {
      from: ["lockstep"],
      gates: [{ stacks: ["shop"], analysis: [{ ...DB_CHECK, name }] }],
    },
  };
}

test("a check that is renamed during a rollout goes on holding it", async () => {
  const agent = await runReleasingParent({}, settingsWith("errors"));
  await agent.wait(30);
  await agent.deploy(ALL);
  await agent.install({ prod: { ...agent.prod, ...settingsWith("error-rate") } });
  await agent.wait(30);
  expect(agent.statusOf("shop")?.checks).toMatchObject([{ name: "error-rate", state: "unknown" }]);
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");
});
