import { expect, test } from "vitest";
import { StackBalancer } from "../../../../src/agent/manager/balancer.ts";
import { Membership } from "../../../../src/agent/manager/membership.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { Heartbeat, LeasePort } from "../../../../src/ports/lease-port.ts";
import { FakeClock } from "../../../support/time/fake-clock.ts";

/** A group of replicas that share in-memory Leases, which never expire. */
function openGroup(stackCount: number) {
  const clock = new FakeClock();
  const leaseNames = Array.from({ length: stackCount }, (_, index) => `stack-${index}`);
  const heartbeats = new Map<string, Heartbeat>();
  const holders = new Map<string, string>();
  const replicas: ReturnType<typeof addReplica>[] = [];

  /**
   * `readable` is the number of stacks whose repository the replica can read. With `isStuck`, it sends
   * heartbeats but takes no Lease. With `isForbidden`, RBAC denies its heartbeats.
   */
  function addReplica(
    id: string,
    options: { group?: string; readable?: number; isStuck?: boolean; isForbidden?: boolean } = {},
  ) {
    const events: string[] = [];
    const lease: LeasePort = {
      replicaId: id,
      async hold(name, mayAcquire) {
        if (!holders.has(name) && mayAcquire()) holders.set(name, id);
        const holder = holders.get(name) ?? "";
        return holder === id ? { kind: "held" } : { kind: "not-held", holder };
      },
      async writeHeartbeats(changes) {
        if (options.isForbidden) throw new ClusterError("forbidden", "no");
        for (const [key, value] of changes) {
          if (value === undefined) heartbeats.delete(key);
          else heartbeats.set(key, value);
        }
        return heartbeats;
      },
    };
    const members = new Membership({
      lease,
      clock,
      log: { warn: () => events.push("warning") },
      findGroup: () => options.group ?? "shop",
      countReadableSources: () => options.readable ?? stackCount,
      onPeerWebhook: () => events.push("webhook"),
    });
    const balancer = new StackBalancer(members, clock);
    balancer.setLeases(leaseNames);
    async function tick(): Promise<void> {
      await members.sendHeartbeat();
      if (options.isStuck) return;
      await Promise.all(leaseNames.map(async (name) => balancer.hold(lease, name)));
      for (const name of leaseNames.filter((each) => balancer.dropIfSurplus(each))) {
        holders.delete(name);
        events.push("hand-over");
      }
    }
    const replica = { id, members, events, tick };
    replicas.push(replica);
    return replica;
  }

  /** Runs the replicas for `seconds`, and returns the number of Leases that each holds. */
  async function run(seconds: number): Promise<number[]> {
    for (let elapsedSeconds = 0; elapsedSeconds < seconds; elapsedSeconds += 2) {
      for (const replica of replicas) await replica.tick();
      await clock.advance(2_000);
    }
    return replicas.map(({ id }) => [...holders.values()].filter((each) => each === id).length);
  }
  return { addReplica, run, heartbeats };
}

test.each([
  [9, [3, 3, 3]],
  [4, [2, 1, 1]],
  [2, [1, 1, 0]],
])(
  "%i stacks are spread over three replicas as %j, and no stack moves twice",
  async (stackCount, shares) => {
    const { addReplica, run } = openGroup(stackCount);
    const first = addReplica("a");
    expect(await run(2)).toEqual([stackCount]);
    const replicas = [first, addReplica("b"), addReplica("c")];
    expect(await run(60)).toEqual(shares);
    // The only events are hand-overs, one for each stack that the first replica gives up.
    expect(replicas.flatMap(({ events }) => events)).toHaveLength(stackCount - shares[0]);
  },
);

test.each([{ readable: 3 }, { group: "other" }])(
  "no stack is handed to a replica that reads fewer repositories or is in another group: %j",
  async (options) => {
    const { addReplica, run } = openGroup(4);
    addReplica("a");
    addReplica("b", options);
    expect(await run(60)).toEqual([4, 0]);
  },
);

test("stacks that no other replica takes are reacquired, and kept for five minutes", async () => {
  const { addReplica, run } = openGroup(4);
  const { events } = addReplica("a");
  addReplica("b", { isStuck: true });
  expect(await run(8)).toEqual([2, 0]);
  expect(await run(12)).toEqual([4, 0]);
  await run(280);
  expect(events).toHaveLength(2);
});

test("a dead replica's heartbeat causes no hand-over, and is removed", async () => {
  const { addReplica, run, heartbeats } = openGroup(4);
  const { events } = addReplica("a");
  await run(2);
  heartbeats.set("dead", { group: "shop", sequence: 7, readable: 4, webhooks: 0 });
  await run(12);
  expect([events, [...heartbeats.keys()]]).toEqual([[], ["a"]]);
});

test("a replica that may not send heartbeats warns once and leads every stack", async () => {
  const { addReplica, run } = openGroup(4);
  const { events } = addReplica("a", { isForbidden: true });
  expect([await run(10), events]).toEqual([[4], ["warning"]]);
});

test("a webhook reaches the other replicas once", async () => {
  const { addReplica, run } = openGroup(1);
  const [first, second] = [addReplica("a"), addReplica("b")];
  first.members.relayWebhook();
  await run(10);
  expect([first.events, second.events]).toEqual([[], ["webhook"]]);
});
