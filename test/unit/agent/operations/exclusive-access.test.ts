import { expect, test } from "vitest";
import { withExclusiveAccess } from "../../../../src/agent/operations/release/exclusive-access.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";

test("an interrupted `lockstep release` starts no work, and releases the Lease", async () => {
  const { clock, reconciler } = openFakeStack();
  const events: string[] = [];
  const { lease } = new FakeLeases(clock).join((event) => events.push(event));
  const options = {
    log: reconciler.setup.ports.log,
    signal: AbortSignal.abort(),
    timeoutMs: 1_000,
    isIgnoredByAgent: () => false,
  };
  await expect(
    withExclusiveAccess(stackToRelease({ reconciler, lease }), options, async () => "released"),
  ).rejects.toThrow("interrupted, so nothing was released");
  expect(events).toEqual(["release lockstep-shop"]);
});
