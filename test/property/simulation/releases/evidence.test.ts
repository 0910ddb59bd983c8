import { expect, onTestFinished, test } from "vitest";
import { formatTime } from "../../../../src/core/model/base/time.ts";
import { listAt, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import type { Behavior } from "./pod.ts";
import { ReleaseWorld } from "./world.ts";

const CANNOT_START = { failedStarts: Infinity };
const LATE_CRASH = { crash: { kind: "late-crash", afterMs: 25_000 } } as const;

/** `api` mounts the Secret `password`. By default, it does not declare that it needs `db`. */
async function install(forMs = 700_000, isDeclared = false) {
  const world = new ReleaseWorld(0, {
    gate: "none",
    parts: ["db", "api", "flags"],
    rateWindowMs: 0,
    replicas: 1,
    wiring: { isDeclared, reads: "volume", isJobHarmless: false },
  });
  onTestFinished(() => world.close());
  world.deployments.api.keepsOldPods = true;
  await world.wait(forMs);
  return world;
}

async function release(world: ReleaseWorld, behavior: Behavior) {
  world.behaviors.set("api:2", behavior);
  world.git.commit({ api: 2 });
  await world.wait(60_000, () => world.versionOf("api") === 2);
}

function renewPassword(world: ReleaseWorld) {
  const time = formatTime(world.clock.now());
  const entry = { manager: "vault", operation: "Update", time, fieldsType: "FieldsV1" };
  const managedFields = [{ ...entry, fieldsV1: { "f:data": { "f:password": {} } } }];
  const metadata = { name: "password", namespace: "shop", managedFields };
  world.store(keyFrom("Secret/shop/password"), { apiVersion: "v1", kind: "Secret", metadata });
}

async function goesBack(world: ReleaseWorld, withinMs: number) {
  return world.wait(withinMs, () => world.versionOf("api") === 1);
}

test.each([
  ["bad", CANNOT_START, true],
  ["good", {}, false],
])(
  "a %s release during an outage is judged when the old pod is ready again",
  async (_, behavior, isBad) => {
    const world = await install();
    world.isBroken = (name) => name === "api";
    world.deployments.api.crash();
    await world.wait(60_000);
    await release(world, behavior);
    expect(await goesBack(world, 200_000)).toBe(false);
    expect(world.statuses[0]?.faults).toMatchObject([{ blame: "unknown" }]);
    world.isBroken = () => false;
    expect(await goesBack(world, 900_000)).toBe(isBad);
  },
);

test("a young release that an outage took down is a target again once its pod is well", async () => {
  const world = await install();
  await release(world, {});
  await world.wait(100_000);
  world.isBroken = () => true;
  world.deployments.db.crash();
  await world.wait(5_000);
  world.deployments.api.crash();
  await world.wait(20_000);
  world.behaviors.set("api:3", CANNOT_START);
  world.git.commit({ api: 3 });
  await world.wait(60_000);
  world.isBroken = () => false;
  await world.wait(900_000, () => world.versionOf("api") !== 3);
  expect(world.versionOf("api")).toBe(2);
});

test("a renewed Secret with which the old pod is ready excuses nothing", async () => {
  const world = await install();
  renewPassword(world);
  await world.wait(10_000);
  await release(world, CANNOT_START);
  expect(await goesBack(world, 110_000)).toBe(true);
});

test("without old pods, that doubt goes to a person at the progress deadline", async () => {
  const world = await install();
  renewPassword(world);
  await world.wait(10_000);
  await release(world, LATE_CRASH);
  await world.wait(130_000);
  expect(world.statuses[0]?.faults?.[0]).toMatchObject({ blame: "unknown" });
  expect(world.statuses[0]?.faults?.[0]?.needsPerson).toBeUndefined();
  await world.wait(25_000);
  expect(world.statuses[0]?.faults).toMatchObject([
    { object: "Secret/shop/password", needsPerson: true },
  ]);
});

test("a workload that crashes after the changed one is its victim", async () => {
  const world = await install();
  await release(world, LATE_CRASH);
  await world.wait(30_000);
  world.isBroken = (name) => name === "db" && world.versionOf("api") === 2;
  world.deployments.db.crash();
  expect(await goesBack(world, 400_000)).toBe(true);
});

test.each([
  ["has run", 30_000, 2],
  ["has never run", 0, 1],
])(
  "an image that %s and cannot be pulled after %i ms leaves version %i",
  async (_, afterMs, version) => {
    const world = await install();
    const unpullable = { lacksImageForMs: 400_000 };
    await release(world, afterMs === 0 ? unpullable : {});
    await world.wait(afterMs);
    world.behaviors.set("api:2", unpullable);
    world.deployments.api.evict(1_000);
    await world.wait(450_000);
    expect(world.versionOf("api")).toBe(version);
  },
);

test.each([
  ["recovers", true, "succeeded"],
  ["is replaced", false, "failed"],
])("an earlier rollout whose workload fails late and %s", async (_, recovers, outcome) => {
  const world = await install();
  world.git.commit({ db: 2 });
  await world.wait(100_000);
  // A migration keeps the agent from going back.
  world.git.commit({ migration: 1 });
  await world.wait(20_000);
  world.isBroken = (name) => name === "db" && world.versionOf("db") === 2;
  world.deployments.db.crash();
  await world.wait(60_000);
  expect(world.records[1]).toMatchObject({ number: 2, failedLate: true });
  if (recovers) world.isBroken = () => false;
  else world.git.commit({ db: 3 });
  await world.wait(600_000);
  expect(world.records.find(({ number }) => number === 2)?.outcome).toBe(outcome);
});

test.each(["db", "api"] as const)(
  "a first rollout that failed late when %s went down is the target once its pods are well again",
  async (name) => {
    const world = await install(100_000);
    world.isBroken = (each) => each === name || each === "api";
    world.deployments[name].crash();
    await world.wait(5_000);
    world.deployments.api.crash();
    await world.wait(200_000);
    expect(world.records).toMatchObject([{ failedLate: true }]);
    await release(world, CANNOT_START);
    expect(await goesBack(world, 200_000)).toBe(false);
    world.isBroken = () => false;
    expect(await goesBack(world, 900_000)).toBe(true);
  },
);

test("a first rollout stays failed while its old pod keeps crashing", async () => {
  const world = await install(100_000);
  world.behaviors.set("api:1", { crash: { kind: "late-crash", afterMs: 80_000 } });
  world.deployments.api.evict(1_000);
  await world.wait(400_000, () => world.records[0]?.failedLate === true);
  await release(world, CANNOT_START);
  expect(await goesBack(world, 900_000)).toBe(false);
  expect(world.records.at(-1)?.failedLate).toBe(true);
});

/** The simulated controller records no time for its writes of the status. */
function stampStatusWrites(world: ReleaseWorld) {
  const store = world.store.bind(world);
  world.store = (key, object) => {
    if (key !== world.deployments.db.key || object === undefined) return store(key, object);
    const time = formatTime(world.clock.now());
    const entry = { manager: "controller", operation: "Update", subresource: "status", time };
    const others = listAt(object, "metadata", "managedFields").filter(
      (each) => textAt(each, "subresource") !== "status",
    );
    const managedFields = [...others, { ...entry, fieldsV1: { "f:status": {} } }];
    return store(key, { ...object, metadata: { ...objectAt(object, "metadata"), managedFields } });
  };
}

test.each([
  ["changes a db that Git has scaled to zero", { stop: 1 }, { db: 2 }],
  ["scales db to zero", {}, { stop: 1 }],
])("a crashing release goes back although its commit %s", async (_, before, change) => {
  const world = await install(700_000, true);
  stampStatusWrites(world);
  world.git.commit(before);
  await world.wait(700_000);
  world.git.commit(change);
  await release(world, LATE_CRASH);
  expect(await goesBack(world, 400_000)).toBe(true);
});

test("a release stays if someone else scales its db to zero", async () => {
  const world = await install(700_000, true);
  stampStatusWrites(world);
  await release(world, {});
  await world.wait(30_000);
  world.deployments.db.scaleTo(0);
  await world.wait(5_000);
  world.isBroken = (name) => name === "api";
  world.deployments.api.crash();
  expect(await goesBack(world, 400_000)).toBe(false);
  expect(world.statuses[0]?.faults).toMatchObject([{ object: world.deployments.db.key }]);
});
