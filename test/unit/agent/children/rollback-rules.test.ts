import { assert, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { readStoredState } from "../../../../src/core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { readStatus } from "../../../../src/core/state/records/stored-status.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import {
  CLAIM,
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  live,
} from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// The state ConfigMap of a stack is `agents/lockstep-<name>`.
// `child(name, spec, folder)` gives a child's Stack document and a ConfigMap named after the child.

type Agent = Awaited<ReturnType<typeof runParent>>;

function stateOf(agent: Agent, stack: string) {
  return readStoredState(live(agent, `ConfigMap/agents/lockstep-${stack}`));
}

async function rollBack(agent: Agent, stack = "prod"): Promise<void> {
  const records = parseRollouts(stateOf(agent, stack).rollouts);
  const choice = chooseRollback({ stack, records, reason: "", nowMs: agent.clock.now() });
  assert(choice.kind === "chosen");
  agent.cluster.requests.length = 0;
  await agent.editState(stack, { rollback: JSON.stringify(choice.rollback) });
  await agent.clock.advance(30_000);
}

test("a rollback removes a new child, unless it has data or a child with data depends on it", async () => {
  const agent = await runParent(child("web"));
  await agent.push({
    ...child("operator"),
    ...child("db", { dependsOn: ["operator"] }),
    "db/claim.yaml": CLAIM,
    ...child("cache"),
  });
  await rollBack(agent);
  expect(agent.deletes()).toEqual(["ConfigMap/shop/cache", "ConfigMap/agents/lockstep-cache"]);
  const claim = live(agent, "PersistentVolumeClaim/shop/data");
  expect(textAt(claim, "metadata", "labels", "lockstep.dev/stack")).toBe("db");
  expect(readStatus(stateOf(agent, "prod").status)?.rollout).toBe("complete");
  await agent.restart();
  await agent.clock.advance(30_000);
  expect(agent.deletes()).toEqual([]);
  await agent.editState("prod", { rollback: "" });
  await agent.clock.advance(30_000);
  expect(agent.statusOf("db")).toMatchObject({ orphans: [], objects: [{}, {}] });
  expect(agent.deletes()).toEqual([]);
});

test("a trailer in the commit that a rollback returns to confirms no prune", async () => {
  const agent = await runParent(child("web"));
  await agent.push({ "web/a.yaml": configMapText("web", "2") }, CONFIRM_PRUNE_COMMIT_MESSAGE);
  // The rollback has to prune 11 objects, one more than the default prune limit.
  const names = Array.from({ length: 11 }, (_, index) => "abcdefghijk"[index] ?? "");
  await agent.push(
    Object.fromEntries(names.map((each) => [`web/x${each}.yaml`, configMapText(each, "1")])),
  );
  await rollBack(agent);
  expect(agent.deletes()).toEqual([]);
  expect(codesOf(readStatus(stateOf(agent, "web").status)?.orphans[0]?.why)).toContain(
    "RunConfirm(",
  );
});

test("a child is rolled back before the children that it depends on", async () => {
  const names = ["db", "api", "web"];
  const agent = await runParent({
    ...child("db"),
    ...child("api", { dependsOn: ["db"] }),
    ...child("web", { dependsOn: ["api"] }),
  });
  await agent.clock.advance(20_000);
  await agent.push(
    Object.fromEntries(names.map((each) => [`${each}/a.yaml`, configMapText(each, "2")])),
  );
  await agent.clock.advance(20_000);
  await rollBack(agent);
  const applied = agent.cluster.requests.flatMap(
    (line) => /^apply ConfigMap\/shop\/(\w+)/.exec(line)?.[1] ?? [],
  );
  expect(applied).toEqual(["web", "api", "db"]);
});

test("a parent that is rolled back while it renders a commit keeps its child from applying that", async () => {
  const agent = await runParent({
    ...child("db"),
    "clusters/prod/own.yaml": configMapText("own", "1"),
  });
  await agent.push({ "db/a.yaml": configMapText("db", "2") });
  const render = new Trigger();
  agent.repository("prod").onRequest = async (line) =>
    line === "blob" ? render.wait() : undefined;
  agent.commit({
    "db/a.yaml": configMapText("db", "3"),
    "clusters/prod/own.yaml": configMapText("own", "3"),
  });
  await agent.clock.advance(1_000);
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.clock.advance(500);
  agent.repository("prod").onRequest = () => undefined;
  const values = new Set();
  agent.cluster.onRequest = () => void values.add(valueOfDb(agent));
  render.fire();
  await agent.clock.advance(30_000);
  expect(values).not.toContain("3");
  expect(valueOfDb(agent)).toBe("1");
});

test.each([
  { approved: [], value: undefined },
  { approved: ["1"], value: "1" },
  { approved: ["1", "3"], value: "1" },
])(
  "a parent's rollback gives a manual child what it ran then, if $approved were approved",
  async ({ approved, value }) => {
    const agent = await runParent({ ...child("web"), ...child("db", { apply: { manual: true } }) });
    // The target is the second commit, whose change of `db` is never approved.
    for (const each of ["1", "2", "3"]) {
      await agent.push({
        "db/a.yaml": configMapText("db", each),
        "web/a.yaml": configMapText("web", each),
      });
      if (approved.includes(each)) {
        await agent.editState("db", { requestedSync: agent.stackOf("db").source.tip });
      }
      await agent.clock.advance(10_000);
    }
    await rollBack(agent);
    expect([textAt(live(agent, "ConfigMap/shop/web"), "data", "x"), valueOfDb(agent)]).toEqual([
      "2",
      value,
    ]);
  },
);

const RENAME = { "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }) };

function valueOfDb(agent: Agent) {
  return textAt(live(agent, "ConfigMap/shop/db"), "data", "x");
}

test("a renamed child stays rolled back until a commit changes its files", async () => {
  const agent = await runParent(child("db"));
  await agent.push({ "db/a.yaml": configMapText("db", "2") });
  await rollBack(agent, "db");
  await agent.push(RENAME);
  await agent.clock.advance(30_000);
  expect(valueOfDb(agent)).toBe("1");
  expect(agent.deletes()).toEqual([
    "Lease.coordination.k8s.io/agents/lockstep-db.controls",
    "ConfigMap/agents/lockstep-db",
  ]);
  await agent.push({ "db/a.yaml": configMapText("db", "3") });
  await agent.clock.advance(30_000);
  expect([valueOfDb(agent), agent.statusOf("prod")?.inSync]).toEqual(["3", true]);
});

test("a renamed child keeps the rollouts of its former name", async () => {
  const agent = await runParent(child("db"));
  await agent.push({ "db/a.yaml": configMapText("db", "2") });
  const commits = parseRollouts(stateOf(agent, "db").rollouts).map(({ commit }) => commit);
  await agent.push(RENAME);
  const inherited = parseRollouts(stateOf(agent, "pg").rollouts).map(({ commit }) => commit);
  expect([commits.length, inherited.slice(-2)]).toEqual([2, commits]);
});

test("a name that is used again catches up with the rollouts that it has missed", async () => {
  const agent = await runParent(child("db"));
  await agent.push(RENAME);
  const leftover = live(agent, "ConfigMap/agents/lockstep-pg");
  await agent.push(child("db"));
  await agent.push({ "db/a.yaml": configMapText("db", "2") });
  const [missed] = parseRollouts(stateOf(agent, "db").rollouts);

  agent.cluster.put(leftover);
  await agent.push(RENAME);
  await agent.clock.advance(30_000);
  const [newest] = parseRollouts(stateOf(agent, "pg").rollouts);
  expect([newest?.number, newest?.commit]).toEqual([2, missed?.commit]);
});
