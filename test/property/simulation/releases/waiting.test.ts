import { expect, onTestFinished, test } from "vitest";
import { findLastGood } from "../../../../src/core/state/records/rollout-history.ts";
import { series } from "../../../support/agent/fake-external.ts";
import { nextStepText } from "../../../support/documents/next-step.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import type { Behavior } from "./pod.ts";
import { type ReleaseSettings, ReleaseWorld } from "./world.ts";

/** Installs version 1, and commits version 2, in which `db` has this behavior. */
async function release(behavior: Behavior, gate: ReleaseSettings["gate"] = "db") {
  const world = new ReleaseWorld(0, { gate, parts: ["db", "flags"], rateWindowMs: 0, replicas: 1 });
  onTestFinished(() => world.close());
  await world.wait(10_000);
  world.behaviors.set("db:2", behavior);
  world.git.commit({ db: 2, flags: 2 });
  await world.wait(12_000);
  return world;
}

const LATE_CRASH = { crash: { kind: "late-crash", afterMs: 25_000 } } as const;

test("a further pod that finds no room only pauses the rollout", async () => {
  const world = await release({});
  world.deployments.db.scale(Infinity);
  await world.wait(400_000);
  expect([world.versionOf("db"), world.records[0]?.outcome]).toEqual([2, "in-progress"]);
  expect(world.statuses[0]?.faults).toMatchObject([
    { blame: "other", evidence: expect.stringContaining("a further one finds no room") },
  ]);
});

test("a release that is paused casts no doubt on the one before it", async () => {
  const world = await release({}, "none");
  world.git.commit({ db: 3, pause: 1 });
  await world.wait(400_000);
  expect(world.records[0]?.outcome).toBe("in-progress");
  expect(world.statuses[0]?.faults ?? []).toEqual([]);
  expect([world.versionOf("db"), findLastGood(world.records)?.number]).toEqual([3, 2]);
  world.git.commit({ pause: 0 });
  await world.wait(10_000);
  world.deployments.db.onSpecChanged();
  await world.wait(60_000);
  expect([world.records[0]?.outcome, findLastGood(world.records)?.number]).toEqual([
    "succeeded",
    4,
  ]);
});

test("time without pods does not count towards stableFor", async () => {
  const world = await release(LATE_CRASH);
  world.deployments.db.scaleTo(0);
  await world.wait(200_000);
  expect([world.versionOf("flags"), world.git.promoted]).toEqual([1, -1]);
});

test("time without pods does not count towards onFailure.within", async () => {
  const world = await release(LATE_CRASH, "none");
  world.deployments.db.scaleTo(0);
  await world.wait(900_000);
  world.deployments.db.scaleTo(1);
  expect(await world.wait(600_000, () => world.versionOf("db") === 1)).toBe(true);
});

test("a check that keeps failing between passes has failed by the progress deadline", async () => {
  const world = await release({});
  for (let round = 0; round < 40 && world.versionOf("db") === 2; round += 1) {
    world.outage = round % 2 === 0 ? series(0.5) : undefined;
    await world.wait(15_000);
  }
  expect([world.versionOf("db"), world.versionOf("flags")]).toEqual([1, 1]);
});

test("if a rollback fails in the same way, neither version is blamed", async () => {
  const world = await release({}, "none");
  await world.wait(700_000);
  world.behaviors.set("db:2", LATE_CRASH);
  world.behaviors.set("db:3", LATE_CRASH);
  world.git.commit({ db: 3 });
  await world.wait(900_000);
  expect(world.statuses[0]?.faults).toMatchObject([
    { blame: "other", evidence: "both versions fail, so look elsewhere" },
  ]);
  expect(world.records[0]).toMatchObject({ trigger: "rollback", outcome: "succeeded" });
  expect(world.records[1]?.doubt?.reason).toContain("both versions fail");
  expect(findLastGood(world.records)?.number).toBe(2);
});

test.each([
  [100_000, 2],
  [900_000, 1],
])(
  "a Secret that comes after %i ms leaves version %i running",
  async (lacksSecretForMs, version) => {
    const world = await release({ lacksSecretForMs }, "none");
    await world.wait(300_000);
    expect(world.versionOf("db")).toBe(version);
  },
);

test("a release that waits for a Secret is not declared innocent", async () => {
  const world = await release({ lacksSecretForMs: 100_000 }, "none");
  await world.wait(30_000);
  const [status] = world.statuses;
  expect(status.faults).toMatchObject([{ blame: "unknown" }]);
  expect(nextStepText(status)).toMatch(/^create what.*lockstep rollback/);
});

test("a release is not blamed for a Secret that is deleted after its pods have run with it", async () => {
  const world = await release({}, "none");
  world.behaviors.set("db:2", { lacksSecretForMs: 400_000 });
  world.deployments.db.evict(1_000);
  await world.wait(450_000);
  expect([world.versionOf("db"), world.records[0]?.outcome]).toEqual([2, "succeeded"]);
});

test("an old pod may take longer to stop than the progress deadline", async () => {
  const world = await release({}, "none");
  world.deployments.db.stopMs = 300_000;
  world.git.commit({ db: 3 });
  await world.wait(330_000);
  expect([world.versionOf("db"), world.records[0]?.outcome]).toEqual([3, "succeeded"]);
});

test("a release is not blamed for what someone else adds to its pods", async () => {
  const world = await release({}, "none");
  const { db } = world.deployments;
  const live = structuredClone(world.read(db.key));
  live.metadata.managedFields.push({
    manager: "kubectl-set",
    operation: "Update",
    time: new Date(world.clock.now()).toISOString(),
    fieldsType: "FieldsV1",
    fieldsV1: { "f:spec": { "f:template": { "f:spec": { "f:hostname": {} } } } },
  });
  world.store(db.key, live);
  world.isBroken = () => true;
  db.crash();
  await world.wait(250_000);
  expect(world.statuses[0]?.faults).toMatchObject([
    { blame: "other", evidence: expect.stringContaining("kubectl-set changed its pods") },
  ]);
  expect(world.versionOf("db")).toBe(2);
});

test("a release is not blamed while the old pods fail too", async () => {
  const world = await release({}, "none");
  await world.wait(700_000);
  world.isBroken = () => true;
  world.git.commit({ db: 3 });
  await world.wait(60_000, () => world.versionOf("db") === 3);
  world.deployments.db.keepsOldPods = true;
  await world.wait(5_000);
  world.deployments.db.crash();
  await world.wait(200_000);
  world.isBroken = () => false;
  await world.wait(400_000);
  expect([world.versionOf("db"), world.records[0]?.outcome]).toEqual([3, "succeeded"]);
});

test.each([
  ['error looking up service account shop/app: serviceaccount "app" not found', 3],
  ['admission webhook "images.example" denied the request', 2],
])("pods that are refused with %j leave version %i running", async (refusal, version) => {
  const world = await release({}, "none");
  const { db } = world.deployments;
  db.refusal = refusal;
  world.git.commit({ db: 3 });
  await world.wait(300_000);
  db.refusal = undefined;
  db.onSpecChanged();
  await world.wait(60_000);
  expect([world.versionOf("db"), world.records[0]?.outcome]).toEqual([version, "succeeded"]);
});

async function installWithApi(cache = "cache") {
  const wiring = { cache, isDeclared: true, reads: "env", isJobHarmless: false } as const;
  const world = new ReleaseWorld(0, {
    gate: "none",
    parts: ["db", "api", "flags"],
    rateWindowMs: 0,
    replicas: 1,
    wiring,
  });
  onTestFinished(() => world.close());
  await world.wait(20_000);
  return world;
}

function storeService(
  world,
  { name = "cache", app = "cache", ready = false, serving = ready, ageMs = 0 },
) {
  const metadata = { name, namespace: "shop", uid: name };
  const service = { apiVersion: "v1", kind: "Service", metadata, spec: { selector: { app } } };
  const managedFields = [{ time: new Date(world.clock.now() - ageMs).toISOString() }];
  world.store(keyFrom(`Service/shop/${name}`), service);
  world.store(keyFrom(`EndpointSlice.discovery.k8s.io/shop/${name}`), {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { ...metadata, labels: { "kubernetes.io/service-name": name }, managedFields },
    endpoints: [{ conditions: { ready, serving } }],
  });
}

test.each([
  ["has lost its endpoints", 2, {}],
  ["publishes pods that are not ready", 2, { ready: true, serving: false }],
  ["is ready", 1, { ready: true }],
  ["has been empty for an hour", 1, { ageMs: 3_600_000 }],
  ["selects the crashing pods", 1, { app: "api" }],
  ["they do not name", 1, { name: "other" }],
])("crashes beside a Service outside Git that %s leave version %i", async (_, version, service) => {
  const world = await installWithApi();
  world.git.commit({ api: 2 });
  await world.wait(30_000);
  storeService(world, service);
  world.isBroken = (name) => name === "api";
  world.deployments.api.crash();
  await world.wait(250_000);
  storeService(world, { ...service, ready: true, serving: true });
  world.isBroken = () => false;
  await world.wait(400_000);
  expect(world.versionOf("api")).toBe(version);
});

test.each([
  ["cache.ext.svc", "ext", 2],
  ["cache.ext.svc", "other", 1],
  ["kubernetes.default.svc", "default", 1],
  ["cache", "shop", 1],
])(
  "crashes of a caller of %s, if Services in %s cannot be read, leave version %i",
  async (host, namespace, version) => {
    const world = await installWithApi(host);
    world.forbiddenNamespace = namespace;
    world.git.commit({ api: 2 });
    await world.wait(30_000);
    world.isBroken = (name) => name === "api";
    world.deployments.api.crash();
    await world.wait(150_000);
    world.isBroken = () => false;
    await world.wait(400_000);
    expect(world.versionOf("api")).toBe(version);
  },
);

test("a release that breaks its dependent goes back to the rollout that had just changed that dependent", async () => {
  const world = await installWithApi();
  world.git.commit({ db: 2 });
  await world.wait(30_000);
  world.isBroken = () => world.versionOf("db") === 2;
  world.deployments.db.crash();
  world.deployments.api.crash();
  await world.wait(600_000);
  expect([world.versionOf("db"), world.records[0]?.outcome]).toEqual([1, "succeeded"]);
});
