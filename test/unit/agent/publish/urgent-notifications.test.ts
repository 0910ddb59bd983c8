import { describe, expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { findNextStep } from "../../../../src/core/report/steps/next-step.ts";
import { triageOne } from "../../../../src/core/state/verdict/triage.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runReportingParent } from "../../../support/agent/reporting-parent.ts";

const MINUTE_MS = 60_000;
const SKY = "clusters/prod/sky.yaml";
const INSTALL = "run lockstep install and apply its output";
const SECRET = {
  "clusters/prod/s.yaml": "{ apiVersion: v1, kind: Secret, metadata: { name: s } }",
};
const NAMESPACE = {
  "clusters/prod/cart.yaml": "{ apiVersion: v1, kind: Namespace, metadata: { name: cart } }",
};

function binding(name: string, account: string, annotations = {}) {
  const body = {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    metadata: { name, annotations },
    roleRef: { kind: "ClusterRole", name: "edit" },
    subjects: [{ kind: "ServiceAccount", namespace: "agents", name: account }],
  };
  return { [`clusters/prod/${name}.yaml`]: JSON.stringify(body) };
}

function denialOf(account = "agents:lockstep"): string {
  return `User "system:serviceaccount:${account}" cannot patch resource "secrets" in API group "" in the namespace "shop"`;
}

/** The progress deadline is ten minutes. */
async function runAgent(settings: JsonObject = {}) {
  const files = {
    [SKY]: configMapText("sky", "blue"),
    "apps/a/x.yaml": configMapText("a", "1"),
    "apps/b/x.yaml": configMapText("b", "1"),
    ...binding("old", "web"),
  };
  const agent = await runReportingParent(files, settings);
  agent.notifications.length = 0;
  return {
    ...agent,
    async sentWithin(durationMs: number) {
      for (const fetch of agent.schedules) fetch();
      await agent.clock.advance(durationMs);
      return agent.notifications.splice(0);
    },
  };
}
type Agent = Awaited<ReturnType<typeof runAgent>>;

function denyWrites({ cluster }: Agent, id = /Secret\/\w+\/s$/, message = denialOf()): void {
  cluster.onRequest = (line) => {
    if (/^(?:apply|dry-run) /.test(line) && id.test(line)) {
      throw new ClusterError("forbidden", message);
    }
  };
}

function denyLists({ cluster }: Agent): void {
  cluster.listErrorMessage = denialOf();
  cluster.unlistableKinds.add("Secret");
}

function grant({ cluster }: Agent): void {
  cluster.unlistableKinds.clear();
  cluster.onRequest = () => undefined;
}

describe("a missing right", () => {
  test.each([
    ["to list a new kind", denyLists, SECRET],
    ["to write a new kind", denyWrites, SECRET],
    ["that holds other changes", denyLists, { ...SECRET, [SKY]: configMapText("sky", "red") }],
    ["that holds another account's binding", denyLists, { ...SECRET, ...binding("new", "web") }],
    ["to create a Namespace", (agent: Agent) => denyWrites(agent, /Namespace/), NAMESPACE],
  ])("%s is notified at once, and only once", async (_, deny, files) => {
    const agent = await runAgent();
    deny(agent);
    agent.commit(files);
    expect(await agent.sentWithin(10_000)).toMatchObject([
      { event: "blocked", next: INSTALL, details: [expect.stringContaining("may not patch")] },
    ]);
    await agent.restart();
    expect(await agent.sentWithin(15 * MINUTE_MS)).toEqual([]);
    grant(agent);
    const events = (await agent.sentWithin(11 * MINUTE_MS)).map(({ event }) => event);
    expect(events).toEqual(["recovered", "rolled-out"]);
  });

  test("of several children is one notification, which keeps their next step", async () => {
    const agent = await runAgent();
    denyWrites(agent, /ConfigMap\/[ab]\//);
    agent.commit({
      "apps/a/x.yaml": configMapText("a", "2"),
      "apps/b/x.yaml": configMapText("b", "2"),
    });
    expect(await agent.sentWithin(40_000)).toMatchObject([{ event: "blocked", next: INSTALL }]);
  });

  test("is not notified if a binding of the same commit brings it", async () => {
    const agent = await runAgent();
    denyWrites(agent);
    agent.commit({ ...SECRET, ...binding("new", "lockstep") });
    expect(await agent.sentWithin(20_000)).toEqual([]);
    grant(agent);
    expect(await agent.sentWithin(15 * MINUTE_MS)).toMatchObject([{ event: "rolled-out" }]);
  });

  test("is notified after two minutes if that binding has not brought it", async () => {
    const agent = await runAgent();
    denyWrites(agent);
    agent.commit({ ...SECRET, ...binding("new", "lockstep") });
    expect(await agent.sentWithin(2 * MINUTE_MS + 10_000)).toMatchObject([{ next: INSTALL }]);
  });

  test("is not notified early while that binding waits", async () => {
    const agent = await runAgent();
    denyWrites(agent);
    const after = { "lockstep.dev/after": "ConfigMap/shop/later" };
    agent.commit({ ...SECRET, ...binding("new", "lockstep", after) });
    expect(await agent.sentWithin(5 * MINUTE_MS)).toEqual([]);
  });

  test("of a tenant leaves another stack time to grant it, and points to check", async () => {
    const agent = await runAgent({ serviceAccount: "deployer" });
    denyWrites(agent, undefined, denialOf("shop:deployer"));
    agent.commit(SECRET);
    expect(await agent.sentWithin(100_000)).toEqual([]);
    expect(await agent.sentWithin(30_000)).toMatchObject([
      { event: "blocked", next: "run lockstep check and grant what it lists" },
    ]);
  });
});

test.each([
  ["unverified-commit", 0],
  ["unauthorized", 2],
  ["unreachable", 10],
] as const)("the error %s is notified after %i minutes", async (code, minutes) => {
  const agent = await runAgent();
  agent.repository("prod").error = new SourceError(code, "it failed");
  expect(await agent.sentWithin(Math.max(minutes * MINUTE_MS - 2_000, 2_000))).toEqual([]);
  expect(await agent.sentWithin(10_000)).toMatchObject([{ event: "blocked" }]);
});

test("a prune that needs a confirmation is notified at once", async () => {
  const agent = await runAgent({ prune: { limit: { objects: 0, percent: 0 } } });
  agent.commit({ [SKY]: null });
  expect(await agent.sentWithin(10_000)).toMatchObject([
    { event: "blocked", details: [expect.stringMatching(/prune of ConfigMap\/shop\/sky is held/)] },
  ]);
});

test.each([
  ["an account that is not allowed", { serviceAccount: "admin" }, /^allow it in the agent's conf/],
  ["a misspelled key", { sourc: {} }, /^(?:correct the errors in Git|push a commit)/],
])("the next step for a child with %s", async (_, spec, step) => {
  const agent = await runAgent();
  agent.commit({
    "clusters/prod/db.yaml": stackDocument("db", { source: { path: "db" }, ...spec }),
    "db/x.yaml": configMapText("x", "1"),
  });
  const sent = await agent.sentWithin(40_000);
  expect(sent.find(({ event }) => event === "commit-rejected")?.next).toMatch(step);
  const { status } = agent.stackOf("db");
  expect(findNextStep(triageOne({ status }))?.parts[0]).toMatch(step);
});

test.each([
  ["a child", { "apps/a/x.yaml": configMapText("a", "2") }, "child a: ConfigMap/a/a changed"],
  ["a child", { "apps/a/y.yaml": configMapText("b", "1") }, "child a: ConfigMap/a/b added"],
  ["the stack", { [SKY]: configMapText("sky", "red") }, "ConfigMap/shop/sky changed"],
])("a rollout of %s that moves no version names its objects", async (_, files, line) => {
  const agent = await runAgent();
  await agent.push({ "apps/a/z.yaml": configMapText("z", "1") });
  await agent.sentWithin(40_000);
  agent.commit(files);
  expect(await agent.sentWithin(40_000)).toMatchObject([{ event: "rolled-out", details: [line] }]);
});
