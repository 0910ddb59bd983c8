import { expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../../src/core/model/base/errors.ts";
import { parseRollouts } from "../../../../../src/core/state/records/rollout-history.ts";
import { backUp, emptyNamespace, restore } from "../../../../support/agent/backups.ts";
import { child, live } from "../../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, stateText } from "../../../../support/agent/pins.ts";

const VERSION_1 = {
  "clusters/prod/keep.yaml": configMapText("keep", "1"),
  "clusters/prod/own.yaml": configMapText("own", "1"),
  "apps/cron/a.yaml": configMapText("a", "1"),
  "apps/web/db.yaml": configMapText("db", "1"),
  "apps/web/worker.yaml": configMapText("worker", "1"),
};
/** Only the child `web` has objects of this commit. The child `cron` is removed. */
const VERSION_2 = {
  "clusters/prod/own.yaml": null,
  "apps/cron/a.yaml": null,
  "apps/web/db.yaml": configMapText("db", "2"),
  "apps/web/worker.yaml": null,
  "apps/web/new.yaml": configMapText("new", "2"),
};
const OUTAGE = new SourceError("unreachable", "Git is down");

async function run(files = VERSION_1) {
  const agent = await runParent(files);
  await agent.clock.advance(10_000);
  return {
    ...agent,
    git: agent.repository("prod"),
    /** The in-memory cluster gives every write the same time. */
    dateLastWrite(id) {
      const object = structuredClone(live(agent, id));
      object.metadata.managedFields[0].time = new Date(agent.clock.now()).toISOString();
      agent.cluster.put(object);
    },
    /** Backs up the agent's namespace, lets something happen, and restores the backup. */
    async restoreStateAfter(action) {
      const backup = backUp(agent.cluster, "agents");
      await action();
      await agent.clock.advance(30_000);
      await agent.uninstall();
      emptyNamespace(agent.cluster, "agents");
      restore(agent.cluster, backup);
    },
    /** @returns the writes to managed objects. */
    async start(changes = {}) {
      const writes = [];
      agent.cluster.onRequest = (line) => {
        if (/^(apply|delete) ConfigMap\/(?!agents)/.test(line)) writes.push(line);
      };
      await agent.restart(changes);
      await agent.clock.advance(60_000);
      return writes;
    },
  };
}

test.each([
  ["Git is down", { error: OUTAGE }, {}],
  ["the tip is invalid", {}, { "clusters/prod/bad.yaml": "{ apiVersion: v1, kind: Secret }" }],
])("a stale state writes nothing while %s, even after a restart", async (_, fault, files) => {
  const agent = await run();
  await agent.editState("web", { confirmedPrune: agent.firstCommit });
  await agent.restoreStateAfter(async () => agent.push(VERSION_2));
  Object.assign(agent.git, fault);
  expect(await agent.start(files)).toEqual([]);
  expect(agent.statusOf("cron").objects.at(-1).blockers).toMatchObject([{ reason: "StaleState" }]);
  expect(await agent.start()).toEqual([]);
});

test.each(["before", "after"])(
  "a child that is renamed %s the restore does not return to its former name's last good commit",
  async (time) => {
    const agent = await run(child("db"));
    const invalidRename = {
      "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }),
      "db/bad.yaml": "{ apiVersion: v1, kind: Secret }",
    };
    await agent.restoreStateAfter(async () => {
      await agent.push({ "db/a.yaml": configMapText("db", "2") });
      if (time === "before") await agent.push(invalidRename);
      agent.dateLastWrite("ConfigMap/shop/db");
    });
    expect(await agent.start(invalidRename)).toEqual([]);
    expect(await agent.start()).toEqual([]);
    await agent.push({ "db/bad.yaml": null });
    await agent.clock.advance(30_000);
    expect([liveValue(agent.cluster, "shop/db"), agent.statusOf("prod").inSync]).toEqual([
      "2",
      true,
    ]);
  },
);

test("a deleted object whose change is held is not recreated as a stale state knows it", async () => {
  const agent = await run();
  await agent.restoreStateAfter(async () => agent.push(VERSION_2));
  agent.cluster.objects.delete("ConfigMap/web/db");
  const held = configMapText("db", "3", "{ lockstep.dev/after: ConfigMap/web/late@exists }");
  expect(await agent.start({ "apps/web/db.yaml": held })).not.toContain("apply ConfigMap/web/db");
  await agent.push({ "apps/web/late.yaml": configMapText("late", "1") });
  expect(liveValue(agent.cluster, "web/db")).toBe("3");
});

/** The agent writes `db`, and dies before it stores its status. Then these ConfigMaps are deleted. */
async function crashAndDelete(...names) {
  const agent = await run();
  const gate = "{ lockstep.dev/after: ConfigMap/web/gate@exists }";
  await agent.push({ "apps/web/db.yaml": configMapText("db", "2", gate) });
  await agent.clock.advance(5_000);
  let beforeWrite = [];
  agent.cluster.onRequest = (line) => {
    if (line === "apply ConfigMap/web/db") beforeWrite = backUp(agent.cluster, "agents");
  };
  agent.cluster.put({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "web", name: "gate" },
  });
  await agent.clock.advance(30_000);
  expect(liveValue(agent.cluster, "web/db")).toBe("2");
  await agent.uninstall();
  for (const each of beforeWrite) agent.cluster.put(each);
  for (const name of names) agent.cluster.objects.delete(`ConfigMap/web/${name}`);
  return agent;
}

test("an object that is deleted after a crash is not recreated as the outdated status knows it", async () => {
  const agent = await crashAndDelete("db", "gate", "worker");
  expect(await agent.start()).toEqual(["apply ConfigMap/web/worker"]);
});

test("an object that is deleted after a crash gets the new version without Git", async () => {
  const agent = await crashAndDelete("db");
  agent.git.error = OUTAGE;
  expect(await agent.start()).toEqual(["apply ConfigMap/web/db"]);
  expect(liveValue(agent.cluster, "web/db")).toBe("2");
});

test("a stalled child keeps its failure while a new agent waits for the other stacks", async () => {
  const agent = await run();
  const answers = [];
  let isSlow = false;
  agent.cluster.onRequest = async (line) => {
    if (/^(apply|dry-run) ConfigMap\/web\/db/.test(line)) throw new ClusterError("invalid", "no");
    if (isSlow && line.includes("lockstep-cron")) {
      await new Promise((resolve) => void answers.push(resolve));
    }
  };
  await agent.push({ "apps/web/db.yaml": configMapText("db", "2") });
  await agent.clock.advance(30_000);
  await agent.uninstall();
  agent.git.error = OUTAGE;
  isSlow = true;
  await agent.restart();
  await agent.clock.advance(8_000);
  const db = agent.statusOf("web").objects.find(({ id }) => id === "ConfigMap/web/db");
  isSlow = false;
  for (const answer of answers) answer();
  expect(db).toMatchObject({
    phase: "Stalled",
    cause: { reason: "invalid" },
    blockers: [{ reason: "StaleState" }],
  });
});

test("a stale state writes nothing while Git is slow", async () => {
  const agent = await run();
  await agent.restoreStateAfter(async () => agent.push(VERSION_2));
  const answers = [];
  agent.git.onRequest = async () => new Promise((resolve) => void answers.push(resolve));
  const writes = await agent.start();
  agent.git.onRequest = () => undefined;
  for (const answer of answers) answer();
  await agent.clock.advance(60_000);
  expect([writes, agent.statusOf("prod").inSync]).toEqual([[], true]);
});

test("an object of a kind that the state does not know shows that it is stale", async () => {
  const agent = await run();
  const account = "{ apiVersion: v1, kind: ServiceAccount, metadata: { name: new } }";
  await agent.restoreStateAfter(async () => {
    await agent.push({ "apps/web/worker.yaml": account });
    agent.dateLastWrite("ServiceAccount/web/new");
  });
  agent.git.error = OUTAGE;
  expect(await agent.start()).toEqual([]);
});

test("the release that a stale state has missed gets a rollout, and can be rolled back", async () => {
  const agent = await run();
  await agent.restoreStateAfter(async () =>
    agent.push({ "apps/web/db.yaml": configMapText("db", "2") }),
  );
  expect(await agent.start()).toEqual([]);
  for (const name of ["prod", "web"]) {
    const [newest] = parseRollouts(stateText(agent.cluster, name, "rollouts"));
    expect(newest).toMatchObject({ commit: agent.git.tip, outcome: "succeeded" });
  }
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.clock.advance(30_000);
  expect(liveValue(agent.cluster, "web/db")).toBe("1");
});

test("the hold ends with the tip, and does not return in the next outage", async () => {
  const agent = await run();
  await agent.restoreStateAfter(async () => agent.push(VERSION_2));
  agent.git.error = OUTAGE;
  const writes = await agent.start();
  agent.git.error = undefined;
  await agent.push({});
  await agent.clock.advance(60_000);
  expect([writes, agent.statusOf("prod").inSync]).toEqual([[], true]);

  await agent.uninstall();
  agent.git.error = OUTAGE;
  agent.cluster.remove("ConfigMap/web/new");
  expect(await agent.start()).toEqual(["apply ConfigMap/web/new"]);
});

test.each(["prod", "web"])(
  "a rollback of %s that has since ended is not repeated",
  async (name) => {
    const agent = await run();
    await agent.push({ "apps/web/db.yaml": configMapText("db", "bad") });
    requestRollback(agent.cluster, name, agent.clock.now());
    await agent.clock.advance(30_000);
    expect(liveValue(agent.cluster, "web/db")).toBe("1");
    await agent.restoreStateAfter(async () => agent.push(VERSION_2));
    agent.git.error = OUTAGE;
    expect(await agent.start()).toEqual([]);
    agent.git.error = undefined;
    expect(await agent.start()).toEqual([]);
    expect(stateText(agent.cluster, name, "rollback")).toBe("");
    expect(agent.statusOf("prod").inSync).toBe(true);
  },
);

test("a current state creates deleted objects without Git, even beside older ones", async () => {
  const agent = await run();
  const older = live(agent, "ConfigMap/web/db");
  await agent.push(VERSION_2);
  await agent.clock.advance(30_000);
  await agent.restoreStateAfter(() => undefined);
  emptyNamespace(agent.cluster, "web");
  restore(agent.cluster, [older]);
  agent.git.error = OUTAGE;
  expect(await agent.start()).toContain("apply ConfigMap/web/new");
});

test.each([
  ["an object", "apps/web/worker.yaml"],
  ["a child", "apps/cron/a.yaml"],
])("a stale state does not bring back %s, if its removal was the only change", async (_, file) => {
  const agent = await run();
  await agent.restoreStateAfter(async () => agent.push({ [file]: null }));
  agent.git.error = OUTAGE;
  expect([await agent.start(), await agent.start()]).toEqual([[], []]);
});

test("a restored state fills an empty cluster without Git", async () => {
  const agent = await run();
  await agent.restoreStateAfter(() => undefined);
  for (const namespace of ["shop", "cron", "web"]) emptyNamespace(agent.cluster, namespace);
  agent.git.error = OUTAGE;
  expect(await agent.start()).toContain("apply ConfigMap/web/worker");
});

test("an orphan of a kind that the restored state does not know is pruned", async () => {
  const agent = await run();
  const account = "{ apiVersion: v1, kind: ServiceAccount, metadata: { name: new } }";
  await agent.restoreStateAfter(async () => agent.push({ "apps/web/account.yaml": account }));
  await agent.start({ "apps/web/account.yaml": null });
  expect(agent.has("ServiceAccount/web/new")).toBe(false);
});
