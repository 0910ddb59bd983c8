import { expect, test } from "vitest";
import { syncStack } from "../../../../src/agent/operations/sync.ts";
import type { LeaseState } from "../../../../src/ports/lease-port.ts";
import { fakeLease } from "../../../support/agent/fake-lease.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";

/**
 * Syncs a commit that takes 30 s to read. Another agent holds the Lease during the renewal at
 * `takenAtMs`.
 * @returns the error message, whether the ConfigMap exists, and whether the Lease was released.
 */
async function syncSlowly(isOnePass: boolean, takenAtMs?: number): Promise<unknown> {
  const { reconciler, source, cluster, clock } = openFakeStack();
  cluster.namespaces.add("shop");
  source.commit({ "late.yaml": configMapText("late", "1") });
  const startMs = clock.now();
  const slowRead = new Promise<void>((resolve) => {
    clock.after(30_000, resolve);
  });
  // "blob" is the request for the content of a file.
  source.onRequest = async (line) => (line === "blob" ? slowRead : undefined);
  const lease = fakeLease({
    get now(): LeaseState {
      return clock.now() - startMs === takenAtMs
        ? { kind: "not-held", holder: "other", expiresAtMs: clock.now() + 15_000 }
        : { kind: "held", renewBeforeMs: clock.now() + 10_000 };
    },
  });
  const errorMessagePromise = syncStack(reconciler, {
    signal: new AbortController().signal,
    schedule: { repeat: () => () => undefined },
    lease,
    isOnePass,
    timeoutMs: 50_000,
    hasConfirmedPrune: false,
    onStatus: () => undefined,
  }).then(() => "", String);
  await clock.advance(60_000);
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name: "late" };
  const { kind } = await cluster.read({ id, apiVersion: "v1" });
  return [await errorMessagePromise, kind, lease.released ? "released" : "not released"];
}

test.each([true, false])(
  "a slow one-shot sync renews its Lease and writes (one pass: %s)",
  async (isOnePass) => {
    expect(await syncSlowly(isOnePass)).toEqual(["", "present", "released"]);
  },
);

test("a single pass that loses its Lease writes nothing and reports why", async () => {
  expect(await syncSlowly(true, 16_000)).toEqual([
    expect.stringContaining("lost its Lease"),
    "absent",
    "not released",
  ]);
});
