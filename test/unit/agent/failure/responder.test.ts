import { assert, expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import { ForgeError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { triage } from "../../../../src/core/state/verdict/triage.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFailingParent } from "../../../support/agent/failing-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { stateText } from "../../../support/agent/pins.ts";
import { argoHook, hookJob } from "../../../support/manifests/hook-manifests.ts";

const FILES = {
  "clusters/prod/own.yaml": configMapText("own", "1"),
  "apps/web/a.yaml": configMapText("a", "1"),
  "apps/db/a.yaml": configMapText("a", "1"),
};
/** The fake cluster rejects a ConfigMap whose value is in `agent.rejected`, such as `bad` or `worse`. */
const FAILING_CHANGE = { "apps/web/a.yaml": configMapText("a", "bad") };

test("only the failed child is rolled back, after onFailure.after, and one revert pull request opens", async () => {
  const agent = await runFailingParent(FILES);
  const failingCommit = await agent.push({
    ...FAILING_CHANGE,
    "apps/db/a.yaml": configMapText("a", "2"),
  });
  expect(agent.statusOf("web")?.onFailure).toEqual({ actsAt: expect.any(String) });
  expect([agent.statusOf("web")?.rollback, agent.pulls()]).toEqual([undefined, []]);

  await agent.clock.advance(40_000);
  const rollback = { to: agent.firstCommit, from: failingCommit, automatic: true };
  expect(agent.statusOf("web")?.rollback).toMatchObject(rollback);
  expect(["prod", "db"].map((name) => agent.statusOf(name)?.rollback)).toEqual([
    undefined,
    undefined,
  ]);
  expect(agent.valueOf("db/a")).toBe("2");
  expect(agent.proposed()).toEqual({ "apps/web/a.yaml": { from: agent.firstCommit } });
  expect(agent.pulls()).toMatchObject([
    { state: "open", body: expect.stringMatching(/\*\*rolled back\*\*/) },
  ]);
  expect(
    ["prod", "web", "db"].map((name) => agent.statusOf(name)?.revertPullRequest?.number),
  ).toEqual([1, 1, undefined]);

  const { writes } = agent.forge;
  await agent.restart();
  await agent.clock.advance(60_000);
  expect(agent.forge.writes).toEqual(writes);

  await agent.pushAndWait({ "apps/web/a.yaml": configMapText("a", "3") });
  expect(agent.forge.writes.slice(-2)).toEqual(["close 1", "comment 1"]);
  expect(agent.statusOf("prod")).toMatchObject({ inSync: true });
  expect(agent.statusOf("prod")?.revertPullRequest).toBeUndefined();
  expect(agent.stackOf("prod")?.state.current?.content.failure ?? "").toBe("");
});

test("a stall that ends before onFailure.after causes no rollback or pull request", async () => {
  const agent = await runFailingParent(FILES, { onFailure: { pullRequest: true, rollback: true } });
  await agent.push(FAILING_CHANGE);
  agent.rejected.clear();
  await agent.restart();
  await agent.clock.advance(300_000);
  expect([agent.valueOf("web/a"), agent.forge.writes]).toEqual(["bad", []]);
});

test("two children that fail share one pull request", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait({ ...FAILING_CHANGE, "apps/db/a.yaml": configMapText("a", "bad") });
  expect(agent.pulls()).toMatchObject([{ title: expect.stringMatching(/and 1 other stack/) }]);
  expect(Object.keys(agent.proposed()).toSorted()).toEqual(["apps/db/a.yaml", "apps/web/a.yaml"]);

  await agent.pushAndWait({ "apps/db/a.yaml": FILES["apps/db/a.yaml"] });
  expect(agent.pulls()).toMatchObject([
    { state: "open", title: expect.stringMatching(/^Revert web to/) },
  ]);
});

test("after `lockstep resume`, the same content is not rolled back again, but the next failure is", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait(FAILING_CHANGE);
  await agent.pushAndWait({ "apps/web/README.md": "unrelated" });
  // End the rollback, as `lockstep resume` does.
  await agent.editState("web", { rollback: "" });
  await agent.clock.advance(120_000);
  expect(agent.statusOf("web")?.rollback).toBeUndefined();
  expect(agent.statusOf("web")?.onFailure?.noRollback).toMatch(/already rolled back once/);
  expect(agent.pulls()).toMatchObject([
    { state: "open", body: expect.stringMatching(/\*\*not rolled back\*\*/) },
  ]);

  const secondFailingCommit = await agent.pushAndWait({
    "apps/web/a.yaml": configMapText("a", "worse"),
  });
  expect(agent.statusOf("web")?.rollback).toMatchObject({
    to: agent.firstCommit,
    from: secondFailingCommit,
  });
  expect(agent.pulls()).toHaveLength(1);
});

test("a rollback that stalls does not start another rollback", async () => {
  const agent = await runFailingParent(FILES);
  const goodCommit = await agent.push({ "apps/web/a.yaml": configMapText("a", "2") });
  await agent.push({
    "apps/web/a.yaml": configMapText("a", "3"),
    "apps/web/b.yaml": configMapText("b", "bad"),
  });
  // Reject the earlier value too, so that the rollback stalls.
  agent.rejected.add("2");
  await agent.clock.advance(300_000);
  expect(agent.statusOf("web")?.rollback?.to).toBe(goodCommit);
  const triggers = agent.stackOf("web")?.rollouts.records.map(({ trigger }) => trigger);
  expect(triggers?.filter((each) => each === "rollback")).toHaveLength(1);
});

test("a closed pull request stays closed, and the next failed commit gets a new one", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait(FAILING_CHANGE);
  for (const branch of agent.forge.branches.values()) {
    branch.editPullRequest(1, { state: "closed" });
  }
  await agent.restart({ "README.md": "unrelated" });
  await agent.clock.advance(120_000);
  expect(agent.pulls()).toHaveLength(1);
  expect(agent.statusOf("web")?.onFailure?.noPullRequest).toBe("number 1 was closed");

  await agent.pushAndWait({ "apps/web/a.yaml": configMapText("a", "worse") });
  expect(agent.pulls().map(({ state }) => state)).toEqual(["closed", "open"]);
});

test("the rollback does not wait for the forge, and the pull request opens when the forge recovers", async () => {
  const agent = await runFailingParent(FILES);
  agent.forge.error = new ForgeError("unreachable", "down");
  await agent.pushAndWait(FAILING_CHANGE);
  expect(agent.statusOf("web")?.rollback).toBeDefined();
  expect(agent.statusOf("prod")?.refusals).toMatchObject([{ service: "forge" }]);
  agent.forge.error = undefined;
  await agent.clock.advance(130_000);
  expect([agent.pulls().length, agent.statusOf("prod")?.refusals]).toEqual([1, []]);
});

const HOOK = JSON.stringify(hookJob("migrate", argoHook("Sync")));

test("nothing is rolled back after a hook has started, and the pull request warns of it", async () => {
  const agent = await runFailingParent(FILES, { apply: { preflight: false } });
  await agent.pushAndWait({ ...FAILING_CHANGE, "apps/web/hook.yaml": HOOK });
  expect(agent.statusOf("web")?.rollback).toBeUndefined();
  expect(agent.statusOf("web")?.onFailure?.noRollback).toMatch(
    /^Job.batch\/web\/migrate has started/,
  );
  expect(agent.pulls()).toMatchObject([{ body: expect.stringMatching(/Hooks have run/) }]);
});

test.each([
  { pullRequest: false, actsAt: undefined },
  { pullRequest: true, actsAt: expect.any(String) },
])(
  "the status says at once that a hook rules out the rollback (pullRequest: $pullRequest)",
  async ({ pullRequest, actsAt }) => {
    const onFailure = { rollback: true, pullRequest, after: "5m" };
    const agent = await runFailingParent(FILES, { apply: { preflight: false }, onFailure });
    await agent.pushAndWait({ ...FAILING_CHANGE, "apps/web/hook.yaml": HOOK });
    expect(agent.statusOf("web")?.onFailure).toEqual({
      actsAt,
      noRollback: expect.stringContaining("migrate has started"),
    });
  },
);

test.each([
  [true, "automatic"],
  [false, "needs-person"],
])("the list promises a rollback only if one will come (rollback: %s)", async (rollback, need) => {
  const onFailure = { rollback, pullRequest: true, after: "5m" };
  const agent = await runFailingParent(FILES, { onFailure });
  await agent.pushAndWait(FAILING_CHANGE);
  const status = agent.statusOf("web");
  assert(status?.onFailure?.actsAt);
  expect(triage([{ status }])[0].need).toBe(need);
});

test("a suspended stack is not rolled back", async () => {
  const agent = await runFailingParent(FILES);
  await agent.push(FAILING_CHANGE);
  await suspendStack(agent.stackOf("prod"), { reason: "freeze", until: "" });
  await agent.clock.advance(120_000);
  expect(agent.stackOf("web")?.state.current?.content.rollback).toBeUndefined();
});

test("a declaration that turns the rollback off still gets the pull request", async () => {
  const spec = { source: { path: "apps/web" }, onFailure: { rollback: false } };
  const agent = await runFailingParent({
    ...FILES,
    "clusters/prod/web.yaml": stackDocument("web", spec),
  });
  await agent.pushAndWait(FAILING_CHANGE);
  expect([agent.statusOf("web")?.rollback, agent.statusOf("prod")?.rollback]).toEqual([
    undefined,
    undefined,
  ]);
  expect(agent.pulls()).toMatchObject([
    { body: expect.stringMatching(/because onFailure.rollback is off/) },
  ]);
});

test("a failed first rollout is not rolled back, because there is no earlier one", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait({ "apps/new/a.yaml": configMapText("a", "bad") });
  const reason = "no earlier rollout succeeded";
  expect(agent.statusOf("new")?.onFailure).toEqual({ noRollback: reason, noPullRequest: reason });
  expect(agent.pulls()).toEqual([]);
});

test("a parent whose own object fails is rolled back, and takes its changed children along", async () => {
  const agent = await runFailingParent(FILES);
  await agent.pushAndWait({
    "clusters/prod/own.yaml": configMapText("own", "bad"),
    "clusters/prod/README.md": "unrelated",
    "apps/db/a.yaml": configMapText("a", "2"),
  });
  expect(agent.statusOf("prod")?.rollback).toMatchObject({ automatic: true });
  expect(agent.statusOf("db")?.rollback).toMatchObject({ inheritedFrom: "prod" });
  expect(Object.keys(agent.proposed())).toEqual(["clusters/prod/own.yaml"]);
});

test("a restart does not reset the wait of onFailure.after", async () => {
  const agent = await runFailingParent(FILES, { onFailure: { rollback: true, after: "2m" } });
  await agent.pushAndWait(FAILING_CHANGE);
  const before = agent.statusOf("web")?.onFailure;
  await agent.restart();
  expect(agent.statusOf("web")?.onFailure).toEqual({ actsAt: before?.actsAt ?? "unset" });
  await agent.clock.advance(65_000);
  expect(agent.statusOf("web")?.rollback).toMatchObject({ automatic: true });
});

test("a health check that misses the deadline fails the rollout, despite unrelated commits", async () => {
  const healthChecks = [{ apiVersion: "v1", kind: "ConfigMap", name: "outside" }];
  const gates = { healthChecks, progressDeadline: "60s" };
  const agent = await runFailingParent(FILES, { gates });
  const metadata = { name: "outside", namespace: "shop", uid: "outside", resourceVersion: "1" };
  agent.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  await agent.clock.advance(10_000);
  agent.cluster.remove("ConfigMap/shop/outside");
  await agent.push({ "clusters/prod/own.yaml": configMapText("own", "2") });
  await agent.pushAndWait({ "README.md": "unrelated" });
  expect(agent.statusOf("prod")?.rollback).toBeUndefined();
  await agent.clock.advance(10_000);
  expect(agent.stackOf("prod")?.rollouts.records.find(({ number }) => number === 2)).toMatchObject({
    outcome: "failed",
    cause: "ConfigMap/shop/outside: it does not exist",
  });
  expect(agent.valueOf("shop/own")).toBe("1");
  expect(agent.pulls()).toMatchObject([{ body: expect.stringMatching(/outside` stalled/) }]);
  expect(describeState(agent.statusOf("prod") ?? assert.fail()).text).toContain("Rolling back");
});

test.each([
  [{ namespace: "two" }, "its namespace has changed from one to two"],
  [{ source: { path: "shop/v2" } }, "its source.path has changed from shop/v1 to shop/v2"],
])(
  "a child that fails with %j is not rolled back automatically, but gets a revert pull request",
  async (change, reason) => {
    const spec = { namespace: "one", createNamespace: true, source: { path: "shop/v1" } };
    const files = {
      "shop/v1/a.yaml": configMapText("a", "1"),
      "shop/v2/a.yaml": configMapText("a", "2"),
    };
    const agent = await runFailingParent({
      ...files,
      "clusters/prod/shop.yaml": stackDocument("shop", spec),
    });
    await agent.clock.advance(10_000);
    await agent.pushAndWait({
      "clusters/prod/shop.yaml": stackDocument("shop", { ...spec, ...change }),
      "shop/v1/a.yaml": configMapText("a", "bad"),
      "shop/v2/a.yaml": configMapText("a", "bad"),
    });
    await agent.clock.advance(60_000);
    expect(agent.statusOf("shop")?.rollback).toBeUndefined();
    expect(agent.statusOf("shop")?.onFailure?.noRollback).toContain(reason);
    expect(Object.keys(agent.proposed())).toContain("clusters/prod/shop.yaml");
  },
);

test("a stored failure is cleared after onFailure is removed", async () => {
  const agent = await runFailingParent(FILES, { onFailure: { pullRequest: true, after: "30s" } });
  await agent.pushAndWait(FAILING_CHANGE);
  expect(stateText(agent.cluster, "web", "failure")).not.toBe("");
  const { onFailure: _, ...prod }: JsonObject = agent.prod;
  await agent.uninstall();
  await agent.install({ prod });
  expect(stateText(agent.cluster, "web", "failure")).toBe("");
});
