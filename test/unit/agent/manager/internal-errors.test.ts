import { describe, expect, test } from "vitest";
import { SyncWithChildren } from "../../../../src/agent/operations/sync-children.ts";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { readStatus } from "../../../../src/core/state/records/stored-status.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { stateText } from "../../../support/agent/pins.ts";
import { PULL_REQUEST, runReportingParent } from "../../../support/agent/reporting-parent.ts";
import { digest } from "../../../support/plan/snapshot-builder.ts";
import { sampleRows } from "../../../support/runner/soak.ts";

const FILES = {
  "clusters/prod/own.yaml": configMapText("own", "1"),
  "apps/a/a.yaml": configMapText("a", "1"),
  "apps/a/old.yaml": configMapText("old", "1"),
  "apps/b/b.yaml": configMapText("b", "1"),
};
const STOPPED = { inSync: false, refusals: [{ code: "internal-error" }] };

function bug(): never {
  throw new TypeError("bug");
}

async function runFamily(files = {}) {
  const agent = await runParent({ ...FILES, ...files });
  agent.hooks.expectsInternalErrors = true;
  return {
    ...agent,
    shown: (name: string) => agent.manager.view.statusOf(name),
    stored: (name: string) => readStatus(stateText(agent.cluster, name, "status.json")),
    /** From now on, each pass of the stack throws, until the returned function is called. */
    breakPasses(name: string): () => void {
      agent.hooks.portsOf = (config) => {
        const { metrics } = agent.stackOf(name).setup.ports;
        return config.name === name ? { metrics: { ...metrics, passStarted: bug } } : {};
      };
      agent.stackOf(name).pass = bug;
      agent.stackOf(name).queue.requestPass();
      return () => void (agent.hooks.portsOf = undefined);
    },
  };
}

type Family = Awaited<ReturnType<typeof runFamily>>;

describe.each<[string, (agent: Family) => unknown]>(
  sampleRows(
    [
      ["a pass", (agent) => agent.breakPasses("b")],
      [
        "the fetch loop",
        ({ stackOf }) => {
          stackOf("b").source.fetch = bug;
          stackOf("b").source.fetchTrigger.fire();
        },
      ],
      [
        "a background request",
        ({ clock, stackOf }) => {
          const response = new Promise<void>((resolve) => void clock.after(10, resolve));
          void stackOf("b").requests.run({
            keys: [],
            waitMs: 1,
            send: async () => response.then(bug),
          });
        },
      ],
      ["a timer", ({ stackOf }) => stackOf("b").setup.ports.clock.after(1, bug)],
      [
        "the start",
        ({ hooks, commit }) => {
          hooks.onOpen = (name) => (name === "b" ? bug() : undefined);
          const spec = { source: { path: "apps/b" }, gates: { progressDeadline: "9m" } };
          commit({ "clusters/prod/b.yaml": stackDocument("b", spec) });
        },
      ],
    ],
    ([title]) => /pass|start|background/.test(title),
  ),
)("an internal error in %s of a child", (_, cause) => {
  test("stops only that child, which shows it and is tried again", async () => {
    const agent = await runFamily();
    cause(agent);
    await agent.clock.advance(3_000);
    expect(agent.internalErrors).toEqual(["b"]);
    expect(agent.shown("b")).toMatchObject(STOPPED);
    expect(agent.stored("b")).toMatchObject(STOPPED);
    expect(agent.shown("prod")?.children).toMatchObject({ inSync: 1, progressing: 0 });
    expect(agent.stored("prod")?.inSync).toBe(false);
    expect(agent.shown("a")?.inSync).toBe(true);
    agent.hooks.onOpen = agent.hooks.portsOf = undefined;
    await agent.clock.advance(20_000);
    expect(agent.stored("b")).toMatchObject({ inSync: true, refusals: [] });
    expect(agent.shown("prod")?.inSync).toBe(true);
  });
});

test("the delay doubles up to five minutes, and no loop counts as stuck", async () => {
  const agent = await runFamily();
  agent.breakPasses("b");
  await agent.clock.advance(60_000);
  expect(agent.internalErrors).toHaveLength(4);
  await agent.clock.advance(20 * 60_000);
  expect(agent.internalErrors).toHaveLength(10);
  expect(agent.manager.stuckLoops).toEqual([]);
  expect(agent.manager.isReady).toBe(true);
});

test("the log has the trace without secrets, and the status has no text of the error", async () => {
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "login" } };
  const text = JSON.stringify({ ...secret, stringData: { password: "correct-horse-battery" } });
  const agent = await runFamily({ "apps/b/secret.yaml": text });
  agent.stackOf("b").setup.ports.clock.after(1, () => {
    throw new TypeError("cannot read correct-horse-battery");
  });
  await agent.clock.advance(1_000);
  const log = agent.world.ports.warnings.join("\n");
  expect(log).toMatch(/TypeError: cannot read .*\n +at .*internal-errors\.test/);
  expect(log).not.toContain("horse");
  expect(JSON.stringify([agent.shown("b"), agent.stored("b")])).not.toContain("cannot read");
});

test("a stack is not opened again while its last pass still writes", async () => {
  const agent = await runFamily();
  const write = new Trigger();
  agent.stackOf("b").pass = async () => write.wait().then(bug);
  agent.stackOf("b").queue.requestPass();
  await agent.clock.advance(100);
  agent.stackOf("b").source.fetch = bug;
  agent.stackOf("b").source.fetchTrigger.fire();
  await agent.clock.advance(60_000);
  expect(agent.events).toEqual(["fail b"]);
  expect(agent.shown("prod")?.inSync).toBe(false);
  write.fire();
  await agent.clock.advance(10_000);
  expect(agent.events).toEqual(["fail b", "start b"]);
});

describe.each(["b", "prod"])("while %s is stopped", (name) => {
  test("its sibling or child reverts drift", async () => {
    const agent = await runFamily();
    agent.breakPasses(name);
    await agent.clock.advance(100_000);
    agent.cluster.remove("ConfigMap/a/a");
    await agent.clock.advance(2_000);
    expect(agent.has("ConfigMap/a/a")).toBe(true);
    expect(new Set(agent.internalErrors)).toEqual(new Set([name]));
  });

  test("another stack prunes, but keeps what moves to the stopped family", async () => {
    const agent = await runFamily();
    const moved = JSON.stringify({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "moved", namespace: "shop" },
    });
    const kept = { "kept.yaml": configMapText("kept", "1") };
    agent
      .repository("other")
      .commit({ ...kept, "m.yaml": moved, "g.yaml": configMapText("gone", "1") });
    await agent.install({ prod: agent.prod, other: {} });
    agent.breakPasses(name);
    await agent.clock.advance(100_000);
    agent.commit({ "apps/b/moved.yaml": moved });
    agent.repository("other").commit(kept);
    await agent.clock.advance(20_000);
    expect(agent.deletes()).toEqual(["ConfigMap/shop/gone"]);
    await agent.clock.advance(600_000);
    expect(agent.deletes()).toEqual(["ConfigMap/shop/gone"]);
  });
});

test("a sibling of a stopped child releases and prunes", async () => {
  const agent = await runFamily();
  agent.breakPasses("b");
  await agent.clock.advance(100_000);
  await agent.push({ "apps/a/old.yaml": null, "apps/a/new.yaml": configMapText("new", "1") });
  expect(agent.has("ConfigMap/a/new")).toBe(true);
  expect(agent.deletes()).toEqual(["ConfigMap/a/old"]);
});

test("an error in reading a stack stops neither one that prunes nor one that depends on it", async () => {
  const agent = runFakeManager();
  agent.hooks.expectsInternalErrors = true;
  const kept = { "a.yaml": configMapText("a", "1") };
  agent.repository("a").commit({ ...kept, "old.yaml": configMapText("old", "1") });
  for (const name of ["b", "c"]) {
    agent.repository(name).commit({ "x.yaml": configMapText(name, "1") });
  }
  await agent.install({ a: {}, b: {}, c: { dependsOn: ["b"] } });
  agent.repository("b").readTree = bug;
  agent.repository("b").commit({ "x.yaml": configMapText("old", "1") });
  agent.repository("a").commit(kept);
  agent.repository("c").commit({ "x.yaml": configMapText("c", "2") });
  await agent.clock.advance(120_000);
  expect(new Set(agent.internalErrors)).toEqual(new Set(["b"]));
  expect(agent.cluster.writes().filter((each) => each.includes("/shop/"))).toEqual([]);
});

test.each(["reportBranch.commit", "forge.setCommitStatus"])(
  "an internal error in %s stops a stack, and not the agent",
  async (method) => {
    const reports = { pullRequest: { ...PULL_REQUEST, commitStatuses: "all" }, history: true };
    const agent = await runReportingParent(FILES, { reports });
    agent.hooks.expectsInternalErrors = true;
    const [port, name] = method.split(".");
    agent[port][name] = async () => bug();
    agent.cluster.remove("ConfigMap/b/b");
    await agent.push({ "clusters/prod/own.yaml": configMapText("own", "2") });
    await agent.clock.advance(120_000);
    expect(agent.internalErrors).not.toEqual([]);
    delete agent[port][name];
    await agent.clock.advance(400_000);
    expect(agent.manager.view.statusOf("prod")?.inSync).toBe(true);
  },
);

test("a one-shot sync throws the error", async () => {
  const agent = await runFamily();
  const [{ clock }, holder] = [agent, agent.stackOf("prod")];
  await agent.stop();
  const sync = new SyncWithChildren({
    ...holder.setup.ports,
    ...new FakeLeases(clock).join(() => undefined),
    digest,
    registry: new StackRegistry(),
    agentNamespace: "agents",
    stacks: [holder.setup.config],
    signal: new AbortController().signal,
    deadlineMs: Infinity,
    open: bug,
    onStopped: () => undefined,
  });
  await sync.start(holder);
  const result = sync.finish().catch((error: unknown) => error);
  await clock.advance(10_000);
  expect(await result).toBeInstanceOf(TypeError);
});
