import { assert, expect, test } from "vitest";
import { checkRollback } from "../../../../src/agent/operations/rollback.ts";
import { resume } from "../../../../src/cli/commands/suspend.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { parseRollback } from "../../../../src/core/state/holds/stored-rollback.ts";
import {
  chooseRollback,
  storeRollback,
} from "../../../../src/core/state/rollback/rollback-target.ts";
import { readTreeHistory } from "../../../../src/core/state/rollback/tree-history.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFailingParent } from "../../../support/agent/failing-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback, setStateText, stateText } from "../../../support/agent/pins.ts";

function app(name: string, value: string) {
  return { [`apps/${name}/a.yaml`]: configMapText("a", value) };
}

function member(name: string, value: string) {
  return { [`team/${name}/a.yaml`]: configMapText("a", value) };
}

function own(value: string) {
  return { "clusters/prod/own.yaml": configMapText("own", value) };
}

function declare(name: string, spec: JsonObject) {
  const source = { path: `apps/${name}` };
  return { [`clusters/prod/${name}.yaml`]: stackDocument(name, { source, ...spec }) };
}

/** Declares the folder `c` under this name. */
function named(name: string) {
  const spec = { source: { path: "c" }, namespace: "shop" };
  return { "clusters/prod/c.yaml": stackDocument(name, spec) };
}

/** The child `team`, with the children `x` and `y`. */
const TEAM = {
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "empty" },
    children: { folders: ["/team/*"] },
  }),
  "empty/README.md": "",
  ...member("x", "1"),
  ...member("y", "1"),
};

/** The parent `prod` with the children `a` and `b`. The cluster rejects the values "bad" and "worse". */
async function runTeams(files = {}) {
  const agent = await runFailingParent(
    { ...app("a", "1"), ...app("b", "1"), ...own("1"), ...files },
    { onFailure: {} },
  );
  function stateOf(stack: string) {
    return agent.stackOf(stack).state.current?.content ?? assert.fail();
  }
  return {
    ...agent,
    /** The outcomes of the parent's rollouts, newest first. */
    outcomes: () => readTreeHistory(stateOf("prod")).map(({ outcome }) => outcome),
    values: () => ["a/a", "b/a"].map(agent.valueOf),
    /** @returns the outcome that `lockstep rollback` reports. */
    async rollBack(stack = "prod", to?: string): Promise<string> {
      const records = readTreeHistory(stateOf(stack));
      const choice = chooseRollback({
        stack,
        to,
        records,
        current: parseRollback(stateText(agent.cluster, stack, "rollback")),
        reason: "",
        comparesContent: !["prod", "team"].includes(stack),
        nowMs: agent.clock.now(),
      });
      assert(choice.kind === "chosen");
      const { keptRollbacks, rollback } = storeRollback(choice.rollback, records, stateOf(stack));
      await agent.editState(stack, {
        rollback: JSON.stringify(rollback),
        ...(keptRollbacks && { keptRollbacks: keptRollbacks.join() }),
      });
      const progress = checkRollback(agent.stackOf(stack), choice.rollback);
      await agent.clock.advance(1_000);
      return (await progress).outcome;
    },
    async resume(stack: string): Promise<void> {
      const resumed = resume(agent.stackOf(stack));
      await agent.clock.advance(10_000);
      await resumed;
    },
  };
}

test.each([[["prod"]], [["a"]], [["prod", "a", "b"]]])(
  "a rollback outlasts the deletion of the states of %j while no agent runs, and can be resumed",
  async (stacks) => {
    const agent = await runTeams();
    await agent.push(app("a", "2"));
    expect(await agent.rollBack()).toBe("rolled-back");
    await agent.uninstall();
    for (const name of stacks) agent.cluster.remove(`ConfigMap/agents/lockstep-${name}`);
    await agent.install({ prod: agent.prod });
    expect(agent.values()).toEqual(["1", "1"]);
    await agent.resume("prod");
    expect(agent.values()).toEqual(["2", "1"]);
  },
);

test.each(["prod", "a"])(
  "a sibling's release leaves a child rolled back, until %s is resumed",
  async (stack) => {
    const agent = await runTeams();
    await agent.push(app("a", "2"));
    expect(await agent.rollBack()).toBe("rolled-back");
    await agent.push(app("b", "2"));
    await agent.restart(app("b", "3"));
    expect(agent.values()).toEqual(["1", "3"]);
    expect(agent.stackOf("a").health.isRolledBack).toBe(true);
    await agent.resume(stack);
    expect(agent.values()).toEqual(["2", "3"]);
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  },
);

test("a child that the undone commit did not change is not rolled back", async () => {
  const agent = await runTeams();
  await agent.push(app("a", "2"));
  await agent.rollBack();
  expect(agent.statusOf("b")?.inSync).toBe(true);
});

test("a child's release leaves the parent's own objects rolled back, until Git changes those", async () => {
  const agent = await runTeams();
  await agent.push({ ...own("2"), ...app("a", "2") });
  await agent.rollBack();
  await agent.push({ ...app("b", "2"), ...app("c", "1") });
  await agent.restart();
  expect(["shop/own", "b/a", "c/a"].map(agent.valueOf)).toEqual(["1", "2", "1"]);
  await agent.push(own("3"));
  expect(["shop/own", "a/a"].map(agent.valueOf)).toEqual(["3", "1"]);
});

test("beside a broken sibling, a child goes back by one release", async () => {
  const agent = await runTeams();
  await agent.pushAndWait(app("a", "bad"));
  for (const value of ["1.1", "1.2", "1.3"]) await agent.pushAndWait(app("b", value));
  expect(await agent.rollBack()).toBe("rolled-back");
  expect(agent.values()).toEqual(["1", "1.2"]);
  expect(describeState(agent.stackOf("prod").status).text).toMatch(/^rolled back to/);
});

test("a child goes back by one release, although its sibling failed each of those commits", async () => {
  const agent = await runTeams();
  await agent.pushAndWait({ ...app("a", "bad"), ...app("b", "1.1") });
  await agent.pushAndWait({ ...app("a", "worse"), ...app("b", "1.2") });
  await agent.rollBack();
  expect(agent.values()).toEqual(["1", "1.1"]);
});

test("a child that has gone back by itself does not return to that release with its parent", async () => {
  const agent = await runTeams();
  await agent.pushAndWait({ ...app("a", "bad"), ...app("b", "1.1") });
  await agent.pushAndWait(app("b", "1.2"));
  await agent.rollBack("b");
  await agent.rollBack();
  expect(agent.values()).toEqual(["1", "1.1"]);
});

test("a child that was added while its sibling was failing goes back by one release, and stays", async () => {
  const agent = await runTeams();
  await agent.pushAndWait({ ...app("a", "bad"), ...app("c", "1") });
  await agent.pushAndWait(app("c", "2"));
  await agent.rollBack();
  expect(["a/a", "c/a"].map(agent.valueOf)).toEqual(["1", "1"]);
});

test("a child that was renamed while its sibling was failing goes back by one release, under its new name", async () => {
  const agent = await runTeams({ ...named("old"), "c/a.yaml": configMapText("a", "1") });
  await agent.pushAndWait({
    ...app("a", "bad"),
    ...named("new"),
    "c/a.yaml": configMapText("a", "2"),
  });
  await agent.pushAndWait({ "c/a.yaml": configMapText("a", "3") });
  expect(await agent.rollBack()).toBe("rolled-back");
  expect(agent.valueOf("shop/a")).toBe("2");
});

test("a second rollback of the parent undoes only the newer release, and so does its end", async () => {
  const agent = await runTeams();
  await agent.push(app("a", "2"));
  await agent.rollBack();
  await agent.push(app("b", "2"));
  await agent.push(app("b", "3"));
  expect(await agent.rollBack()).toBe("rolled-back");
  expect(agent.values()).toEqual(["1", "2"]);
  await agent.resume("prod");
  expect(agent.values()).toEqual(["1", "3"]);
});

const TYPO = { "clusters/prod/own.yaml": "kind: [" };

test("while a parent holds back its own objects, each further rollback undoes one release", async () => {
  const agent = await runTeams();
  await agent.push({ ...own("2"), ...app("a", "2") });
  await agent.rollBack();
  for (const value of ["2", "3"]) await agent.push(app("b", value));
  expect(await agent.rollBack()).toBe("rolled-back");
  await agent.restart();
  expect(["shop/own", "a/a", "b/a"].map(agent.valueOf)).toEqual(["1", "1", "2"]);
  await agent.push(app("b", "4"));
  await agent.rollBack();
  expect(["shop/own", "a/a", "b/a"].map(agent.valueOf)).toEqual(["1", "1", "2"]);
});

test("an invalid parent's rollback undoes the newest release of its children, and no earlier one", async () => {
  const agent = await runTeams();
  await agent.push(own("2"));
  await agent.push({ ...TYPO, ...app("a", "2") });
  const fromChange = await agent.push(app("b", "2"));
  expect(await agent.rollBack()).toBe("rolled-back");
  expect(agent.statusOf("prod")?.rollback).toMatchObject({ fromChange });
  await agent.push(own("2"));
  expect(["shop/own", "a/a", "b/a"].map(agent.valueOf)).toEqual(["2", "2", "1"]);
});

test("a further rollback removes a child that its commit added, and keeps the earlier changes", async () => {
  const agent = await runTeams();
  await agent.push(own("2"));
  await agent.rollBack();
  await agent.push({ "apps/a/a.yaml": null, ...app("c", "1") });
  await agent.push(app("d", "1"));
  await agent.rollBack();
  await agent.clock.advance(60_000);
  expect(["a/a", "c/a", "d/a"].map(agent.valueOf)).toEqual([undefined, "1", undefined]);
});

test("the repair of a parent's typo does not end the rollback of a child's addition", async () => {
  const agent = await runTeams();
  await agent.push(TYPO);
  await agent.push(app("c", "1"));
  await agent.rollBack();
  await agent.pushAndWait(own("1"));
  expect(agent.valueOf("c/a")).toBeUndefined();
  await agent.pushAndWait(app("c", "2"));
  expect(agent.valueOf("c/a")).toBe("2");
});

test("a child whose removal waits for its invalid parent stays out of a later rollback", async () => {
  const source = { path: "extra" };
  const agent = await runTeams({
    ...declare("x", { source }),
    "extra/a.yaml": configMapText("x", "1"),
  });
  await agent.push(TYPO);
  await agent.push({ "clusters/prod/x.yaml": null, ...app("c", "1") });
  await agent.push(app("b", "2"));
  expect(await agent.rollBack()).toBe("rolled-back");
  expect(agent.statusOf("x")?.rollback).toBeUndefined();
});

test("an invalid parent records no rollout of its last valid commit after its children's", async () => {
  const agent = await runTeams();
  await agent.pushAndWait(app("a", "bad"));
  await agent.push({ "README.md": "" });
  await agent.pushAndWait({ ...TYPO, ...app("a", "2") });
  await agent.rollBack();
  expect(agent.values()).toEqual(["1", "1"]);
});

test("a child whose declaration changed before the target stays out of a further rollback", async () => {
  const agent = await runTeams();
  await agent.push({
    ...TYPO,
    ...declare("a", { substitute: { vars: { x: "1" } } }),
    ...app("a", "2"),
  });
  await agent.editState("a", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  await agent.push({ ...app("a", "3"), ...app("b", "2") });
  await agent.push(app("b", "3"));
  await agent.rollBack();
  await agent.editState("a", { suspendedSince: "" });
  expect(agent.values()).toEqual(["3", "2"]);
});

test("a parent's rollback has not succeeded until a suspended child has gone back", async () => {
  const agent = await runTeams();
  await agent.push({ ...app("a", "2"), ...app("b", "2") });
  await agent.editState("a", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  expect(await agent.rollBack()).toBe("suspended");
  expect(agent.outcomes()[0]).toBe("in-progress");
  await agent.editState("a", { suspendedSince: "" });
  expect(agent.outcomes()[0]).toBe("succeeded");
});

test("suspending a child that has failed does not make its parent's rollout succeed", async () => {
  const agent = await runTeams();
  await agent.pushAndWait(app("a", "bad"));
  await agent.editState("a", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  expect(agent.outcomes()[0]).toBe("failed");
});

test("an invalid parent's history follows the records of its children", async () => {
  const agent = await runTeams();
  await agent.pushAndWait({ ...TYPO, ...app("a", "bad") });
  await agent.push(app("b", "2"));
  expect(agent.outcomes()).toEqual(["succeeded", "failed", "succeeded"]);
  await agent.push(own("2"));
  expect(agent.outcomes()).toEqual(["succeeded", "succeeded", "failed", "succeeded"]);
});

test("a parent is rolled back automatically after its children have gone ahead of it", async () => {
  const files = { ...app("a", "1"), ...own("1") };
  const agent = await runFailingParent(files);
  await agent.push({ ...TYPO, ...app("a", "2") });
  await agent.pushAndWait(own("bad"));
  expect(agent.statusOf("prod")?.rollback?.automatic).toBe(true);
  expect(agent.valueOf("a/a")).toBe("2");
});

test("the root's rollback undoes a grandchild's release while the parent between them is held back", async () => {
  const agent = await runTeams(TEAM);
  await agent.push({ "empty/own.yaml": configMapText("team", "1") });
  await agent.rollBack("team");
  await agent.push(member("x", "2"));
  await agent.push(member("y", "2"));
  await agent.rollBack();
  expect(["x/a", "y/a"].map(agent.valueOf)).toEqual(["2", "1"]);
  expect(agent.stackOf("team").health.isRolledBack).toBe(true);
});

test("children follow when the parent's rollback gets another target", async () => {
  const agent = await runTeams();
  const second = await agent.push(app("a", "2"));
  await agent.push(app("b", "2"));
  await agent.rollBack("prod", agent.firstCommit);
  expect(agent.values()).toEqual(["1", "1"]);
  await agent.rollBack("prod", second);
  expect(agent.values()).toEqual(["2", "1"]);
});

test("a child never goes back to a commit that it missed while it was suspended", async () => {
  const agent = await runTeams();
  await agent.editState("b", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  await agent.push({ ...app("a", "2"), ...app("b", "missed") });
  await agent.push({ ...app("a", "3"), ...app("b", "3") });
  await agent.editState("b", { suspendedSince: "" });
  await agent.rollBack();
  expect(agent.values()).toEqual(["2", "1"]);
});

test("a child that waited for the undone release does not go on to its own part of it", async () => {
  const agent = await runTeams(declare("b", { dependsOn: ["a"] }));
  await agent.pushAndWait({ ...app("a", "bad"), ...app("b", "2") });
  await agent.rollBack();
  await agent.push(app("a", "3"));
  expect(agent.values()).toEqual(["3", "1"]);
});

test("a change that waited since before the target is not held by the rollback", async () => {
  const agent = await runTeams();
  await agent.editState("b", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  await agent.push({ ...app("a", "2"), ...app("b", "2") });
  await agent.push(app("a", "3"));
  await agent.rollBack();
  await agent.editState("b", { suspendedSince: "" });
  expect(agent.values()).toEqual(["2", "2"]);
});

test("a child that moved to another namespace goes back with its declaration, and stays", async () => {
  const agent = await runTeams();
  await agent.push(declare("a", { namespace: "moved", createNamespace: true }));
  await agent.rollBack();
  await agent.push(app("b", "2"));
  await agent.restart();
  expect(["a/a", "moved/a", "b/a"].map(agent.valueOf)).toEqual(["1", undefined, "2"]);
});

test("a change of a moved child ends its rollback, although the parent's own stays", async () => {
  const agent = await runTeams();
  await agent.push({ ...declare("a", { namespace: "moved", createNamespace: true }), ...own("2") });
  await agent.rollBack();
  await agent.push(app("a", "2"));
  expect(["moved/a", "shop/own"].map(agent.valueOf)).toEqual(["2", "1"]);
});

test("while a sibling with children is rolled back, a child prunes", async () => {
  const agent = await runTeams({ ...TEAM, "apps/b/old.yaml": configMapText("old", "1") });
  await agent.push({ "empty/own.yaml": configMapText("team", "1") });
  await agent.rollBack("team");
  await agent.push({ "apps/b/old.yaml": null });
  expect(agent.has("ConfigMap/b/old")).toBe(false);
});

test("a child that was only resumed since the target stays as it is", async () => {
  const agent = await runTeams();
  await agent.push(app("a", "2"));
  await agent.rollBack("a");
  await agent.push(app("b", "2"));
  await agent.resume("a");
  await agent.push(app("b", "3"));
  await agent.rollBack();
  expect(agent.values()).toEqual(["2", "2"]);
});

test("an unchanged child with children stays out of a rollback that waited for the agent", async () => {
  const agent = await runTeams(TEAM);
  await agent.push(app("a", "2"));
  await agent.uninstall();
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.restart();
  expect([agent.valueOf("a/a"), agent.statusOf("team")?.inSync]).toEqual(["1", true]);
});

test("a rollback uses up the approval of the release that it undoes", async () => {
  const agent = await runTeams(declare("a", { apply: { manual: true } }));
  await agent.editState("a", { requestedSync: agent.firstCommit });
  const commit = await agent.push({ ...app("a", "2"), "apps/a/b.yaml": configMapText("b", "bad") });
  setStateText(agent.cluster, "a", "requestedSync", commit);
  await agent.clock.advance(1_000);
  requestRollback(agent.cluster, "a", agent.clock.now());
  await agent.clock.advance(1_000);
  await agent.resume("a");
  expect(agent.valueOf("a/a")).toBe("1");
});

test("an approval that waits for the end of a rollback outlasts a sibling's commit", async () => {
  const agent = await runTeams(declare("a", { apply: { manual: true } }));
  await agent.editState("a", { requestedSync: agent.firstCommit });
  await agent.editState("a", { requestedSync: await agent.push(app("a", "2")) });
  await agent.rollBack("a");
  const waiting = await agent.push({ "apps/a/b.yaml": configMapText("b", "1") });
  await agent.editState("a", { requestedSync: waiting });
  await agent.pushAndWait(app("b", "2"));
  await agent.resume("a");
  expect(agent.valueOf("a/a")).toBe("2");
});

test("a grandchild stays rolled back while its sibling releases, until the root is resumed", async () => {
  const agent = await runTeams(TEAM);
  await agent.push(member("x", "2"));
  expect(await agent.rollBack()).toBe("rolled-back");
  await agent.push(member("y", "2"));
  await agent.restart();
  expect(["x/a", "y/a"].map(agent.valueOf)).toEqual(["1", "2"]);
  await agent.resume("prod");
  expect(agent.valueOf("x/a")).toBe("2");
});
