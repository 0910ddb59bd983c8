import { describe, expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import { ConfiguredStacks } from "../../../../src/agent/runtime/configured-stacks.ts";
import { objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { argoHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.

const FILES = {
  "apps/a/a.yaml": configMapText("a", "1"),
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { from: ["lockstep"] },
  }),
  "team/db.yaml": stackDocument("db", { source: { path: "db" } }),
  "db/db.yaml": configMapText("db", "1"),
};

const CHANGES = {
  "apps/a/a.yaml": configMapText("a", "2"),
  "apps/new/new.yaml": configMapText("new", "2"),
  "db/db.yaml": configMapText("db", "2"),
};

async function runParentWithChildren() {
  const agent = await runParent(FILES);
  return {
    ...agent,
    values: () =>
      ["a/a", "new/new", "shop/db"].map((id) =>
        textAt(agent.cluster.objects.get(keyFrom(`ConfigMap/${id}`)), "data", "x"),
      ),
    /** Suspends a stack from another process, as `lockstep suspend` does. Without `suspension`, resumes it. */
    setSuspension: async (name: string, suspension?: { reason: string; until: string }) => {
      const config = agent.configOf(name);
      if (config === undefined) throw new Error(`no stack ${name}`);
      const stacks = new ConfiguredStacks([config]);
      const { reconciler } = openFakeStack({
        reuseFrom: { ...openFakeStack(), cluster: agent.cluster, clock: agent.clock },
        managed: { config, stacks, sourceOf: () => agent.repository("prod") },
      });
      await suspendStack(reconciler, suspension);
      await agent.clock.advance(1_000);
    },
  };
}

const SUSPENSION = { reason: "freeze", until: "" };

test("a suspended parent stops all its descendants, including new ones, until it is resumed", async () => {
  const agent = await runParentWithChildren();
  await agent.setSuspension("prod", SUSPENSION);
  expect(agent.statusOf("db")?.suspended?.reason).toBe("stack prod above it is suspended (freeze)");
  await agent.push(CHANGES);
  expect(agent.values()).toEqual(["1", undefined, "1"]);
  expect(agent.statusOf("new")).toMatchObject({ inSync: false, suspended: { until: "" } });

  await agent.setSuspension("prod");
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual(["2", "2", "2"]);
  expect(agent.statusOf("db")?.suspended).toBeUndefined();
});

test("a child with its own suspension stays suspended when its parent is resumed", async () => {
  const agent = await runParentWithChildren();
  await agent.setSuspension("team", SUSPENSION);
  await agent.setSuspension("prod", SUSPENSION);
  await agent.setSuspension("prod");
  await agent.push(CHANGES);
  expect(agent.values()).toEqual(["2", "2", "1"]);
});

test("the children resume when the parent's suspension expires", async () => {
  const agent = await runParentWithChildren();
  const until = new Date(agent.clock.now() + 30_000).toISOString();
  await agent.setSuspension("prod", { reason: "", until });
  await agent.push(CHANGES);
  expect(agent.values()).toEqual(["1", undefined, "1"]);
  await agent.clock.advance(30_000);
  expect(agent.values()).toEqual(["2", "2", "2"]);
});

test("a suspended child stays suspended after a rename, until its former name is resumed", async () => {
  const agent = await runParentWithChildren();
  await agent.setSuspension("db", SUSPENSION);
  await agent.push({ ...CHANGES, "team/db.yaml": stackDocument("pg", { source: { path: "db" } }) });
  expect(agent.values()).toEqual(["2", "2", "1"]);
  expect(agent.statusOf("pg")?.suspended?.reason).toContain("stack db, which it replaces");
  await agent.setSuspension("db");
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual(["2", "2", "2"]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a child that is renamed while it is suspended does not run its hook again", async () => {
  const agent = await runParentWithChildren();
  const hook = hookJob("migrate", argoHook("PreSync", "HookSucceeded"));
  await agent.push({ "db/job.yaml": JSON.stringify(hook) });
  const job = agent.cluster.objects.get(keyFrom("Job.batch/shop/migrate"));
  const status = { conditions: [{ type: "Complete", status: "True" }] };
  const metadata = { ...objectAt(job, "metadata"), resourceVersion: "1000000" };
  agent.cluster.put({ ...job, metadata, status });
  await agent.clock.advance(10_000);
  await agent.setSuspension("db", SUSPENSION);
  await agent.push({ "team/db.yaml": stackDocument("pg", { source: { path: "db" } }) });
  await agent.setSuspension("db");
  await agent.clock.advance(10_000);
  expect(agent.has("Job.batch/shop/migrate")).toBe(false);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

describe("a suspension survives a move", () => {
  const PARENT = { children: { from: ["lockstep"] } };
  const OTHER_PARENT = {
    "clusters/prod/other.yaml": stackDocument("other", { source: { path: "other" }, ...PARENT }),
    "other/README.md": "",
  };
  const WITHOUT_DB = { "team/db.yaml": null, "team/README.md": "" };
  const DB = { source: { path: "db" } };

  /** Columns: title, the suspended stack, the commit, the stack that has the object afterwards. */
  test.each<[string, string, Record<string, string | null>, string]>([
    [
      "of a child to another parent",
      "team",
      { ...WITHOUT_DB, "other/db.yaml": stackDocument("db", DB) },
      "db",
    ],
    [
      "of a child out of a parent that is removed",
      "team",
      { "clusters/prod/team.yaml": null, "other/db.yaml": stackDocument("db", DB) },
      "db",
    ],
    [
      "of a child with a rename",
      "team",
      { ...WITHOUT_DB, "other/db.yaml": stackDocument("pg", DB) },
      "pg",
    ],
    [
      "to another name and path",
      "db",
      {
        "team/db.yaml": stackDocument("pg", { source: { path: "pg" } }),
        "pg/db.yaml": configMapText("db", "2"),
      },
      "pg",
    ],
    [
      "of the parent to another name",
      "team",
      { "clusters/prod/team.yaml": stackDocument("crew", { source: { path: "team" }, ...PARENT }) },
      "db",
    ],
  ])("%s, and a restart", async (_, suspended, changes, successor) => {
    const agent = await runParentWithChildren();
    await agent.push(OTHER_PARENT);
    await agent.setSuspension(suspended, SUSPENSION);
    await agent.push({ "db/db.yaml": configMapText("db", "2"), ...changes });
    await agent.restart();
    await agent.clock.advance(10_000);
    expect(agent.values()[2]).toBe("1");
    expect(agent.statusOf(successor)?.suspended?.reason).toContain(`lockstep resume ${suspended}`);

    await agent.setSuspension(suspended);
    await agent.clock.advance(40_000);
    expect(agent.values()[2]).toBe("2");
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("of a child's own children, and of one that happens while the agent is stopped", async () => {
    const agent = await runParentWithChildren();
    const middle = stackDocument("middle", { source: { path: "middle" }, ...PARENT });
    const nested = { "team/middle.yaml": middle, "middle/db.yaml": stackDocument("db", DB) };
    await agent.push({ ...OTHER_PARENT, ...WITHOUT_DB, ...nested });
    await agent.setSuspension("team", SUSPENSION);
    await agent.restart({ ...CHANGES, "team/middle.yaml": null, "other/middle.yaml": middle });
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual(["2", "2", "1"]);
  });

  test("of a folder, whose objects are not created in the new namespace", async () => {
    const agent = await runParentWithChildren();
    await agent.setSuspension("a", SUSPENSION);
    await agent.push({ "apps/a/a.yaml": null, "apps/b/a.yaml": configMapText("a", "1") });
    expect(agent.has("ConfigMap/b/a")).toBe(false);
    await agent.setSuspension("a");
    await agent.clock.advance(10_000);
    expect(["a/a", "b/a"].map((id) => agent.has(`ConfigMap/${id}`))).toEqual([false, true]);
  });

  test("of an object to a stack that is already running", async () => {
    const agent = await runParentWithChildren();
    await agent.setSuspension("db", SUSPENSION);
    await agent.push({
      "db/db.yaml": configMapText("other", "1"),
      "clusters/prod/db.yaml": configMapText("db", "2"),
    });
    expect(agent.values()[2]).toBe("1");
    expect(JSON.stringify(agent.statusOf("prod")?.objects)).toContain("suspension of db");
    await agent.setSuspension("db");
    await agent.clock.advance(10_000);
    expect(agent.values()[2]).toBe("2");
  });

  test("but a later suspension of the former parent does not apply", async () => {
    const agent = await runParentWithChildren();
    await agent.setSuspension("team", SUSPENSION);
    await agent.push({ ...OTHER_PARENT, ...WITHOUT_DB, "other/db.yaml": stackDocument("db", DB) });
    await agent.setSuspension("team");
    await agent.setSuspension("team", SUSPENSION);
    await agent.push(CHANGES);
    expect(agent.values()[2]).toBe("2");
  });

  test("but does not pass to a new copy of a child that stays", async () => {
    const agent = await runParentWithChildren();
    await agent.setSuspension("a", SUSPENSION);
    await agent.push({ "apps/b/a.yaml": configMapText("a", "1") });
    expect(agent.has("ConfigMap/b/a")).toBe(true);
  });
});
