import { describe, expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { type FakeManager, runFakeManager } from "../../../support/agent/fake-manager.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const STACKS = { a: {}, b: {} };

function commit({ repository }: FakeManager, name: string, value: string): void {
  repository(name).commit({ "a.yaml": configMapText(name, value) });
}

function valueOf({ cluster }: FakeManager, name: string): unknown {
  return cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`))?.["data"].x;
}

function leasesOf(...replicas: readonly FakeManager[]): readonly string[] {
  return replicas.map(({ heldLeases }) => [...heldLeases].map(String).toSorted().join());
}

/** Two replicas. The first leads. */
async function runReplicas() {
  const [first, second] = openReplicas();
  await first.install(STACKS);
  await second.install(STACKS);
  return [first, second];
}

function openReplicas() {
  const first = runFakeManager();
  for (const name of ["a", "b", "c"]) commit(first, name, "1");
  return [first, runFakeManager(first.world)];
}

/** Makes the sources that a replica opens from now on fail while their stack is in the returned set. */
function breakSources(replica: FakeManager): Set<string> {
  const broken = new Set<string>();
  const failing = Object.assign(new FakeSource(), {
    error: new SourceError("unauthorized", "wrong token"),
  });
  replica.hooks.portsOf = ({ name }) => ({
    source: new Proxy(replica.repository(name), {
      get: (target, key) =>
        key === "findTip" && broken.has(name)
          ? failing.findTip.bind(failing)
          : target[key]?.bind?.(target),
    }),
  });
  return broken;
}

describe("one replica", () => {
  test("leads all stacks, even if both start at once, and the other takes over within 2 s of its stop", async () => {
    const [first, second] = openReplicas();
    first.declare(STACKS);
    await second.install({ b: {}, a: {} });
    await first.clock.advance(600_000);
    expect(leasesOf(first, second)).toEqual(["lockstep-a,lockstep-b", ""]);
    await first.stop();
    commit(first, "a", "2");
    await first.clock.advance(2_000);
    expect([leasesOf(second), valueOf(first, "a")]).toEqual([["lockstep-a,lockstep-b"], "2"]);
  });

  test("leads the other stacks while a command holds the Lease of one, and then that one too", async () => {
    const [agent] = openReplicas();
    agent.foreignLeases.add("lockstep-a");
    await agent.install(STACKS);
    expect([valueOf(agent, "a"), valueOf(agent, "b")]).toEqual([undefined, "1"]);
    agent.foreignLeases.clear();
    await agent.clock.advance(5_000);
    expect([agent.events, valueOf(agent, "a")]).toEqual([["start a"], "1"]);
  });

  test("keeps the lead when a changed configuration reaches the standby first", async () => {
    const [first, second] = await runReplicas();
    await second.install({ ...STACKS, c: {} });
    await first.clock.advance(60_000);
    await first.install({ ...STACKS, c: {} });
    await first.clock.advance(300_000);
    expect(leasesOf(first, second)).toEqual(["lockstep-a,lockstep-b,lockstep-c", ""]);
  });
});

test.each([
  ["other stacks", { c: {} }, undefined],
  ["another selection of the same stacks", { ...STACKS, c: {} }, ["c"]],
])(
  "an agent with %s works beside the first, in one namespace and under one name",
  async (_, stacks, selected) => {
    const [first, second] = openReplicas();
    await first.install(selected ? stacks : STACKS, ["a", "b"]);
    await second.install(stacks, selected);
    expect(leasesOf(first, second)).toEqual(["lockstep-a,lockstep-b", "lockstep-c"]);
    expect(["a", "b", "c"].map((name) => valueOf(first, name))).toEqual(["1", "1", "1"]);
  },
);

function cutOff({ lease }: FakeManager): () => void {
  const { hold } = lease;
  lease.hold = async () => {
    throw new ClusterError("unreachable", "no response");
  };
  return () => void (lease.hold = hold);
}

describe("a leader whose renewals fail", () => {
  test("writes until its Leases are overdue, and goes on without a restart if nobody took them", async () => {
    const [agent] = openReplicas();
    await agent.install(STACKS);
    const reconnect = cutOff(agent);
    const values = [];
    for (const [value, waitMs] of [
      ["2", 9_000],
      ["3", 60_000],
    ]) {
      commit(agent, "a", value);
      await agent.clock.advance(waitMs);
      values.push(valueOf(agent, "a"));
    }
    expect([values, agent.manager.view.statusOf("a").inSync]).toEqual([["2", "2"], false]);
    reconnect();
    await agent.clock.advance(10_000);
    expect([valueOf(agent, "a"), agent.events]).toEqual(["3", []]);
  });

  test("drops its stacks if the standby took over, and builds new ones when it leads again", async () => {
    const [first, second] = await runReplicas();
    const earlier = first.stackOf("a");
    const reconnect = cutOff(first);
    await first.clock.advance(16_000);
    expect(leasesOf(second)).toEqual(["lockstep-a,lockstep-b"]);
    reconnect();
    await first.clock.advance(15_000);
    expect([first.manager.running.get("a"), first.manager.view.statusOf("a").inSync]).toEqual([
      undefined,
      true,
    ]);
    await second.stop();
    await first.clock.advance(5_000);
    expect([earlier.setup.term.isValid, first.stackOf("a").setup.term.isValid]).toEqual([
      false,
      true,
    ]);
  });
});

describe("a leader that cannot read a source", () => {
  test.each([
    { onStandby: [], leader: 1 },
    { onStandby: ["a"], leader: 0 },
    { onStandby: ["b"], leader: 0 },
  ])(
    "leaves replica $leader leading if the standby cannot read $onStandby",
    async ({ onStandby, leader }) => {
      const replicas = openReplicas();
      const [first, second] = replicas;
      const broken = replicas.map(breakSources);
      await first.install(STACKS);
      await second.install(STACKS);
      broken[0].add("a");
      for (const name of onStandby) broken[1].add(name);
      commit(first, "a", "2");
      await first.clock.advance(600_000);
      expect(leasesOf(replicas[leader], replicas[1 - leader])).toEqual([
        "lockstep-a,lockstep-b",
        "",
      ]);
      expect(second.events.filter((each) => each === "start a")).toHaveLength(leader);
    },
  );

  test("keeps the lead when an outage of Git ends", async () => {
    const [first, second] = await runReplicas();
    first.repository("a").error = new SourceError("unreachable", "down");
    for (const poll of first.schedules) poll();
    await first.clock.advance(120_000);
    first.repository("a").error = undefined;
    await first.clock.advance(120_000);
    expect(second.events).toEqual([]);
  });
});

test("a replica that can read no source lets a working one go first", async () => {
  const [first, second] = await runReplicas();
  const third = runFakeManager(first.world);
  breakSources(third).add("a").add("b");
  // It polls the Lease just before the second replica does.
  await first.clock.advance(900);
  await third.install(STACKS);
  await first.clock.advance(50);
  await first.stop();
  await first.clock.advance(10_000);
  expect([third.manager.isReady, ...leasesOf(second, third)]).toEqual([
    false,
    "lockstep-a,lockstep-b",
    "",
  ]);
});

test("a webhook that reaches the standby makes the leader fetch, once", async () => {
  const [first, second] = await runReplicas();
  const { requests } = first.repository("a");
  requests.length = 0;
  expect(second.manager.webhooks.trigger(["https://git.example/team/other"])).toBe(0);
  await first.clock.advance(10_000);
  expect(requests).toEqual([]);
  expect(second.manager.webhooks.trigger(["https://git.example/team/a"])).toBe(1);
  await first.clock.advance(5_000);
  expect(requests).toEqual(["tip"]);
  await first.clock.advance(60_000);
  expect(requests).toEqual(["tip"]);
});
