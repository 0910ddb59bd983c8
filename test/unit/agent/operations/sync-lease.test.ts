import { expect, test } from "vitest";
import { syncStack } from "../../../../src/agent/operations/sync.ts";
import { RENEW_MS } from "../../../../src/agent/state/lease.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";

/**
 * Syncs a commit that takes 30 s to read. Another agent takes the Lease at `takenAtMs`, and gives
 * it up after the next renewal.
 * @returns the error message, whether the ConfigMap exists, and whether the Lease was released.
 */
async function syncSlowly(isOnePass: boolean, takenAtMs?: number): Promise<unknown> {
  const fake = openFakeStack({ term: undefined });
  const { reconciler, source, cluster, clock } = fake;
  cluster.namespaces.add("shop");
  source.commit({ "late.yaml": configMapText("late", "1") });
  const slowRead = new Promise<void>((resolve) => {
    clock.after(30_000, resolve);
  });
  // "blob" is the request for the content of a file.
  source.onRequest = async (line) => (line === "blob" ? slowRead : undefined);
  const events: string[] = [];
  const { lease, foreignLeases } = new FakeLeases(clock).join((event) => events.push(event));
  if (takenAtMs !== undefined) {
    clock.after(takenAtMs, () => foreignLeases.add("lockstep-shop"));
    clock.after(takenAtMs + RENEW_MS, () => foreignLeases.clear());
  }
  const errorMessagePromise = syncStack(reconciler, {
    signal: new AbortController().signal,
    schedule: { repeat: () => () => undefined },
    lease,
    lead: async (term) => openFakeStack({ reuseFrom: fake, term }).reconciler,
    isOnePass,
    timeoutMs: 50_000,
    hasConfirmedPrune: false,
    onStatus: () => undefined,
  }).then(() => "", String);
  await clock.advance(60_000);
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name: "late" };
  const { kind } = await cluster.read({ id, apiVersion: "v1" });
  return [
    await errorMessagePromise,
    kind,
    events.includes("release lockstep-shop") ? "released" : "not released",
  ];
}

test.each([true, false])(
  "a slow one-shot sync renews its Lease and writes (one pass: %s)",
  async (isOnePass) => {
    expect(await syncSlowly(isOnePass)).toEqual(["", "present", "released"]);
  },
);

test("a single pass that loses its Lease writes nothing and reports why", async () => {
  expect(await syncSlowly(true, 15_000)).toEqual([
    expect.stringContaining("lost its Lease"),
    "absent",
    "not released",
  ]);
});
