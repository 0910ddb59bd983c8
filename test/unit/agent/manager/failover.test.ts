import { expect, test } from "vitest";
import { KubernetesLease } from "../../../../src/adapters/kubernetes/lease.ts";
import { StackLeases } from "../../../../src/agent/state/stack-leases.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

/** Processes that share one stored Lease and a fake clock. */
function openElection() {
  const { clock, reconciler } = openFakeStack();
  const server = {
    lease: { metadata: {}, spec: {} },
    async send({ body }) {
      server.lease = body ?? server.lease;
      return { status: 200, body: server.lease };
    },
  };
  async function start(holder: string) {
    const lease = new KubernetesLease({
      client: server,
      namespace: "n",
      manager: "m",
      holder,
      clock,
    });
    const leases = new StackLeases({ ...reconciler.setup.ports, lease });
    const claim = leases.claim(["lockstep-shop"]);
    const killSwitch = new AbortController();
    void leases.run(killSwitch.signal);
    await clock.advance(0);
    return { mayWrite: () => claim.isGranted && leases.isValid, kill: () => killSwitch.abort() };
  }
  async function timeUntil(isDone: () => boolean): Promise<number> {
    const startMs = clock.now();
    while (!isDone() && clock.now() - startMs < 30_000) await clock.advance(100);
    return clock.now() - startMs;
  }
  return { clock, server, start, timeUntil };
}

test.each([100, 1_500, 2_900, 3_900])(
  "a standby that starts after %i ms takes over within the Lease's duration, and at least 5 s after the leader stops leading",
  async (offsetMs) => {
    for (const killAtMs of [4_000, 20_000, 21_500, 23_900]) {
      const { clock, server, start, timeUntil } = openElection();
      const leader = await start("leader");
      await clock.advance(offsetMs);
      const standby = await start("standby");
      await clock.advance(killAtMs - offsetMs);
      leader.kill();
      const leaderStopsAfterMs = await timeUntil(() => !leader.mayWrite());
      const marginMs = await timeUntil(standby.mayWrite);
      expect(marginMs).toBeGreaterThanOrEqual(5_000);
      expect(leaderStopsAfterMs + marginMs).toBeLessThan(
        server.lease.spec.leaseDurationSeconds * 1_000,
      );
    }
  },
);

test("a Lease of an older Lockstep version is taken over only after its full duration", async () => {
  const { server, start, timeUntil } = openElection();
  (await start("leader")).kill();
  // An older version takes the Lease without updating its `renew-deadline` annotation, which would
  // otherwise let a standby take over early.
  server.lease.spec.holderIdentity = "older";
  const { mayWrite } = await start("standby");
  expect(await timeUntil(mayWrite)).toBeGreaterThanOrEqual(15_000);
});
