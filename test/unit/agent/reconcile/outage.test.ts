import { expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { removeRevisions } from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";

async function openSynced(): Promise<FakeStack> {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const running = runFakeStack(fake);
  await fake.clock.advance(5_000);
  await running.stop();
  return fake;
}

test("a running agent keeps enforcing its revision while Git is down", async () => {
  const { reconciler, source } = await openSynced();
  source.error = new SourceError("unreachable", "down");
  await reconciler.source.fetch();
  const { status } = await reconciler.pass();
  // `refusals` are the errors from the API server, Git or the forge.
  expect(status.refusals).toMatchObject([{ service: "repository" }]);
  expect(status.notEnforcing).toBeUndefined();
});

test("while the first fetch hangs without a stored revision, the stored status is out of sync and not enforcing", async () => {
  const fake = openFakeStack({ reuseFrom: await openSynced() });
  removeRevisions(fake.cluster);
  const unblockFetch = new AbortController();
  fake.source.onRequest = async () => {
    if (unblockFetch.signal.aborted) return;
    await new Promise((resolve) => unblockFetch.signal.addEventListener("abort", resolve));
  };
  runFakeStack(fake);
  await fake.clock.advance(11_000);
  const statusDuringFetch = await fake.reconciler.state.readStatus();
  unblockFetch.abort();
  await fake.clock.advance(5_000);
  expect(statusDuringFetch).toMatchObject({ inSync: false, notEnforcing: {} });
  const statusAfterFetch = await fake.reconciler.state.readStatus();
  expect([statusAfterFetch?.inSync, statusAfterFetch?.notEnforcing]).toEqual([true, undefined]);
});

test("while the cluster is unreachable, the status keeps the time of the last complete pass", async () => {
  const { reconciler, cluster, clock } = await openSynced();
  await reconciler.pass();
  const lastSeenAt = new Date(clock.now()).toISOString();
  cluster.onRequest = async () => Promise.reject(new ClusterError("unreachable", "down"));
  for (const delayMs of [1_000, 60_000]) {
    await clock.advance(delayMs);
    reconciler.state.invalidate();
    expect((await reconciler.pass()).status).toMatchObject({
      notEnforcing: { lastSeenAt },
      refusals: [{ service: "cluster" }],
    });
  }
});

test("after a pass that could not reach the cluster, a slow pass does not leave 'in sync' stored", async () => {
  const fake = openFakeStack({ reuseFrom: await openSynced() });
  const { clock, cluster, reconciler, source } = fake;
  runFakeStack(fake);
  await clock.advance(5_000);
  cluster.onRequest = async () => Promise.reject(new ClusterError("unreachable", "down"));
  source.commit({ "a.yaml": configMapText("a", "2") });
  await reconciler.source.fetch();
  await clock.advance(500);
  const slowRead = new Trigger();
  cluster.onRequest = async (line) => (line.includes("Secret/") ? slowRead.wait() : undefined);
  await clock.advance(8_000);
  const stored = await reconciler.state.readStatus();
  cluster.onRequest = () => undefined;
  slowRead.fire();
  expect(stored?.inSync).toBe(false);
});
