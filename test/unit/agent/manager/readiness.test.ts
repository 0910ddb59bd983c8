import { expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { type FakeManager, runFakeManager } from "../../../support/agent/fake-manager.ts";

const STACKS = { a: {}, b: {} };
const UNAUTHORIZED = new SourceError("unauthorized", "wrong token");

async function refuse(): Promise<never> {
  throw new ClusterError("forbidden", "no rights");
}

function runAgent(): FakeManager {
  const agent = runFakeManager();
  for (const name of Object.keys(STACKS)) {
    agent.repository(name).commit({
      [`${name}.yaml`]: `{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}}}`,
    });
  }
  return agent;
}

/** A second agent, after the first has synced every stack. */
async function runSuccessor(role: "leader" | "standby"): Promise<FakeManager> {
  const first = runAgent();
  await first.install(STACKS);
  if (role === "leader") await first.stop();
  return runFakeManager(first.world);
}

test.each([
  [[], true],
  [["b"], true],
  [["a", "b"], false],
])(
  "a first agent whose stacks %j cannot read their source is ready: %s",
  async (names, isReady) => {
    const agent = runAgent();
    for (const name of names) agent.repository(name).error = UNAUTHORIZED;
    await agent.install(STACKS);
    expect(agent.manager.isReady).toBe(isReady);
  },
);

test.each([
  ["standby", ["b"], true],
  ["standby", ["a", "b"], false],
  ["leader", ["a", "b"], true],
] as const)(
  "a %s with stored revisions that cannot read %j is ready: %s",
  async (role, names, isReady) => {
    const agent = await runSuccessor(role);
    for (const name of names) agent.repository(name).error = UNAUTHORIZED;
    await agent.install(STACKS);
    expect(agent.manager.isReady).toBe(isReady);
  },
);

test("a standby is ready although one stack has never read its source", async () => {
  const agent = await runSuccessor("standby");
  agent.foreignLeases.add("lockstep-c");
  agent.repository("c").error = UNAUTHORIZED;
  await agent.install({ ...STACKS, c: {} });
  expect([agent.stackOf("c"), agent.manager.isReady]).toEqual([undefined, true]);
});

test("an agent that the cluster refuses is not ready", async () => {
  const agent = await runSuccessor("standby");
  agent.lease.hold = refuse;
  await agent.install(STACKS);
  expect(agent.manager.isReady).toBe(false);
});

test("an agent in which no stack can start is not ready", async () => {
  const agent = runAgent();
  agent.hooks.onOpen = () => {
    throw new SourceError("no-work-folder", "read-only");
  };
  await agent.install(STACKS);
  expect(agent.manager.isReady).toBe(false);
});

test("readiness waits for the first try of each stack", async () => {
  const agent = runAgent();
  const start = new Trigger();
  agent.hooks.onOpen = async (name) => (name === "b" ? start.wait() : undefined);
  await agent.install(STACKS);
  const wasReady = agent.manager.isReady;
  start.fire();
  await agent.clock.advance(10_000);
  expect([wasReady, agent.manager.isReady]).toEqual([false, true]);
});

test("a ready agent stays ready when its only stack is replaced by a failing one", async () => {
  const agent = runAgent();
  await agent.install({ a: {} });
  agent.repository("b").error = UNAUTHORIZED;
  await agent.install({ b: {} });
  expect(agent.manager.isReady).toBe(true);
});
