import { describe, expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { labelOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { wordsOf } from "../../../../src/core/rollout/messages/message.ts";
import {
  CLAIM,
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  live,
  PARENT,
  WITHOUT_DB,
} from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// The state ConfigMap of a stack is `agents/lockstep-<name>`.
// `child(name, spec, folder)` gives a child's Stack document and a ConfigMap named after the child.

const DB_OBJECT_IDS = ["ConfigMap/shop/db", "ConfigMap/agents/lockstep-db"];
const CLAIM_ID = "PersistentVolumeClaim/shop/data";
const SERVICE_MONITOR_TEXT =
  "{ apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: { name: m } }";

function ownerOf(agent: Parameters<typeof live>[0]): string | undefined {
  return labelOf(live(agent, "ConfigMap/shop/db"), "lockstep.dev/stack");
}

/** Runs a leader with the child `db`, and a standby. */
async function runReplicas(files: Readonly<Record<string, string>> = {}) {
  const leader = await runParent({ ...child("db"), ...files });
  const standby = runFakeManager(leader.world);
  // The standby takes over only in `failOver`.
  for (const name of leader.heldLeases) standby.foreignLeases.add(name);
  await standby.install({ prod: leader.prod });
  async function failOver(): Promise<void> {
    await leader.stop();
    leader.cluster.onRequest = () => undefined;
    standby.foreignLeases.clear();
    await standby.clock.advance(30_000);
  }
  return { leader, standby, failOver };
}

describe("after a failover", () => {
  test.each([
    "delete ConfigMap/shop/db",
    `patch ${CLAIM_ID}`,
    "delete ConfigMap/agents/lockstep-db",
  ])("the new leader finishes a removal that stopped at: %s", async (request) => {
    const { leader, standby, failOver } = await runReplicas({ "db/claim.yaml": CLAIM });
    leader.cluster.onRequest = (line) => {
      if (line === request) throw new ClusterError("unreachable", "down");
    };
    await leader.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(leader.cluster.requests).toContain(request);
    expect([leader, standby].map(({ manager }) => manager.view.statusOf("prod")?.inSync)).toEqual([
      false,
      false,
    ]);
    await failOver();
    expect([...DB_OBJECT_IDS, CLAIM_ID].filter(leader.has)).toEqual([CLAIM_ID]);
    expect(labelOf(live(leader, CLAIM_ID), "lockstep.dev/stack")).toBeUndefined();
    expect(standby.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 0 } });
  });

  test("a prune confirmation of the recorded revision does not confirm the removal", async () => {
    const { leader, standby, failOver } = await runReplicas({ "db/claim.yaml": CLAIM });
    await leader.editState("db", { confirmedPrune: leader.firstCommit });
    // Only the parent records the new commit.
    leader.cluster.onRequest = (line) => {
      if (line === "apply ConfigMap/agents/lockstep-db") throw new ClusterError("forbidden", "no");
    };
    await leader.push(WITHOUT_DB);
    // Git is down during the failover, so `db` falls back to its recorded revision. Slow requests
    // for the tip then let `db` see the new commit later than its parent does.
    const source = leader.repository("prod");
    source.error = new SourceError("unreachable", "down");
    await failOver();
    source.error = undefined;
    source.onRequest = async (line) => {
      if (line === "tip") await new Promise<void>((done) => void leader.clock.after(3_000, done));
    };
    for (const poll of standby.schedules) poll();
    const holdReasons = new Set<string | undefined>();
    for (let step = 0; step < 70; step += 1) {
      await standby.clock.advance(1_000);
      const { setup, source: tracker } = standby.stackOf("db") ?? {};
      if (setup === undefined || tracker?.desired?.revision !== leader.firstCommit) continue;
      holdReasons.add(standby.registry.children.findRemovalHold(setup.config));
    }
    expect(holdReasons).toContain(wordsOf({ code: "ParentBehind" }));
    expect(holdReasons).not.toContain(undefined);
    expect(leader.deletes()).toEqual([]);
    expect(codesOf(standby.statusOf("db")?.orphans[0]?.why)).toContain("RemovedWithData(");
  });

  test("a replica that has not fetched the revert of a removal deletes nothing", async () => {
    const { leader, standby, failOver } = await runReplicas();
    leader.cluster.onRequest = (line) => {
      if (line.startsWith("delete ")) throw new ClusterError("unreachable", "down");
    };
    await leader.push(WITHOUT_DB);
    const source = leader.repository("prod");
    source.error = new SourceError("unreachable", "down");
    leader.commit(child("db"), "Revert");
    await failOver();
    expect(DB_OBJECT_IDS.filter(leader.has)).toEqual(DB_OBJECT_IDS);
    const uid = uidOf(live(leader, "ConfigMap/shop/db"));
    source.error = undefined;
    for (const poll of standby.schedules) poll();
    await standby.clock.advance(70_000);
    expect(uidOf(live(leader, "ConfigMap/shop/db"))).toBe(uid);
    expect(standby.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 1 } });
  });
});

describe("the removal of a child", () => {
  test.each([
    ["has an invalid declaration", child("db", { sorce: {} })],
    ["is in observe mode", child("db", { mode: "observe" })],
    ["is in mode off", child("db", { mode: "off" })],
    ["depends on a stack that does not exist", child("db", { dependsOn: ["nothing"] })],
    [
      "has an invalid file",
      { ...child("db"), "db/x.yaml": "apiVersion: v1\nkind: Secret\ndata: [" },
    ],
    ["has an object of an unknown kind", { ...child("db"), "db/x.yaml": SERVICE_MONITOR_TEXT }],
  ])("completes if the child %s", async (_, files) => {
    // The child starts out either valid or not yet declared.
    for (const initialFiles of [child("db"), {}]) {
      const manager = runFakeManager();
      manager.cluster.unservedKinds.add("ServiceMonitor.monitoring.coreos.com");
      const agent = await runParent(initialFiles, {}, manager);
      await agent.push(files);
      await agent.push(WITHOUT_DB);
      await agent.clock.advance(40_000);
      expect(agent.configOf("db") && agent.statusOf("db")).toBeUndefined();
      expect(agent.has("ConfigMap/agents/lockstep-db")).toBe(false);
    }
  });

  test.each([
    ["a sibling in mode off", child("x", { mode: "off" })],
    ["a sibling that waits for a missing stack", child("x", { dependsOn: ["nothing"] })],
    ["an unknown kind in the parent", { "clusters/prod/m.yaml": SERVICE_MONITOR_TEXT }],
    [
      "an unknown kind in another parent",
      { ...child("team", PARENT), "team/m.yaml": SERVICE_MONITOR_TEXT },
    ],
  ])("is not held by %s", async (_, files) => {
    const manager = runFakeManager();
    manager.cluster.unservedKinds.add("ServiceMonitor.monitoring.coreos.com");
    const agent = await runParent({ ...child("db"), ...files }, {}, manager);
    await agent.push(WITHOUT_DB);
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual([]);
  });

  test.each([
    ["an unreadable file", "{{ template"],
    ["an unknown group", stackDocument("x", {}).replace("lockstep.dev", "example.com")],
    ["a rejected declaration", stackDocument("X", {})],
  ])("waits for %s in the parent, and names it", async (_, text) => {
    const agent = await runParent(child("db"));
    agent.cluster.unservedKinds.add("Stack.example.com");
    await agent.push({ ...WITHOUT_DB, "clusters/prod/other.yaml": text });
    expect(agent.deletes()).toEqual([]);
    expect(agent.statusOf("prod")?.children?.rejected[0]?.where).toContain(
      "clusters/prod/other.yaml",
    );
    await agent.push({ "clusters/prod/other.yaml": null });
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual([]);
  });

  test("waits for another parent that may declare the child", async () => {
    const agent = await runParent({
      ...child("team", PARENT),
      ...child("db"),
      "db/a.yaml": configMapText("db", "1", "{ lockstep.dev/prune: disabled }"),
    });
    await agent.push({ ...WITHOUT_DB, "team/db.yaml": "{{ template" });
    expect(labelOf(live(agent, "ConfigMap/shop/db"), "lockstep.dev/stack")).toBe("db");
    expect(JSON.stringify(agent.statusOf("db")?.lints)).toContain(
      wordsOf({ code: "MayBeDeclared", stack: "team" }),
    );
  });

  test.each(["push", "restart"] as const)(
    "that is itself a parent completes when its own child moves up a level, after a %s",
    async (step) => {
      const agent = await runParent({ ...child("team", PARENT), ...child("db", {}, "team") });
      const uid = uidOf(live(agent, "ConfigMap/shop/db"));
      await agent[step]({ "clusters/prod/team.yaml": null, "team/db.yaml": null, ...child("db") });
      expect(uidOf(live(agent, "ConfigMap/shop/db"))).toBe(uid);
      expect(agent.statusOf("db")).toMatchObject({ parent: "prod", inSync: true });
      expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 1 } });
    },
  );

  test("that is a parent with fewer permissions deletes nothing of its own child that moves up a level", async () => {
    const team = child("team", { ...PARENT, allow: { namespaces: ["shop"] } });
    const agent = await runParent({ ...team, ...child("db", {}, "team") });
    await agent.push({ "clusters/prod/team.yaml": null, "team/db.yaml": null, ...child("db") });
    expect(agent.deletes()).toEqual([]);
    expect(agent.statusOf("prod")?.children?.rejected[0]?.what).toContain("the name db is");
  });

  test("is undone by a revert commit, which takes over the released objects again", async () => {
    const agent = await runParent({ ...child("db"), "db/claim.yaml": CLAIM });
    const uid = uidOf(live(agent, CLAIM_ID));
    await agent.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
    await agent.push(child("db"), "Revert");
    const claim = live(agent, CLAIM_ID);
    expect([uidOf(claim), labelOf(claim, "lockstep.dev/stack")]).toEqual([uid, "db"]);
    expect(agent.statusOf("db")?.drift).toEqual([]);
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual(DB_OBJECT_IDS);
    await agent.push(WITHOUT_DB, "Remove it again");
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual(DB_OBJECT_IDS);
  });

  test("keeps the state ConfigMap while the inputs Secret cannot be read", async () => {
    const agent = await runParent(child("db"));
    const read = agent.cluster.read.bind(agent.cluster);
    agent.cluster.read = async (ref) =>
      ref.id.name === "lockstep-db-inputs"
        ? Promise.reject(new ClusterError("unreachable", "timeout"))
        : read(ref);
    await agent.push(WITHOUT_DB);
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual(["ConfigMap/agents/lockstep-db"]);
    agent.cluster.read = read;
    await agent.clock.advance(60_000);
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual([]);
  });
});

describe("a removed child keeps its objects and its state ConfigMap", () => {
  const PRUNE_DISABLED_FILES = {
    "db/a.yaml": configMapText("db", "1", "{ lockstep.dev/prune: disabled }"),
  };

  test("while it is suspended", async () => {
    const agent = await runParent({ ...child("db"), ...PRUNE_DISABLED_FILES });
    await agent.editState("db", { suspendedSince: "2026-01-01T00:00:00Z" });
    await agent.push(WITHOUT_DB);
    expect(ownerOf(agent)).toBe("db");
    await agent.editState("db", { suspendedSince: "" });
    expect(ownerOf(agent)).toBeUndefined();
  });

  test("while the newest commit, which may declare it, is invalid", async () => {
    const team = child("team", { ...PARENT, allow: { namespaces: ["shop"] } });
    const agent = await runParent({ ...team, ...child("db", {}, "team"), ...PRUNE_DISABLED_FILES });
    await agent.editState("prod", { suspendedSince: "2026-01-01T00:00:00Z" });
    await agent.push({ "clusters/prod/team.yaml": null });
    await agent.push({ ...team, "clusters/prod/x.yaml": "apiVersion: v1\nkind: Secret\ndata: [" });
    await agent.editState("prod", { suspendedSince: "" });
    expect(ownerOf(agent)).toBe("db");
  });

  test("until its renamed successor has taken over the objects", async () => {
    const agent = await runParent(child("db"));
    agent.cluster.onRequest = (line) => {
      if (line === "apply ConfigMap/shop/db") throw new ClusterError("forbidden", "no");
    };
    await agent.push({ "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }) });
    expect([ownerOf(agent), agent.has("ConfigMap/agents/lockstep-db")]).toEqual(["db", true]);
  });

  test("until its own child, which has moved away, has recorded its new parent", async () => {
    const agent = await runParent({ ...child("team", PARENT), ...child("db", {}, "team") });
    agent.cluster.onRequest = (line) => {
      if (line === "apply ConfigMap/agents/lockstep-db") throw new ClusterError("forbidden", "no");
    };
    await agent.push({ "clusters/prod/team.yaml": null, "team/db.yaml": null, ...child("db") });
    expect(agent.deletes()).toEqual(["ConfigMap/shop/team"]);
  });

  test("until a fresh list shows that it has no other object", async () => {
    const agent = await runParent(child("db"));
    agent.cluster.onRequest = (line) => {
      if (line === "list ConfigMap" && !agent.has("ConfigMap/shop/db")) {
        throw new ClusterError("unreachable", "down");
      }
    };
    await agent.push(WITHOUT_DB);
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual(["ConfigMap/agents/lockstep-db"]);
  });

  test("while its last commit, which holds the modes of its objects, is neither stored nor readable", async () => {
    const agent = await runParent(child("db"), { history: { revisions: 0 } });
    const source = agent.repository("prod");
    source.onRequest = (line) => {
      if (line === `tree ${agent.firstCommit.slice(0, 7)}`) {
        throw new SourceError("unreachable", "down");
      }
    };
    await agent.uninstall();
    // Without the stored status, the modes of the child's objects can only be read from Git.
    await agent.editState("db", { "status.json": "" });
    await agent.restart(WITHOUT_DB);
    expect([agent.has("ConfigMap/shop/db"), ownerOf(agent)]).toEqual([true, "db"]);
    source.onRequest = () => undefined;
    await agent.clock.advance(70_000);
    expect(DB_OBJECT_IDS.filter(agent.has)).toEqual([]);
  });
});
