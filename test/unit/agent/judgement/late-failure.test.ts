import { expect, test } from "vitest";
import { lengthOf } from "../../../../src/core/model/base/period.ts";
import { formatTime } from "../../../../src/core/model/base/time.ts";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { findLastGood, listGood } from "../../../../src/core/state/records/rollout-history.ts";
import { FakeForge } from "../../../support/agent/fake-forge.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { IS_SOAK, sampleRows } from "../../../support/runner/soak.ts";

const NO_ROLLBACK = { onFailure: { rollback: false } };

async function start(...settings: Parameters<typeof runReleasingParent>) {
  const agent = await runReleasingParent(...settings);
  await agent.wait(20);
  agent.node.runsMs.set("db:2.0.0", 20_000);
  return agent;
}

function releaseWithSecret(db: string) {
  const envFrom = '"envFrom": [{ "secretRef": { "name": "login" } }], "image"';
  return { "shop/db.yaml": release({ db })["shop/db.yaml"].replace('"image"', envFrom) };
}

function writtenAt(atMs: number, object, manager: string) {
  const managedFields = object.metadata.managedFields.map((each) =>
    each.manager === manager ? { ...each, time: formatTime(atMs) } : each,
  );
  return { ...object, metadata: { ...object.metadata, managedFields } };
}

test("a release that crashes late succeeds at once, then fails in the child and the parent, and is rolled back after onFailure.after", async () => {
  const agent = await start();
  const bad = await agent.deploy(release({ db: "2.0.0" }), 15);
  expect(agent.records()[0]).toMatchObject({ commit: bad, outcome: "succeeded" });
  expect(agent.statusOf("prod")?.inSync).toBe(true);

  await agent.wait(50);
  expect(agent.records()[0]?.outcome).toBe("succeeded");
  await agent.wait(25);
  const failed = { commit: bad, outcome: "failed", failedLate: true };
  expect([agent.records()[0], agent.records("prod")[0]]).toMatchObject([failed, failed]);
  expect(agent.records()[0]?.healthy).toBeUndefined();
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");

  await agent.wait(40);
  expect(agent.tags()).toBe("1.0.0 1.0.0 1.0.0");
  expect(agent.pulls()).toMatchObject([{ state: "open" }]);
  expect(findLastGood(agent.records("prod"))?.commit).toBe(agent.firstCommit);
});

test.runIf(IS_SOAK)(
  "a fix that crashes too goes back past the version that crashed late",
  async () => {
    const agent = await start({ onFailure: { after: "1m" } });
    agent.node.runsMs.set("db:3.0.0", 20_000);
    await agent.deploy(release({ db: "2.0.0" }), 100);
    await agent.deploy(release({ db: "3.0.0" }), 300);
    expect(agent.tags()).toBe("1.0.0 1.0.0 1.0.0");
  },
);

test.each(
  sampleRows(
    [
      { replacedAfter: [12], goesBackTo: "1.0.0" },
      { replacedAfter: [12, 12], goesBackTo: "1.0.0" },
      { replacedAfter: [70], goesBackTo: "2.0.0" },
    ],
    ({ replacedAfter }) => replacedAfter.length === 1,
  ),
)(
  "if a tweak crashes late, and pods of its image ran for $replacedAfter seconds before, it goes back to $goesBackTo",
  async ({ replacedAfter, goesBackTo }) => {
    const agent = await start();
    agent.node.runsMs.clear();
    const { "shop/db.yaml": text = "" } = release({ db: "2.0.0" });
    for (const [index, seconds] of [...replacedAfter, 0].entries()) {
      const tweaked = text.replace('"image"', `"args": ["${index}"], "image"`);
      await agent.deploy({ "shop/db.yaml": tweaked }, seconds);
    }
    await agent.wait(1);
    agent.node.evict("db", 2_000);
    agent.node.runsMs.set("db:2.0.0", 20_000);
    await agent.wait(130);
    expect(agent.statusOf("shop")?.rollback).toBeDefined();
    expect(agent.tags()).toBe(`${goesBackTo} 1.0.0 1.0.0`);
  },
);

test.each([
  [12, "1.0.0"],
  [70, "1.1.0"],
])(
  "if another image ran for %i seconds before a release that crashes late, it goes back to %s",
  async (seconds, tag) => {
    const agent = await start();
    agent.node.runsMs.set("db:2.0.0", 45_000);
    await agent.deploy(release({ db: "1.1.0" }), seconds);
    await agent.deploy(release({ db: "2.0.0" }), 260);
    expect(agent.tags()).toBe(`${tag} 1.0.0 1.0.0`);
  },
);

test.each(sampleRows(["onFailure", "a person"], (each) => each === "a person"))(
  "a release that crashes late is not rolled back again after a resume of the rollback by %s",
  async (requester) => {
    const agent = await start();
    const bad = release({ db: "2.0.0" });
    const commit = await agent.deploy(bad, 15);
    if (requester !== "onFailure") requestRollback(agent.cluster, "shop", agent.clock.now());
    await agent.wait(115);
    expect(agent.tags()).toBe("1.0.0 1.0.0 1.0.0");
    await agent.deploy({ "shop/map.yaml": configMapText("map", "waits") }, 15);
    await agent.editState("shop", { rollback: "" });
    await agent.wait(150);
    const { faults, onFailure } = agent.statusOf("shop") ?? {};
    expect(onFailure?.noRollback).toBe(`${commit.slice(0, 7)} was already rolled back once`);
    expect(faults).toMatchObject([{ blame: "commit", commit }]);

    await agent.deploy(release({ db: "1.1.0" }), 130);
    await agent.deploy(bad, 150);
    expect(agent.tags()).toBe("1.1.0 1.0.0 1.0.0");
  },
);

test("later rollouts that contain the crashing change are no target either", async () => {
  const agent = await start();
  await agent.deploy(release({ db: "2.0.0" }), 15);
  await agent.deploy({ "shop/map.yaml": configMapText("map", "1") }, 15);
  await agent.deploy({ "front/map.yaml": configMapText("other", "1") }, 15);
  expect(agent.records("prod").map(({ outcome }) => outcome)).not.toContain("failed");
  await agent.wait(90);
  expect(agent.statusOf("shop")?.rollback?.to).toBe(agent.firstCommit);
  expect(findLastGood(agent.records("prod"))?.commit).toBe(agent.firstCommit);
});

test("restarts of the agent reset neither the crashes nor the wait for the rollback", async () => {
  const agent = await start();
  await agent.deploy(release({ db: "2.0.0" }), 15);
  for (let round = 0; round < 6; round += 1) {
    await agent.interrupt(5);
    await agent.wait(10);
  }
  expect(agent.statusOf("shop")?.rollback?.to).toBe(agent.firstCommit);
});

test("a new leader counts the crashes from the time at which the last one could still read the cluster", async () => {
  const agent = await start(NO_ROLLBACK);
  await agent.deploy(release({ db: "2.0.0" }), 15);
  const status = agent.statusOf("shop");
  const notEnforcing = { lastSeenAt: formatTime(agent.clock.now()) };
  await agent.uninstall();
  await agent.wait(80);
  const state = agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-shop"));
  const data = {
    ...objectAt(state, "data"),
    "status.json": JSON.stringify({ stacks: [{ ...status, inSync: false, notEnforcing }] }),
  };
  agent.cluster.put(writtenAt(agent.clock.now(), { ...state, data }, "lockstep"));
  await agent.install({ prod: agent.prod });
  expect(agent.records()[0]?.outcome).toBe("failed");
});

test.each(
  sampleRows(
    [
      ["while no agent ran", 15, 75],
      ["that the last leader saw", 90, 0],
    ],
    ([title]) => /no agent/.test(title),
  ),
)("a new leader that cannot list pods at first counts the crashes %s", async (_, seen, missed) => {
  const agent = await start(NO_ROLLBACK);
  await agent.deploy(release({ db: "2.0.0" }), seen);
  await agent.uninstall();
  const state = agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-shop"));
  agent.cluster.put(writtenAt(agent.clock.now(), state, "lockstep"));
  await agent.wait(missed);
  agent.cluster.listErrorCode = "unreachable";
  agent.cluster.unlistableKinds.add("Pod");
  await agent.install({ prod: agent.prod });
  agent.cluster.unlistableKinds.delete("Pod");
  await agent.wait(2);
  expect(agent.statusOf("shop")?.objects[0]?.crashes).toMatchObject({ count: 3, isLoop: true });
  expect(agent.records()[0]?.outcome).toBe("failed");
});

test.each([
  [60, "1.0.0"],
  [10, "2.0.0"],
])(
  "if pods have run for %s seconds with a rotated Secret before a release that crashes, it ends at %s",
  async (seconds, tag) => {
    const agent = await start();
    function rotate(password: string): void {
      const secret = {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: "login", namespace: "shop" },
        data: { password },
      };
      const live = agent.cluster.objects.get(keyFrom("Secret/shop/login"));
      agent.cluster.put(writtenAt(agent.clock.now(), applyObject(live, secret, "vault"), "vault"));
    }
    rotate("YQ==");
    await agent.deploy(releaseWithSecret("1.0.0"), 30);
    rotate("Yg==");
    await agent.wait(10);
    agent.node.evict("db", 2_000);
    await agent.wait(seconds);
    await agent.deploy(releaseWithSecret("2.0.0"), 150);
    expect(agent.tags()).toBe(`${tag} 1.0.0 1.0.0`);
  },
);

test("a loop that ends makes the rollout good again", async () => {
  const agent = await start(NO_ROLLBACK);
  await agent.deploy(release({ db: "2.0.0" }), 90);
  expect(agent.records()[0]?.outcome).toBe("failed");
  agent.node.runsMs.clear();
  await agent.wait(90);
  for (const stack of ["shop", "prod"]) {
    expect(agent.records(stack)[0]).toMatchObject({ outcome: "succeeded" });
    expect(agent.records(stack)[0]).not.toHaveProperty("failedLate");
  }
});

test.each(
  sampleRows(
    [
      ["before it fails", 15],
      ["while it fails", 90],
    ],
    ([title]) => /while/.test(title),
  ),
)("a parent follows the recovery of a child whose sibling has released %s", async (_, seconds) => {
  const agent = await start(NO_ROLLBACK);
  const forge = new FakeForge();
  agent.hooks.portsOf = ({ parent }) => (parent ? {} : { proposals: { forge, branch: forge } });
  await agent.interrupt(0);
  function statusOf(commit: string): string | undefined {
    return forge.statuses.findLast((each) => each.startsWith(commit.slice(0, 7)));
  }
  const bad = await agent.deploy(release({ db: "2.0.0" }), seconds);
  const sibling = await agent.deploy({ "front/map.yaml": configMapText("other", "1") }, 90);
  expect(agent.records("prod").slice(0, 2)).toMatchObject([
    { commit: sibling, outcome: "succeeded", partial: true },
    { commit: bad, outcome: "failed", failedLate: true },
  ]);
  expect(statusOf(bad)).toContain("failed after its rollout");
  await agent.interrupt(5);
  await agent.wait(5);
  expect(agent.records("prod")[1]?.failedLate).toBe(true);

  agent.node.runsMs.clear();
  await agent.wait(200);
  expect(listGood(agent.records("prod")).map(({ commit }) => commit)).toEqual([
    sibling,
    bad,
    agent.firstCommit,
  ]);
  expect(JSON.stringify(agent.records("prod"))).not.toMatch(/failedLate|ruledOutBy|"cause"/);
  expect(statusOf(bad)).toContain("recovered");
});

test.runIf(IS_SOAK)(
  "the commit status shows no recovery if a rollback fails like the release",
  async () => {
    const agent = await start();
    const forge = new FakeForge();
    agent.hooks.portsOf = ({ parent }) => (parent ? {} : { proposals: { forge, branch: forge } });
    await agent.interrupt(0);
    const commit = await agent.deploy(release({ db: "2.0.0" }), 10);
    agent.node.runsMs.set("db:1.0.0", 20_000);
    await agent.wait(240);
    expect(agent.records()[1]?.failsInBoth).toBe(true);
    const statuses = forge.statuses.filter((each) => each.startsWith(commit.slice(0, 7))).join();
    expect(statuses).toContain("failed after its rollout");
    expect(statuses).not.toContain("recovered");
  },
);

const SERVICE =
  "{ apiVersion: v1, kind: Service, metadata: { name: db }, spec: { clusterIP: None } }";

test.each(
  sampleRows(
    [
      [
        "a ConfigMap that it does not read",
        { "shop/map.yaml": configMapText("map", "1") },
        "succeeded",
      ],
      ["a dependency", release({ db: "1.1.0" }), "failed"],
      ["a Service", { "shop/service.yaml": SERVICE }, "failed"],
    ],
    ([title]) => /ConfigMap|dependency/.test(title),
  ),
)("if a workload recovers after a commit to %s", async (_, change, outcome) => {
  const agent = await start(NO_ROLLBACK);
  agent.node.runsMs.set("api:2.0.0", 20_000);
  const commit = await agent.deploy(release({ api: "2.0.0" }), 90);
  expect(agent.records()[0]?.failedLate).toBe(true);
  await agent.deploy(change, 10);
  agent.node.runsMs.clear();
  await agent.wait(200);
  expect(agent.records().slice(0, 2)).toMatchObject([
    { outcome: "succeeded" },
    { commit, outcome },
  ]);
});

test("a parent's rollout stays failed if the child needed a fix, or has been removed", async () => {
  const agent = await start(NO_ROLLBACK);
  const bad = await agent.deploy(release({ db: "2.0.0" }), 90);
  for (const change of [release({ db: "2.0.1" }), { "clusters/prod/shop.yaml": null }]) {
    await agent.deploy(change, 120);
    expect(agent.records("prod").find(({ commit }) => commit === bad)?.failedLate).toBe(true);
  }
});

test("a partial rollout of a parent fails late with its child, and is partial again after the recovery", async () => {
  const agent = await start(NO_ROLLBACK);
  await agent.deploy({ "front/bad.yaml": "{ apiVersion: v1, kind: Secret, metadata: {} }" });
  const commit = await agent.deploy(release({ db: "2.0.0" }), 90);
  expect(agent.records("prod")[0]).toMatchObject({ commit, failedLate: true });
  agent.node.runsMs.clear();
  await agent.wait(120);
  expect(agent.records("prod")[0]).toMatchObject({ commit, outcome: "succeeded", partial: true });
});

test.each(
  sampleRows(
    [
      ["0s", 0],
      ["1m", 70],
    ],
    ([title]) => /1m/.test(title),
  ),
)(
  "with onFailure.within %s, a loop that begins after %s seconds fails nothing",
  async (within, seconds) => {
    const agent = await start({ onFailure: { within } });
    await agent.deploy(release({ db: "1.1.0" }), 10 + seconds);
    agent.node.runsMs.set("db:1.1.0", 10_000);
    await agent.wait(150);
    expect(agent.statusOf("shop")?.inSync).toBe(false);
    expect(agent.records().map(({ outcome }) => outcome)).toEqual(["succeeded", "succeeded"]);
  },
);

test.each([
  ["it did not change", { "shop/map.yaml": configMapText("map", "1") }, /unlikely to help$/],
  ["crashed before it", release({ db: "2.0.0" }), /^read the logs/],
])("a rollout is not blamed for a workload that %s", async (_, change, advice) => {
  const agent = await start({ onFailure: { within: "1m" } });
  await agent.wait(70);
  agent.node.runsMs.set("db:1.0.0", 20_000);
  await agent.wait(90);
  const commit = await agent.deploy(change, 200);
  expect(agent.records()[0]).toMatchObject({ commit, outcome: "succeeded" });
  expect(agent.statusOf("shop")).toMatchObject({ inSync: false });
  expect(agent.statusOf("shop")?.rollback).toBeUndefined();
  const stall = agent.notifications.findLast(({ event }) => event === "stalled");
  expect(stall?.next).toMatch(advice);
});

test("an eviction, one crash and a restart of the agent at most pause the healthy time, and a second crash starts it again", async () => {
  const agent = await start();
  function healthySeconds(): number {
    return lengthOf(agent.records()[0]?.healthy, agent.clock.now()) / 1_000;
  }
  await agent.deploy(release({ db: "1.1.0" }), 60);
  const before = healthySeconds();
  expect(before).toBeGreaterThan(45);
  agent.node.evict("db", 20_000);
  await agent.wait(30);
  expect(healthySeconds()).toBeCloseTo(before + 10, -1);
  agent.node.crash("db");
  await agent.wait(15);
  expect(healthySeconds()).toBeCloseTo(before + 10, -1);
  await agent.interrupt(20);
  await agent.wait(20);
  expect(healthySeconds()).toBeGreaterThan(before + 25);

  agent.node.crash("db");
  await agent.wait(200);
  expect(healthySeconds()).toBeLessThan(200 - before);
  expect(agent.records()[0]).toMatchObject({
    outcome: "succeeded",
    interruption: expect.stringContaining("shop/db"),
  });
});

test("an idle stack writes nothing for its healthy time", async () => {
  const agent = await start();
  await agent.deploy(release({ db: "1.1.0" }), 30);
  function countWrites(): number {
    return agent.cluster.writes().filter((line) => !line.includes("Lease")).length;
  }
  const before = countWrites();
  await agent.clock.advance(900_000);
  expect(countWrites()).toBe(before);
});

test("a rollout that an earlier release recorded does not fail late", async () => {
  const agent = await start();
  await agent.deploy(release({ db: "2.0.0" }), 15);
  const lines = agent
    .records()
    .map((each) => JSON.stringify({ ...each, watch: undefined, healthy: undefined }));
  await agent.uninstall();
  await agent.editState("shop", { rollouts: lines.join("\n") });
  await agent.install({ prod: agent.prod });
  await agent.wait(200);
  expect(agent.statusOf("shop")?.objects[0]?.crashes?.isLoop).toBe(true);
  expect(agent.records()[0]).toMatchObject({ number: 2, outcome: "succeeded" });
});

test("deleting the looping pod is no recovery, until its successor has stayed up", async () => {
  const agent = await start(NO_ROLLBACK);
  await agent.deploy(release({ db: "2.0.0" }), 100);
  agent.node.evict("db", 2_000);
  for (let round = 0; round < 5; round += 1) {
    await agent.wait(10);
    expect([agent.records()[0]?.outcome, agent.statusOf("shop")?.inSync]).toEqual([
      "failed",
      false,
    ]);
  }
  agent.node.runsMs.clear();
  await agent.wait(80);
  expect(agent.records()[0]?.outcome).toBe("succeeded");
});

test("a StatefulSet whose pod keeps being evicted for its own limits fails late", async () => {
  const agent = await start(NO_ROLLBACK);
  await agent.deploy(release({ db: "1.1.0" }), 5);
  for (let round = 0; round < 3; round += 1) {
    await agent.wait(5);
    agent.node.overfill("db");
  }
  await agent.wait(5);
  expect(agent.records()[0]).toMatchObject({
    failedLate: true,
    cause: expect.stringContaining("Evicted"),
  });
});
