import { expect, test } from "vitest";
import { pause } from "../../../../../src/agent/runtime/timers.ts";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../../src/core/model/object/json.ts";
import { chooseRollback } from "../../../../../src/core/state/rollback/rollback-target.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

// The freeze is from 01:00 to 04:00 in Berlin. Daylight saving time ends that night, so it lasts
// four hours: from 23:00 to 03:00 UTC.
const FREEZE = {
  kind: "deny",
  schedule: "0 1 25 10 *",
  duration: "3h",
  timeZone: "Europe/Berlin",
  allowOverride: true,
};
const OPENS_AT = "2026-10-25T03:00:00.000Z";

/** Runs a stack of the ConfigMaps `a` and `b`, in sync at value 1, just before the freeze. */
async function startBeforeFreeze(settings: readonly string[] = []) {
  const windows = `windows: [${JSON.stringify(FREEZE)}]`;
  let fake = openFakeStack({ config: [windows, ...settings] });
  const { clock, cluster, source } = fake;
  async function advanceTo(time: string): Promise<void> {
    await clock.advance(Date.parse(time) - clock.now());
  }
  async function push(value: string, message?: string, annotationsOfA?: string): Promise<string> {
    const files = {
      "a.yaml": configMapText("a", value, annotationsOfA),
      "b.yaml": configMapText("b", value),
    };
    const commit = source.commit(files, message);
    await clock.advance(5000);
    return commit;
  }
  await advanceTo("2026-10-24T22:59:00Z");
  const firstCommit = await push("1");
  let running = runFakeStack(fake);
  await clock.advance(5000);
  return {
    clock,
    cluster,
    source,
    firstCommit,
    advanceTo,
    push,
    stack: () => fake.reconciler,
    values: () =>
      ["a", "b"].map((name) => textAt(cluster.objects.get(keyOf(name)), "data", "x")).join(" "),
    async editA(): Promise<void> {
      const live = cluster.objects.get(keyOf("a")) ?? {};
      cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
      await clock.advance(5000);
    },
    async restart(newSettings = settings): Promise<void> {
      await running.stop();
      fake = openFakeStack({ config: [windows, ...newSettings], reuseFrom: fake });
      running = runFakeStack(fake);
      await clock.advance(5000);
    },
  };
}

function keyOf(name: string) {
  return keyFrom(`ConfigMap/shop/${name}`);
}

test("a freeze holds a change across a restart and a daylight-saving change, and reverts drift", async () => {
  const agent = await startBeforeFreeze();
  await agent.advanceTo("2026-10-24T23:00:00Z");
  await agent.push("2");
  const heldStatus = { inSync: false, revision: agent.firstCommit, window: { opensAt: OPENS_AT } };
  expect([agent.values(), agent.stack().status]).toMatchObject(["1 1", heldStatus]);

  await agent.restart();
  await agent.editA();
  expect([agent.values(), agent.stack().status]).toMatchObject(["1 1", heldStatus]);

  await agent.advanceTo("2026-10-25T02:59:59Z");
  expect(agent.values()).toBe("1 1");
  await agent.advanceTo("2026-10-25T03:00:01Z");
  expect([agent.values(), agent.stack().status.inSync]).toEqual(["2 2", true]);
  expect(agent.stack().status.window).toBeUndefined();
});

test("a rollout that has begun finishes in a freeze, after a restart and despite a newer commit", async () => {
  const agent = await startBeforeFreeze();
  agent.cluster.onRequest = (line) => {
    if (line === "apply ConfigMap/shop/b") throw new ClusterError("throttled", "busy");
  };
  await agent.push("2");
  await agent.advanceTo("2026-10-24T23:00:10Z");
  await agent.push("3");
  expect(agent.values()).toBe("2 1");

  await agent.restart();
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(120_000);
  expect(agent.values()).toBe("2 2");
  expect(agent.stack().rollouts.records[0]).toMatchObject({ number: 2, outcome: "succeeded" });
  expect(agent.stack().status.window).toMatchObject({ opensAt: OPENS_AT });
});

test("a freeze allows an override and a rollback, but a resume applies the tip only after the freeze", async () => {
  const agent = await startBeforeFreeze();
  await agent.advanceTo("2026-10-25T00:30:00Z");
  await agent.push("2", "Fix it\n\nLockstep-Override-Window: shop");
  await agent.push("3");
  const { records } = agent.stack().rollouts;
  expect([agent.values(), records]).toMatchObject(["2 2", [{ overrodeWindow: true }, {}]]);
  expect(records[1]?.overrodeWindow).toBeUndefined();

  const choice = chooseRollback({ stack: "shop", records, reason: "", nowMs: agent.clock.now() });
  if (choice.kind !== "chosen") throw new Error(choice.kind);
  await agent.stack().state.write(() => ({ rollback: choice.rollback }));
  await agent.restart();
  expect(agent.values()).toBe("1 1");

  await agent.stack().state.write(() => ({ rollback: undefined }));
  await agent.editA();
  expect(agent.values()).toBe("1 1");
  await agent.advanceTo("2026-10-25T03:00:01Z");
  expect(agent.values()).toBe("3 3");
});

test("an override does not release a commit that arrives while it is rendered", async () => {
  const agent = await startBeforeFreeze();
  await agent.advanceTo("2026-10-25T00:30:00Z");
  await agent.push("2");
  agent.source.onRequest = async (line) => {
    if (line !== "blob") return;
    agent.source.onRequest = () => undefined;
    agent.source.commit({ "a.yaml": configMapText("a", "4"), "b.yaml": configMapText("b", "4") });
    await pause(agent.clock, 1_000);
  };
  await agent.push("3", "Fix it\n\nLockstep-Override-Window: shop");
  expect([agent.values(), agent.stack().status.window?.opensAt]).toEqual(["1 1", OPENS_AT]);
});

const RENDERED = ["commonMetadata: { labels: { team: shop } }"];
const OBSERVE = "{ lockstep.dev/mode: observe }";

test.each([
  ["plain", []],
  ["rendered", RENDERED],
])("a freeze holds a commit that changes only the mode of a %s manifest", async (_, settings) => {
  const agent = await startBeforeFreeze(settings);
  await agent.push("2", "Observe a", OBSERVE);
  await agent.advanceTo("2026-10-24T23:00:00Z");
  await agent.push("2", "Enforce a");
  await agent.restart();
  expect([agent.values(), agent.stack().status.window?.opensAt]).toEqual(["1 2", OPENS_AT]);
  await agent.advanceTo("2026-10-25T03:00:01Z");
  expect(agent.values()).toBe("2 2");
});

test("the mode that a rendered manifest got before a freeze stays in effect, although it began no rollout", async () => {
  const agent = await startBeforeFreeze(RENDERED);
  await agent.push("1", "Observe a", OBSERVE);
  await agent.editA();
  await agent.advanceTo("2026-10-24T23:00:00Z");
  await agent.push("1", "Change nothing", OBSERVE);
  expect([agent.values(), agent.stack().status.window]).toEqual(["edited 1", undefined]);
  await agent.push("1", "Enforce a");
  expect([agent.values(), agent.stack().status.window?.opensAt]).toEqual(["edited 1", OPENS_AT]);
});

test("a freeze does not hold an unchanged commit after a force-push has removed the recorded one", async () => {
  const agent = await startBeforeFreeze(RENDERED);
  await agent.advanceTo("2026-10-24T23:00:00Z");
  agent.source.loseCommit(agent.firstCommit);
  await agent.push("1", "Rewrite history");
  await agent.restart();
  await agent.editA();
  expect([agent.values(), agent.stack().status.window]).toEqual(["1 1", undefined]);
});

test("a freeze does not hold an unchanged commit after a variable was renamed", async () => {
  const agent = await startBeforeFreeze(["substitute: { vars: { OLD: '2' } }"]);
  await agent.push("${OLD}");
  await agent.restart(["substitute: { vars: { NEW: '2' } }"]);
  await agent.push("${NEW}");
  await agent.advanceTo("2026-10-24T23:00:00Z");
  await agent.push("${NEW}", "Change nothing");
  await agent.editA();
  expect([agent.values(), agent.stack().status.window]).toEqual(["2 2", undefined]);
});
