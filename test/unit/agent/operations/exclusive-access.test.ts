import { expect, test } from "vitest";
import { withExclusiveAccess } from "../../../../src/agent/operations/release/exclusive-access.ts";
import { fakeLease } from "../../../support/agent/fake-lease.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";

test("an interrupted `lockstep release` starts no work, and releases the Lease", async () => {
  const { reconciler } = openFakeStack();
  const lease = fakeLease({ now: { kind: "held", renewBeforeMs: Number.MAX_SAFE_INTEGER } });
  const options = {
    log: reconciler.setup.ports.log,
    signal: AbortSignal.abort(),
    timeoutMs: 1_000,
    isIgnoredByAgent: () => false,
  };
  await expect(
    withExclusiveAccess(stackToRelease({ reconciler, lease }), options, async () => "released"),
  ).rejects.toThrow("interrupted, so nothing was released");
  expect(lease.released).toBe(true);
});
