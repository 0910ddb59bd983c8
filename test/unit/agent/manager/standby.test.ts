import { describe, expect, test } from "vitest";
import type { LeaseState } from "../../../../src/ports/lease-port.ts";
import { fakeLease } from "../../../support/agent/fake-lease.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack as run } from "../../../support/agent/run-fake-stack.ts";

const HELD_BY_OTHER: LeaseState = { kind: "not-held", holder: "other", expiresAtMs: 0 };

describe("Lease ownership", () => {
  test("logs each new holder once and its own takeover once, but does not log an unreachable API server as a change", async () => {
    const fake = openFakeStack();
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    const leaseState: { now: LeaseState | undefined } = { now: HELD_BY_OTHER };
    const running = run(fake, fakeLease(leaseState));
    await fake.clock.advance(20_000);
    expect(running.holders).toEqual(["other"]);
    // The API server becomes unreachable.
    leaseState.now = undefined;
    await fake.clock.advance(10_000);
    leaseState.now = { kind: "not-held", holder: "third", expiresAtMs: 0 };
    await fake.clock.advance(10_000);
    leaseState.now = { kind: "held", renewBeforeMs: Number.MAX_SAFE_INTEGER };
    await fake.clock.advance(10_000);
    // "none": no other agent holds the Lease.
    expect(running.holders).toEqual(["other", "third", "none"]);
    expect(fake.infos.filter((each) => each.includes("Lease"))).toEqual([
      "another agent holds the stack's Lease: this agent is on standby and takes over when the leader stops",
      "another agent holds the stack's Lease: this agent is on standby and takes over when the leader stops",
      "acquired the stack's Lease; this agent is now the leader",
    ]);
  });

  test("logs nothing if the Lease is acquired at the start", async () => {
    const fake = openFakeStack();
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    const held: LeaseState = { kind: "held", renewBeforeMs: Number.MAX_SAFE_INTEGER };
    const running = run(fake, fakeLease({ now: held }));
    await fake.clock.advance(20_000);
    expect(running.holders).toEqual([]);
    expect(fake.infos.filter((each) => each.includes("Lease"))).toEqual([]);
  });

  test("releases the Lease on shutdown", async () => {
    const fake = openFakeStack();
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    const lease = fakeLease({ now: { kind: "held", renewBeforeMs: Number.MAX_SAFE_INTEGER } });
    const running = run(fake, lease);
    await fake.clock.advance(1_000);
    await running.stop();
    expect(lease.released).toBe(true);
  });
});
