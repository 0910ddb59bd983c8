import { expect, test } from "vitest";
import { SourceError } from "../../../../../src/core/model/base/errors.ts";
import {
  CHART,
  CHART_RENDERER,
  SOURCE_WITH_CHARTS,
} from "../../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, setStateText } from "../../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";
import { runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";

function dbChartAt(version: string) {
  const helm = { chart: { ...CHART, version }, releaseName: "db", values: { x: "{{version}}" } };
  return { "clusters/prod/db.yaml": stackDocument("db", { helm }) };
}

function webFilesWith(value: string) {
  return { "apps/web/a.yaml": configMapText("a", value) };
}

/** Rolls out a good commit, and then one that changes both children and adds a third. */
async function runParentWithBadCommit() {
  const manager = runFakeManager();
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  const agent = await runParent(
    { ...dbChartAt("1.0.0"), ...webFilesWith("good") },
    { source: SOURCE_WITH_CHARTS },
    manager,
  );
  await agent.push({
    ...dbChartAt("2.0.0"),
    ...webFilesWith("bad"),
    "apps/new/a.yaml": configMapText("a", "bad"),
  });
  return {
    ...agent,
    values: () => ["shop/db", "web/a", "new/a"].map((id) => liveValue(agent.cluster, id)),
    async rollBack(stack: string): Promise<void> {
      requestRollback(agent.cluster, stack, agent.clock.now());
      await agent.clock.advance(20_000);
    },
  };
}

/** The live values of the children `db`, `web` and `new`. The good commit has no `new`. */
const ROLLED_BACK_VALUES = ["1.0.0", "good", undefined];

test("a parent's rollback also rolls back its children and their declarations, until the parent is resumed", async () => {
  const agent = await runParentWithBadCommit();
  await agent.rollBack("prod");
  expect(agent.values()).toEqual(ROLLED_BACK_VALUES);
  await agent.restart({ "apps/web/README.md": "", "apps/web/b.yaml": "# nothing" });
  expect(agent.values()).toEqual(ROLLED_BACK_VALUES);
  for (const name of ["web", "db"]) {
    expect(agent.statusOf(name)).toMatchObject({
      inSync: false,
      rollback: { inheritedFrom: "prod" },
    });
    expect(agent.stackOf(name)?.source.target.isRollback).toBe(true);
  }
  expect(agent.statusOf("prod")?.rollout).toBe("complete");
  expect(agent.stackOf("prod")?.hasFinished).toBe(true);
  setStateText(agent.cluster, "prod", "rollback", "");
  await agent.clock.advance(20_000);
  expect([...agent.values(), agent.statusOf("prod")?.inSync]).toEqual([
    "2.0.0",
    "bad",
    "bad",
    true,
  ]);
});

test.each([
  ["a child's file", webFilesWith("fixed"), ["1.0.0", "fixed", undefined]],
  ["a declaration", dbChartAt("2.0.1"), ["2.0.1", "good", undefined]],
  [
    "a child that the rollback has removed",
    { "apps/new/a.yaml": configMapText("a", "fixed") },
    ["1.0.0", "good", "fixed"],
  ],
])("a change of %s ends the parent's rollback for that child alone", async (_, change, values) => {
  const agent = await runParentWithBadCommit();
  await agent.rollBack("prod");
  await agent.push(change);
  await agent.restart();
  expect(agent.values()).toEqual(values);
});

test("the parent is in sync again once Git has changed each child of its rollback", async () => {
  const agent = await runParentWithBadCommit();
  await agent.rollBack("prod");
  await agent.push({ ...webFilesWith("fixed"), ...dbChartAt("2.0.1"), "apps/new/a.yaml": null });
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual(["2.0.1", "fixed", undefined]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a commit that is invalid for a child does not end the parent's rollback", async () => {
  const agent = await runParentWithBadCommit();
  await agent.rollBack("prod");
  await agent.push({ "apps/web/a.yaml": "kind: [" });
  expect(agent.values()).toEqual(ROLLED_BACK_VALUES);
});

test("children follow the rollback while the tip cannot be fetched", async () => {
  const agent = await runParentWithBadCommit();
  agent.repository("prod").findTip = async () =>
    Promise.reject(new SourceError("unreachable", "down"));
  await agent.restart();
  await agent.rollBack("prod");
  expect(agent.values().slice(0, 2)).toEqual(ROLLED_BACK_VALUES.slice(0, 2));
});

test("children are not in sync if a rollback ends before Git has been read", async () => {
  const agent = await runParentWithBadCommit();
  await agent.rollBack("prod");
  agent.repository("prod").findTip = async () =>
    Promise.reject(new SourceError("unreachable", "down"));
  await agent.restart();
  await agent.editState("prod", { rollback: "" });
  expect(agent.statusOf("web")).toMatchObject({
    inSync: false,
    refusals: [{ code: "held-by-parent" }],
  });
});

test("a child that missed the target of a rollback without Git gets its files afterwards", async () => {
  const agent = await runParent({
    ...webFilesWith("1"),
    "apps/db/a.yaml": configMapText("a", "1"),
  });
  await agent.editState("web", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  await agent.push({ ...webFilesWith("2"), "apps/db/a.yaml": configMapText("a", "2") });
  await agent.push({ "apps/db/a.yaml": configMapText("a", "3") });
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.clock.advance(20_000);
  const repository = agent.repository("prod");
  repository.error = new SourceError("unreachable", "down");
  await agent.restart();
  repository.error = undefined;
  await agent.push({});
  await agent.editState("prod", { rollback: "" });
  await agent.editState("web", { suspendedSince: "" });
  expect([liveValue(agent.cluster, "web/a"), agent.statusOf("web")?.inSync]).toEqual(["2", true]);
});

test("a chart child can be rolled back on its own, until its declaration changes", async () => {
  const agent = await runParentWithBadCommit();
  await agent.rollBack("db");
  await agent.restart(webFilesWith("next"));
  expect(agent.values()).toEqual(["1.0.0", "next", "bad"]);
  expect(agent.statusOf("prod")).toMatchObject({ inSync: false, rollout: "incomplete" });
  expect(agent.stackOf("prod")?.hasFinished).toBe(true);
  await agent.push(dbChartAt("2.0.1"));
  expect([agent.values()[0], agent.statusOf("prod")?.inSync]).toEqual(["2.0.1", true]);
});

test("during a rollback, a preview shows what the merge changes in the rolled-back child", async () => {
  const agent = await runPreviewedParent();
  await agent.advanceBase({ "apps/a/a.yaml": configMapText("a", "bad") });
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.clock.advance(20_000);
  const comment = await agent.preview({ "apps/a/a.yaml": configMapText("a", "fixed") });
  expect(comment).toMatch(/- +old\n\+ +fixed/);
  expect([liveValue(agent.cluster, "a/a"), agent.statusOf("prod")?.rollback?.to]).toEqual([
    "old",
    agent.firstCommit,
  ]);
});
