import { describe, expect, onTestFinished, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { requestRollback, setStateText, stateText } from "../../../support/agent/pins.ts";
import {
  rollOut,
  runParentWithStatefulSets,
  workload,
} from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

type Name = "api" | "db";
const NAMES = ["api", "db"] as const;
const STACKS = { api: {}, db: {} };
const DB = "StatefulSet.apps/shop/db";
const API = "StatefulSet.apps/shop/api";
const GATE = { "lockstep.dev/after": `${DB}@lockstep` };
/** The two writes that must not both happen. */
const CROSSING = { api: "2.0.0", db: "1.0.0" };
const RAISE = JSON.stringify({
  id: API,
  version: "2.0.0",
  lowers: false,
  targets: [{ id: DB, compare: "full" }],
});

/** Runs the configured stacks `api` at 1.0.0 and `db` at 2.0.0. With two agents, each runs one. */
async function runStacks({ agentCount = 1, hasApi = true } = {}) {
  const first = runFakeManager();
  const agents = { api: first, db: agentCount === 1 ? first : runFakeManager(first.world) };
  const { clock, cluster } = first;
  function commitFiles(name: Name, files: Record<string, string>): void {
    first.repository(name).commit(files);
    for (const agent of Object.values(agents)) agent.stackOf(name)?.source.fetchTrigger.fire();
  }
  function commit(name: Name, tag: string): void {
    commitFiles(name, { "main.yaml": workload(name, tag, name === "api" ? GATE : {}) });
  }
  async function wait(forMs: number): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += 1_000) {
      const workloads = [...cluster.objects.values()].filter(({ kind }) => kind === "StatefulSet");
      for (const live of workloads) rollOut(cluster, live);
      await clock.advance(1_000);
    }
  }
  function tagOf(key: string): string | undefined {
    return /"image":"[^:]+:([^"]+)/.exec(JSON.stringify(cluster.objects.get(keyFrom(key))))?.[1];
  }
  // A stack does not stop while one of its requests is delayed.
  onTestFinished(async () => {
    cluster.onRequest = () => undefined;
    await clock.advance(8_000);
  });
  commit("db", "2.0.0");
  if (hasApi) commit("api", "1.0.0");
  else commitFiles("api", { "main.yaml": workload("other", "1.0.0") });
  if (agentCount === 1) first.declare(STACKS);
  else for (const name of NAMES) agents[name].declare(STACKS, [name]);
  await wait(8_000);
  cluster.requests.length = 0;
  return {
    agents,
    clock,
    cluster,
    commit,
    commitFiles,
    wait,
    tags: () => [API, DB].map(tagOf),
    announced: () => NAMES.filter((name) => stateText(cluster, name, "announced") !== ""),
    blockersOf: (name: Name) =>
      agents[name].statusOf(name)?.objects.flatMap((each) => each.blockers),
    delayApply(name: Name, delayMs: number): void {
      cluster.onRequest = async (line) => {
        if (line === `apply StatefulSet.apps/shop/${name}`) await pause(clock, delayMs);
      };
    },
  };
}

describe.for([1, 2])("with %i agents", (agentCount) => {
  test.for([
    ["db", "api", 2_000, true, ["2.0.0", "2.0.0"]],
    ["db", "api", 8_000, true, ["2.0.0", "2.0.0"]],
    ["db", "api", 8_000, false, ["2.0.0", "2.0.0"]],
    ["api", "db", 2_000, true, ["1.0.0", "1.0.0"]],
    ["api", "db", 8_000, true, ["1.0.0", "1.0.0"]],
    ["api", "db", 8_000, false, [undefined, "1.0.0"]],
  ] as const)(
    "%s waits for a write of %s that takes %i ms (api exists: %s)",
    async ([second, first, delayMs, hasApi, tags]) => {
      const world = await runStacks({ agentCount, hasApi });
      world.delayApply(first, delayMs);
      world.commit(first, CROSSING[first]);
      await world.clock.advance(500);
      world.commit(second, CROSSING[second]);
      await world.clock.advance(1_000);
      expect(world.blockersOf(second)).toMatchObject([{ to: `StatefulSet.apps/shop/${first}` }]);
      await world.wait(14_000);
      expect(world.tags()).toEqual(tags);
      expect(world.announced()).toEqual([]);
    },
  );

  test("if both announce at once, the downgrade goes ahead and both come to rest", async () => {
    const { clock, cluster, ...world } = await runStacks({ agentCount });
    cluster.onRequest = async (line) => {
      if (line.startsWith("read ConfigMap/agents/")) await pause(clock, 1_000);
      if (line.startsWith("apply StatefulSet")) await pause(clock, 2_000);
    };
    for (const name of NAMES) world.commit(name, CROSSING[name]);
    await clock.advance(900);
    expect(world.announced()).toEqual(NAMES);
    await world.wait(15_000);
    expect(world.tags()).toEqual(["1.0.0", "1.0.0"]);
    cluster.requests.length = 0;
    await world.wait(10_000);
    expect([cluster.requests, world.announced()]).toEqual([[], []]);
  });
});

test("a write that ends between the other stack's two reads is seen in the object", async () => {
  const { clock, cluster, ...world } = await runStacks({ agentCount: 2 });
  cluster.isWatchBehind = true;
  cluster.onRequest = async (line) => {
    if (line === `apply ${DB}`) await pause(clock, 1_000);
    if (line === "read ConfigMap/agents/lockstep-db") await pause(clock, 4_000);
  };
  world.commit("db", "1.0.0");
  await clock.advance(500);
  world.commit("api", "2.0.0");
  await clock.advance(10_000);
  expect(world.tags()).toEqual(["1.0.0", "1.0.0"]);
});

test("writes whose versions fit together do not wait for each other", async () => {
  const world = await runStacks();
  world.delayApply("api", 8_000);
  world.commit("api", "1.5.0");
  await world.wait(1_000);
  world.commit("db", "1.5.0");
  await world.wait(1_000);
  expect(world.tags()).toEqual(["1.0.0", "1.5.0"]);
});

test("a new leader keeps an announcement while the crashed one's write may arrive", async () => {
  const { agents, cluster, ...world } = await runStacks({ agentCount: 2 });
  await agents.api.stop();
  setStateText(cluster, "api", "announced", RAISE);
  runFakeManager(agents.api.world).declare(STACKS, ["api"]);
  world.commit("db", "1.0.0");
  await world.wait(5_000);
  cluster.requests.length = 0;
  await world.wait(55_000);
  expect(world.blockersOf("db")).toMatchObject([{ have: "its stack is raising it to 2.0.0" }]);
  expect(cluster.writes()).toEqual([]);
  await world.wait(15_000);
  expect([world.tags(), world.announced()]).toEqual([["1.0.0", "1.0.0"], []]);
});

test("a new leader that repeats the write withdraws the earlier announcement at once", async () => {
  const world = await runStacks();
  setStateText(world.cluster, "api", "announced", RAISE);
  world.commit("api", "2.0.0");
  await world.wait(4_000);
  expect([world.tags(), world.announced()]).toEqual([["2.0.0", "2.0.0"], []]);
});

test("an announcement of a stack without a leader expires", async () => {
  const world = await runStacks({ agentCount: 2 });
  await world.agents.api.stop();
  setStateText(world.cluster, "api", "announced", RAISE);
  world.commit("db", "1.0.0");
  await world.clock.advance(295_000);
  expect(world.tags()).toEqual(["1.0.0", "2.0.0"]);
  await world.wait(10_000);
  expect(world.tags()).toEqual(["1.0.0", "1.0.0"]);
});

test.for([
  ["unreachable", "2.0.0"],
  ["invalid", "1.0.0"],
] as const)("after a raise fails as %s, db first runs %s", async ([code, tag]) => {
  const world = await runStacks();
  world.cluster.onRequest = (line) => {
    if (line === `apply ${API}`) throw new ClusterError(code, "no");
  };
  world.commit("api", "2.0.0");
  await world.wait(2_000);
  world.commit("db", "1.0.0");
  await world.wait(5_000);
  expect(world.tags()).toEqual(["1.0.0", tag]);
  await world.wait(70_000);
  expect(world.tags()).toEqual(["1.0.0", "1.0.0"]);
});

test.for([
  ["read ConfigMap/agents/lockstep-db", "unreachable", "1.0.0"],
  ["apply ConfigMap/agents/lockstep-api", "unreachable", "1.0.0"],
  ["read ConfigMap/agents/lockstep-db", "forbidden", "2.0.0"],
] as const)("while %s is %s, api runs %s", async ([request, code, tag]) => {
  const world = await runStacks();
  world.cluster.onRequest = (line) => {
    if (line === request) throw new ClusterError(code, "no");
  };
  world.commit("api", "2.0.0");
  await world.wait(3_000);
  expect(world.tags()).toEqual([tag, "2.0.0"]);
  world.cluster.onRequest = () => undefined;
  await world.wait(7_000);
  expect(world.tags()).toEqual(["2.0.0", "2.0.0"]);
});

test("an upgrade within one stack announces nothing, and reads no other stack", async () => {
  const { cluster, ...world } = await runStacks();
  const announced: string[] = [];
  cluster.onRequest = () => void announced.push(...world.announced());
  const files = {
    "main.yaml": workload("db", "3.0.0"),
    "web.yaml": workload("web", "3.0.0", GATE),
  };
  world.commitFiles("db", files);
  await world.wait(6_000);
  expect(cluster.writes()).toContain("apply StatefulSet.apps/shop/web");
  expect(announced).toEqual([]);
  expect(cluster.requests).not.toContain("read ConfigMap/agents/lockstep-api");
});

function childFiles(tag: string): Record<string, string> {
  const gate = { "lockstep.dev/after": "StatefulSet.apps/db/db@lockstep" };
  return {
    "apps/db/db.yaml": workload("db", tag),
    "apps/api/api.yaml": workload("api", tag, gate),
  };
}

test.for([100, 2_000, 8_000])(
  "the rollback of a child waits for a write of its dependent that takes %i ms",
  async (delayMs) => {
    const agent = await runParentWithStatefulSets(childFiles("1.0.0"), { onFailure: {} });
    const { clock, cluster } = agent;
    cluster.onRequest = async (line) => {
      if (line !== "apply StatefulSet.apps/api/api") return;
      requestRollback(cluster, "db", clock.now());
      await pause(clock, delayMs);
    };
    agent.commit(childFiles("2.0.0"));
    await agent.wait();
    expect(["api/api", "db/db"].map(agent.tagOf)).toEqual(["2.0.0", "2.0.0"]);
    expect(agent.statusOf("db")?.objects.flatMap(({ blockers }) => blockers)).toMatchObject([
      { reason: "VersionAhead" },
    ]);
  },
);
