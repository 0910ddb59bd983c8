import { expect, onTestFinished, test } from "vitest";
import { series } from "../../../support/agent/fake-external.ts";
import { playCauses } from "./causes.ts";
import { ReleaseLaws } from "./laws.ts";
import type { Behavior } from "./pod.ts";
import { type ReleaseSettings, ReleaseWorld } from "./world.ts";

/** Installs version 1, and commits version 2, in which `db` has this behavior. */
async function release(behavior: Behavior, gate: ReleaseSettings["gate"] = "db") {
  const parts = ["db", "flags"] as const;
  const world = new ReleaseWorld(0, { gate, parts, rateWindowMs: 0, replicas: 1 });
  onTestFinished(() => world.close());
  const laws = new ReleaseLaws(world);
  await world.wait(10_000);
  world.behaviors.set("db:2", behavior);
  laws.mayRollBack = laws.isBad("db", 2);
  world.git.commit({ db: 2, flags: 2 });
  return world;
}

test("a crash while the agent is down starts stableFor again", async () => {
  const world = await release({ crash: { kind: "late-crash", afterMs: 30_000 } });
  await world.wait(15_000);
  await world.stopAgent("stop");
  await world.wait(35_000);
  world.startAgents();
  await world.wait(5_000);
  expect([world.violations, world.versionOf("flags")]).toEqual([[], 1]);
});

test("after a crash, the runs before and after an eviction do not add up to stableFor", async () => {
  const world = await release({ crash: { kind: "late-crash", afterMs: 33_000 } });
  await world.wait(62_000);
  world.deployments.db.evict(1_000);
  await world.wait(25_000);
  expect([world.violations, world.versionOf("flags")]).toEqual([[], 1]);
});

test("crashes before the first Ready do not add up across an eviction during stableFor", async () => {
  const world = await release({ failedStarts: 3 });
  for (let count = 0; count < 3; count += 1) {
    await world.wait(45_000);
    world.deployments.db.evict(1_000);
  }
  await world.wait(200_000, () => world.git.promoted === 1);
  expect([world.violations, world.git.promoted]).toEqual([[], 1]);
});

test("a scale-up whose pod crashes before its first Ready only pauses the soak", async () => {
  const world = await release({ failedStarts: 2 });
  await world.wait(120_000);
  expect(world.git.promoted).toBe(-1);
  world.deployments.db.scale(1_000);
  // The new pod recovers for a minute.
  await world.wait(100_000, () => world.git.promoted === 1);
  expect([world.violations, world.git.promoted]).toEqual([[], 1]);
});

test("a release whose crashed pod is evicted is not promoted on the short runs of the next ones", async () => {
  const world = await release({ crash: { kind: "late-crash", afterMs: 30_000 } }, "none");
  await world.wait(40_000);
  for (let count = 0; count < 6; count += 1) {
    world.deployments.db.evict(1_000);
    await world.wait(25_000);
  }
  expect([world.violations, world.git.promoted]).toEqual([[], -1]);
});

test("an old crash does not become an outage again when another pod gets ready", async () => {
  const world = await release({});
  await world.wait(100_000);
  world.deployments.db.crash();
  await world.wait(400_000);
  world.deployments.db.scale(1_000);
  await world.wait(10_000);
  const db = world.statuses[0].objects.find(({ id }) => id === world.deployments.db.key);
  expect([db.crashes.count, db.outage]).toEqual([1, undefined]);
});

test("a release that serves errors is rolled back although a commit follows before its check", async () => {
  const world = await release({ servesErrors: true }, "stack");
  await world.wait(15_000);
  world.git.commit({ shopNote: 1 });
  await world.wait(900_000, () => world.versionOf("db") === 1);
  expect(world.versionOf("db")).toBe(1);
});

/** The crash changes the Deployment's status, so the agent's first write conflicts. */
async function releaseDuringCrash(behavior: Behavior) {
  const world = await release(behavior);
  await world.wait(1_000, () => world.records[0]?.watch?.workloads[0]?.rollout === 2);
  world.deployments.db.crash();
  await world.wait(10_000);
  expect(world.versionOf("db")).toBe(2);
  return world;
}

test("a release that serves errors is rolled back although the old pod crashed as it began", async () => {
  const world = await releaseDuringCrash({ servesErrors: true });
  await world.wait(900_000, () => world.versionOf("db") === 1);
  expect(world.versionOf("db")).toBe(1);
});

test("a write that is tried again still counts only for the containers that it changes", async () => {
  const world = await releaseDuringCrash({});
  expect(world.records[0].watch.workloads).toMatchObject([
    { containers: ["main"], keepsPlacement: true },
  ]);
});

test("a release that never gets ready is rolled back although the agent keeps restarting", async () => {
  const world = await release({ isNeverReady: true });
  for (let count = 0; count < 4; count += 1) {
    await world.wait(50_000);
    await world.stopAgent("stop");
    world.startAgents();
  }
  await world.wait(10_000);
  expect([world.violations, world.versionOf("db")]).toEqual([[], 1]);
});

test("a stack's check does not count while the pod that follows an evicted one fails its first starts", async () => {
  const world = await release({ failedStarts: 3 }, "stack");
  await world.wait(200_000);
  world.deployments.db.evict(1_000);
  const hasCounted = await world.wait(100_000, () =>
    world.statuses.some(({ checks }) => checks?.[0]?.state !== "passing"),
  );
  expect(hasCounted).toBe(false);
});

test.each([
  { failsForMs: 300_000, version: 2 },
  { failsForMs: 900_000, version: 1 },
])(
  "a check that fails for $failsForMs ms after an eviction leaves version $version",
  async ({ failsForMs, version }) => {
    const world = await release({});
    await world.wait(100_000);
    // Requests fail for as long as the rate shows it.
    world.outage = series(0.5);
    world.clock.after(30_000 + failsForMs, () => (world.outage = undefined));
    world.deployments.db.evict(30_000);
    await world.wait(600_000);
    expect(world.versionOf("db")).toBe(version);
  },
);

test("one crash just before a bad release leaves the first rollout a target", async () => {
  const parts = ["db", "flags"] as const;
  const world = new ReleaseWorld(0, { gate: "none", parts, rateWindowMs: 0, replicas: 1 });
  onTestFinished(() => world.close());
  await world.wait(100_000);
  world.deployments.db.crash();
  await world.wait(3_000);
  world.behaviors.set("db:2", { failedStarts: Infinity });
  world.git.commit({ db: 2 });
  await world.wait(10_000);
  expect(world.versionOf("db")).toBe(2);
  await world.wait(300_000);
  expect(world.versionOf("db")).toBe(1);
});

test("a ConfigMap that a rollback took back casts no doubt on that rollback's target", async () => {
  expect((await playCauses(29)).violations).toEqual([]);
});
