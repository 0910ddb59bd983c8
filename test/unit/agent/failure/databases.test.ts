import { assert, expect, test } from "vitest";
import { listKeepingChildren } from "../../../../src/cli/commands/rollback/children.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, mergeAt, textAt } from "../../../../src/core/model/object/json.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runReleasingParent } from "../../../support/agent/releasing-parent.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const KIND = "MariaDB.k8s.mariadb.com";

function release(version: string, tag: string) {
  const database = {
    apiVersion: "k8s.mariadb.com/v1",
    kind: "MariaDB",
    metadata: { name: "db" },
    spec: { image: `mariadb:${version}` },
  };
  return {
    "apps/shop/db.yaml": JSON.stringify(database),
    "apps/shop/client.yaml": workload("client", tag, { "lockstep.dev/after": `${KIND}/db` }),
  };
}

async function runShop() {
  const agent = await runParentWithStatefulSets(release("11.4", "1.0.0"), {
    health: [{ kind: KIND, ready: "true" }],
  });
  return {
    ...agent,
    versions: () => [
      textAt(agent.cluster.objects.get(keyFrom(`${KIND}/shop/db`)), "spec", "image"),
      agent.tagOf("shop/client"),
    ],
  };
}

test("automatic rollbacks keep a database's version, and their revert warns of the downgrade", async () => {
  const agent = await runShop();
  for (const tag of ["2.0.9", "2.1.9"]) {
    await agent.deploy(release("11.8", tag));
    await agent.wait();
    expect(agent.versions()).toEqual(["mariadb:11.8", "1.0.0"]);
    expect(agent.statusOf("shop")?.rollout).toBe("complete");
    expect(JSON.stringify(agent.pulls().at(-1))).toMatch(/downgrades a database.*`11.8` to `11.4`/);
  }
  await agent.deploy(release("11.4", "1.0.0"));
  expect(agent.versions()).toEqual(["mariadb:11.4", "1.0.0"]);
});

test.each([
  [false, "mariadb:11.4"],
  [true, "mariadb:11.8"],
])(
  "a parent's rollback that may downgrade succeeds (downgrade refused: %s)",
  async (isRefused, image) => {
    const agent = await runShop();
    const { cluster, clock } = agent;
    await agent.deploy(release("11.8", "2.0.0"));
    const apply = cluster.apply.bind(cluster);
    cluster.apply = async (request) => {
      if (isRefused && textAt(request.body, "spec", "image") === "mariadb:11.4") {
        throw new ClusterError("invalid", "no downgrades");
      }
      return apply(request);
    };
    requestRollback(cluster, "prod", clock.now(), { allowsDowngrade: true });
    await agent.wait();
    expect(agent.versions()).toEqual([image, "1.0.0"]);
    const [child, rollback] = [agent.statusOf("shop"), agent.statusOf("prod")?.rollback];
    assert(child && rollback);
    const shown = listKeepingChildren(rollback, [child]);
    expect(shown.map(({ name }) => name)).toEqual(isRefused ? ["shop"] : []);
    expect(agent.stackOf("shop").rollouts.records[0]).toMatchObject({
      trigger: "rollback",
      outcome: "succeeded",
    });
  },
);

const CLAIM_TEMPLATE = { volumeClaimTemplates: [{ metadata: { name: "data" } }] };
const CLAIM_VOLUME = { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] };

/** A plain StatefulSet `db` with a volume claim, and its client `api`. */
function plainRelease(db: string, api: string, { isTemplate = true, pod = {} } = {}) {
  const body: JsonObject = JSON.parse(workload("db", db));
  const podSpec = Object.entries({ ...(!isTemplate && CLAIM_VOLUME), ...pod });
  const withPod = mergeAt(body, ["spec", "template", "spec"], podSpec);
  const claimed = mergeAt(withPod, ["spec"], Object.entries(isTemplate ? CLAIM_TEMPLATE : {}));
  return { "shop/db.yaml": JSON.stringify(claimed), "shop/api.yaml": workload("api", api) };
}

async function runPlainShop(isTemplate = true) {
  const agent = await runReleasingParent({ apply: { force: true } });
  await agent.wait(20);
  await agent.deploy(plainRelease("15.8", "1.0.0", { isTemplate }), 30);
  agent.node.runsMs.set("api:2.0.0", 3_000);
  return agent;
}

test.each([true, false])(
  "an automatic rollback keeps the image of a healthy workload with a claim (from a template: %s)",
  async (isTemplate) => {
    const agent = await runPlainShop(isTemplate);
    await agent.deploy(plainRelease("16.4", "2.0.0", { isTemplate }), 100);
    expect(agent.tags()).toBe("16.4 1.0.0 1.0.0");
    expect(agent.statusOf("shop")?.rollout).toBe("complete");
    expect(agent.statusOf("shop")?.lints).toContainEqual({
      where: "StatefulSet.apps/shop/db",
      code: "VersionKept",
      what: expect.stringMatching(/keeps it as it is.*volume claim.*from db:16.4 to db:15.8/),
    });
  },
);

test("a kept workload keeps its image through crashes, a new leader, its deletion and a later rollback", async () => {
  const agent = await runPlainShop();
  await agent.deploy(plainRelease("16.4", "2.0.0"), 100);
  agent.node.runsMs.set("db:16.4", 3_000);
  await agent.wait(50);
  await agent.interrupt(5);
  await agent.wait(20);
  expect(agent.tags()).toBe("16.4 1.0.0 1.0.0");

  agent.node.runsMs.delete("db:16.4");
  agent.cluster.remove("StatefulSet.apps/shop/db");
  agent.node.evict("db", 2_000);
  await agent.wait(90);
  expect(agent.tags()).toBe("16.4 1.0.0 1.0.0");

  const tweak = await agent.deploy(plainRelease("16.4", "1.1.0", { pod: { hostname: "a" } }), 2);
  agent.node.runsMs.set("db:16.4", 3_000);
  await agent.wait(100);
  expect(agent.statusOf("shop")?.rollback?.from).toBe(tweak);
  expect(agent.tags()).toBe("16.4 1.0.0 1.0.0");
});

test("a workload with a claim goes back if its own new image fails", async () => {
  const agent = await runPlainShop();
  agent.node.runsMs.set("db:16.4", 3_000);
  await agent.deploy(plainRelease("16.4", "1.1.0"), 100);
  expect(agent.tags()).toBe("15.8 1.0.0 1.0.0");
});

test.each([
  { first: "is kept by a rollback", seconds: 100, bad: ["17.1"] },
  { first: "is replaced before any rollback", seconds: 25, bad: ["17.1"] },
  { first: "is kept, and two bad ones follow", seconds: 100, bad: ["17.0", "17.1"] },
])(
  "a failing workload with a claim returns to the image that last ran well, which $first",
  async ({ bad, seconds }) => {
    const agent = await runPlainShop();
    await agent.deploy(plainRelease("16.4", "2.0.0"), seconds);
    for (const tag of bad) {
      agent.node.runsMs.set(`db:${tag}`, 3_000);
      await agent.deploy(plainRelease(tag, "1.1.0"), 30);
      expect(agent.tags()).toContain(tag);
    }
    await agent.wait(70);
    expect(agent.tags()).toBe("16.4 1.0.0 1.0.0");
    expect(agent.statusOf("shop")?.rollout).toBe("complete");

    await agent.interrupt(5);
    agent.cluster.remove("StatefulSet.apps/shop/db");
    await agent.wait(20);
    expect(agent.tags()).toBe("16.4 1.0.0 1.0.0");
  },
);

test("a failing workload with a claim does not return to an image that was replaced before it had proved itself", async () => {
  const agent = await runPlainShop();
  await agent.wait(60);
  agent.node.runsMs.set("db:16.4", 20_000).set("db:17.1", 20_000);
  await agent.deploy(plainRelease("16.4", "1.1.0"), 10);
  await agent.deploy(plainRelease("17.1", "1.1.0"), 200);
  expect(agent.tags()).toBe("15.8 1.0.0 1.0.0");
});

test("a child that goes back with its parent's automatic rollback keeps such an image too", async () => {
  const agent = await runPlainShop();
  const own = { "clusters/prod/own.yaml": configMapText("own", "bad") };
  await agent.deploy({ ...plainRelease("16.4", "1.1.0"), ...own }, 70);
  expect(agent.statusOf("shop")?.rollback?.inheritedFrom).toBe("prod");
  expect(agent.tags()).toBe("16.4 1.0.0 1.0.0");
});

test.each([
  [{}, "16.4"],
  [{ allowsDowngrade: true }, "15.8"],
])("a rollback that is requested with %j leaves such an image at %s", async (fields, tag) => {
  const agent = await runPlainShop();
  await agent.deploy(plainRelease("16.4", "1.1.0"));
  requestRollback(agent.cluster, "shop", agent.clock.now(), fields);
  await agent.wait(20);
  expect(agent.tags()).toBe(`${tag} 1.0.0 1.0.0`);
});
