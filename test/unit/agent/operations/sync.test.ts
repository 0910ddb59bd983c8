import { expect, test } from "vitest";
import { endWaitForHolder, syncStack } from "../../../../src/agent/operations/sync.ts";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { emptyStatus } from "../../../../src/core/report/status/empty-status.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import type { LeaseState } from "../../../../src/ports/lease-port.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { stateText } from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

/** Syncs as a command does, on the ports of `fake`. */
async function sync(fake: FakeStack, leaseState: () => LeaseState, options = {}) {
  const { clock } = fake;
  const result = syncStack(openFakeStack({ reuseFrom: fake, term: undefined }).reconciler, {
    signal: new AbortController().signal,
    schedule: { repeat: () => () => undefined },
    lease: { ...new FakeLeases(clock).portOf("command"), hold: async () => leaseState() },
    lead: async (term) => openFakeStack({ reuseFrom: fake, term }).reconciler,
    isOnePass: false,
    timeoutMs: 50_000,
    hasConfirmedPrune: false,
    onStatus: () => undefined,
    ...options,
  });
  await clock.advance(60_000);
  return result;
}

test.each([false, true])(
  "a sync that is interrupted while it acquires the Lease writes nothing (one pass: %s)",
  async (isOnePass) => {
    const fake = openFakeStack();
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    const abortController = new AbortController();
    function acquire(): LeaseState {
      abortController.abort();
      return { kind: "held", renewBeforeMs: Number.MAX_SAFE_INTEGER };
    }
    const status = await sync(fake, acquire, { signal: abortController.signal, isOnePass });
    expect([status.inSync, fake.cluster.writes()]).toEqual([false, []]);
  },
);

test("a watch event during a slow status write does not make a one-shot sync end out of sync", async () => {
  const fake = openFakeStack();
  const { reconciler, source, cluster, clock } = fake;
  cluster.namespaces.add("shop");
  source.commit({ "a.yaml": configMapText("a", "1") });
  await reconciler.source.fetch();
  await reconciler.pass();
  source.commit({ "a.yaml": configMapText("a", "1"), "README.md": "new" });
  await reconciler.source.fetch();
  let slowWrites = 0;
  cluster.onRequest = async (line) => {
    if (!(reconciler.status.inSync && reconciler.status.revision === reconciler.source.tip)) return;
    if (!line.startsWith("apply ConfigMap/agents/") || slowWrites > 0) return;
    slowWrites += 1;
    reconciler.queue.add(keyFrom("ConfigMap/shop/a"));
    await pause(clock, 2_000);
  };
  const status = await sync(fake, () => ({ kind: "held", renewBeforeMs: clock.now() + 10_000 }), {
    lead: async () => reconciler,
  });
  expect([slowWrites, status.inSync]).toEqual([1, true]);
});

test("a one-shot sync waits for a running agent that is slow to read the new commit", async () => {
  const agent = openFakeStack();
  const { source, clock } = agent;
  source.commit({ "a.yaml": configMapText("a", "1") });
  runFakeStack(agent);
  await clock.advance(10_000);
  // "blob" is the request for the content of a file.
  source.onRequest = async (line) => (line === "blob" ? pause(clock, 10_000) : undefined);
  const revision = source.commit({ "a.yaml": configMapText("a", "2") });
  const status = await sync(agent, () => ({
    kind: "not-held",
    holder: "agent",
    expiresAtMs: clock.now() + 15_000,
  }));
  expect(status).toMatchObject({ inSync: true, revision });
});

test("a one-shot sync that times out while an agent holds the Lease returns that agent's status", async () => {
  const agent = openFakeStack();
  const { source, clock } = agent;
  const annotations = { "lockstep.dev/after": "ConfigMap/missing" };
  const heldManifest = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a", annotations },
  };
  const revision = source.commit({ "a.yaml": JSON.stringify(heldManifest) });
  runFakeStack(agent);
  const status = await sync(agent, () => ({
    kind: "not-held",
    holder: "agent",
    expiresAtMs: clock.now() + 15_000,
  }));
  expect(status).toMatchObject({ inSync: false, timedOut: true, revision });
});

test.each([false, true])("a sync records its rollout (one pass: %s)", async (isOnePass) => {
  const fake = openFakeStack();
  const commit = fake.source.commit({ "a.yaml": configMapText("a", "1") });
  await sync(fake, () => ({ kind: "held", renewBeforeMs: Number.MAX_SAFE_INTEGER }), { isOnePass });
  // A single pass does not wait to see the result of its writes.
  expect(parseRollouts(stateText(fake.cluster, "shop", "rollouts"))).toMatchObject([
    { commit, outcome: isOnePass ? "in-progress" : "succeeded" },
  ]);
});

test("a wait that ends before the agent's next poll says so", () => {
  const status = { ...emptyStatus("shop"), tip: "a".repeat(40) };
  const wait = { stack: "shop", tip: "b".repeat(40), holder: "agent", isStopped: false };
  expect(() => endWaitForHolder(status, wait)).toThrow(/has not reported on bbbbbbb yet/);
});
