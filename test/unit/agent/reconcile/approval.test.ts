import { describe, expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { assessPromotionHealth } from "../../../../src/core/release/promotion/obstacles.ts";
import { toReportedStack } from "../../../../src/core/release/promotion/status-entries.ts";
import { warnOfUndoneRollout } from "../../../../src/core/report/messages/rollouts.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback, stateText } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { actOnPage } from "../../../support/cli/page-actions.ts";
import { rolloutRecords } from "../../../support/rollout/records.ts";

const MANUAL = { apply: { manual: true } };
const OTHER_CHANGE = { "other/a.yaml": configMapText("other", "2") };

/** The ConfigMap `web` is applied only once the StatefulSet `db` has rolled out. */
function webFiles(version: string, tag = "1.0.0") {
  const annotations = { "lockstep.dev/after": "StatefulSet.apps/db" };
  const map = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "web", annotations } };
  return {
    "web/a.yaml": JSON.stringify({ ...map, data: { x: version } }),
    "web/db.yaml": workload("db", tag),
  };
}

async function run(spec: object = MANUAL, settings = {}) {
  const agent = await runParentWithStatefulSets(
    { ...child("web", { ...spec }), ...webFiles("1"), ...child("other") },
    { onFailure: {}, ...settings },
  );
  async function sync(plan?: string, stack = "web") {
    return actOnPage(agent, { stack, verb: "sync", plan });
  }
  return {
    ...agent,
    sync,
    approve: async (stack = "web") => sync((await sync(undefined, stack)).plan, stack),
    waits: () => agent.notifications.filter(({ event }) => event === "held"),
  };
}

test("a manual stack waits for approval, and tells its team once for each content", async () => {
  const agent = await run();
  const status = agent.stackOf("web").status;
  expect(status.approval).toMatchObject({ changes: 2, stack: "web" });
  expect(assess(status)).toMatchObject({ group: "approval", tone: "wait", exitCode: 1 });
  expect(assessPromotionHealth(status).hold).toEqual({
    code: "StackUnapproved",
    stack: "web",
    count: 2,
  });
  const reported = toReportedStack(status, { mode: "enforce", hide: (text) => text });
  expect(reported).toMatchObject({ verdict: "on-hold", approval: true });
  agent.hooks.pageUrl = "https://lockstep.example";
  await agent.restart(OTHER_CHANGE);
  await agent.wait();
  expect(agent.waits()).toMatchObject([
    { approval: "web", summary: expect.stringContaining("waits for approval (2 changes)") },
  ]);
  await agent.push(webFiles("2"));
  await agent.wait();
  expect(agent.waits().slice(1)).toMatchObject([
    { pageUrl: "https://lockstep.example/stacks/web/sync" },
  ]);
  await agent.approve();
  await agent.wait();
  expect(agent.statusOf("web")?.inSync).toBe(true);
  expect(agent.statusOf("web")).not.toHaveProperty("approval");
});

describe("an approval that would not be applied is neither stored nor recorded", () => {
  type Agent = Awaited<ReturnType<typeof run>>;
  const OBSTACLES: readonly [string, (agent: Agent) => unknown][] = [
    [
      "Git is down",
      (agent) => (agent.repository("prod").error = new SourceError("unreachable", "HTTP 500")),
    ],
    [
      "the commit is invalid",
      (agent) => agent.commit({ "web/a.yaml": "{ apiVersion: v1, kind: ConfigMap }" }),
    ],
    [
      "the stack is rolled back",
      (agent) => requestRollback(agent.cluster, "web", agent.clock.now()),
    ],
  ];
  async function runWith(obstruct: (agent: Agent) => unknown) {
    const agent = await run();
    for (const version of ["2", "3"]) {
      await agent.approve();
      await agent.deploy(webFiles(version));
    }
    obstruct(agent);
    await agent.wait();
    const actions = stateText(agent.cluster, "web", "actions");
    function expectNoApproval(): void {
      expect(stateText(agent.cluster, "web", "requestedSync")).toBe("");
      expect(stateText(agent.cluster, "web", "actions")).toBe(actions);
    }
    return { ...agent, expectNoApproval };
  }

  test.each(OBSTACLES)("on the page, if %s", async (_, obstruct) => {
    const agent = await runWith(obstruct);
    expect((await agent.approve()).outcome).toBe("refused");
    agent.expectNoApproval();
  });

  test.each(OBSTACLES)("from a command, if %s", async (_, obstruct) => {
    const agent = await runWith(obstruct);
    const { outcome } = await actOnPage(agent, { stack: "web", verb: "sync", command: {} });
    expect(outcome).not.toBe("done");
    agent.expectNoApproval();
  });
});

test("a command's approval in a closed window is applied when that opens", async () => {
  const agent = await run({
    ...MANUAL,
    windows: [{ kind: "deny", schedule: "20 0 * * *", duration: "10m" }],
  });
  await agent.approve();
  await agent.wait(300_000);
  await agent.deploy(webFiles("2"));
  expect(agent.statusOf("web")?.window).toBeDefined();
  expect((await actOnPage(agent, { stack: "web", verb: "sync", command: {} })).outcome).toBe(
    "done",
  );
  await agent.wait(700_000);
  expect(agent.valueOf("shop/web")).toBe("2");
});

test("a manual stack that is only unhealthy, or is suspended, waits for no approval", async () => {
  const agent = await run();
  await agent.push({ "web/a.yaml": null, "web/db.yaml": workload("db", "1.0.9") });
  await agent.approve();
  await agent.wait(50_000);
  expect(assess(agent.stackOf("web").status).group).toBe("failing");
  expect(describeState(agent.stackOf("web").status).text).not.toContain("lockstep sync");
  expect(agent.statusOf("web")).not.toHaveProperty("approval");
  await agent.push({ "web/db.yaml": workload("db", "1.1.0") });
  expect(agent.statusOf("web")?.approval?.changes).toBe(1);
  await agent.editState("web", { suspendedSince: "2030-01-01T00:00:00Z" });
  expect(agent.statusOf("web")).not.toHaveProperty("approval");
});

test("the first approval after a rollback warns that it may deploy the fault again", async () => {
  const agent = await run();
  for (const version of ["2", "3"]) {
    await agent.push(webFiles(version));
    expect((await agent.sync()).message).not.toContain("warning:");
    await agent.approve();
    await agent.wait();
  }
  const request = { stack: "web", verb: "rollback" } as const;
  await actOnPage(agent, { ...request, plan: (await actOnPage(agent, request)).plan });
  await agent.wait();
  await agent.push(webFiles("4"));
  await agent.wait();
  expect((await agent.sync()).message).toMatch(/^warning: \w{7} was rolled back\. /m);
});

test("a rollback that undid nothing in the stack gives its next approval no warning", () => {
  const good = { ...rolloutRecords(1)[0], content: "a" };
  expect(warnOfUndoneRollout([{ ...good, trigger: "rollback" }, good])).toBe("");
});

describe("an approval", () => {
  test.each([
    ["another child", OTHER_CHANGE, "done"],
    ["the stack", webFiles("2"), "plan-changed"],
    [
      "its settings",
      { ...child("web", { apply: { manual: true, force: true } }), ...webFiles("1") },
      "plan-changed",
    ],
  ])("of a plan from before a commit to %s", async (_, change, outcome) => {
    const agent = await run();
    const { plan } = await agent.sync();
    await agent.push(change);
    expect((await agent.sync(plan)).outcome).toBe(outcome);
  });

  test.each([
    ["the stack", "web", {}],
    ["its manual parent", "prod", MANUAL],
  ])("of %s outlasts an unrelated commit and a restart", async (_, stack, settings) => {
    const agent = await run(MANUAL, settings);
    await agent.approve(stack);
    expect([agent.tagOf("shop/db"), agent.valueOf("shop/web")]).toEqual(["1.0.0", undefined]);
    await agent.restart({ "README.md": "new" });
    await agent.wait();
    expect(agent.valueOf("shop/web")).toBe("1");
  });

  test("that names only a commit, as from the command, outlasts an unrelated one too", async () => {
    const agent = await run();
    await agent.editState("web", { requestedSync: agent.firstCommit });
    await agent.restart(OTHER_CHANGE);
    await agent.wait();
    expect(agent.valueOf("shop/web")).toBe("1");
  });

  test("ends at other content, and does not return with the approved one", async () => {
    const agent = await run();
    await agent.approve();
    for (const version of ["2", "1"]) {
      await agent.push(webFiles(version), `Set ${version}`);
      await agent.wait();
      expect(agent.statusOf("web")?.approval?.changes).toBe(1);
      expect(agent.valueOf("shop/web")).toBeUndefined();
    }
  });

  test("of a parent does not cover a later change of a child", async () => {
    const agent = await run(MANUAL, MANUAL);
    await agent.approve("prod");
    await agent.push(webFiles("2"));
    await agent.wait();
    expect(agent.valueOf("shop/web")).toBeUndefined();
  });
});

describe("an automatic stack", () => {
  test("fetches in one step", async () => {
    const agent = await run({});
    const commit = agent.commit(webFiles("2"));
    expect((await actOnPage(agent, { stack: "web", verb: "fetch" })).outcome).toBe("done");
    expect(agent.statusOf("web")?.revision).toBe(commit);
  });

  test("accepts the plan of a commit that it has applied meanwhile", async () => {
    const agent = await run({});
    agent.commit(webFiles("2", "1.1.0"));
    const { plan } = await agent.sync();
    await agent.wait();
    expect((await agent.sync(plan)).outcome).toBe("done");
  });
});
