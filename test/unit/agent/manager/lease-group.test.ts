import { describe, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const CHILD_LEASE_NAMES = ["lockstep.children.prod.0", "lockstep.children.prod.1"] as const;

function appFiles(count: number): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [
      `apps/app-${index}/a.yaml`,
      configMapText("a", "1"),
    ]),
  );
}

/** The number of timers that an idle agent with this many children sets in two minutes. */
async function countTimers(count: number): Promise<number> {
  const external = { allow: ["status.example"] };
  const { clock, heldLeases, schedules } = await runParent(appFiles(count), { external });
  expect([...heldLeases].map(String).toSorted()).toEqual(["lockstep-prod", ...CHILD_LEASE_NAMES]);
  expect(schedules.size).toBe(2);
  await clock.advance(60_000);
  let timerCount = 0;
  const after = clock.after.bind(clock);
  clock.after = (delayMs, callback) => {
    timerCount += 1;
    return after(delayMs, callback);
  };
  await clock.advance(120_000);
  return timerCount;
}

describe("children", () => {
  test("share two Leases, and 12 idle children set no more timers than 4", async () => {
    expect(await countTimers(12)).toBe(await countTimers(4));
  });

  test("keep their Leases when a configuration change restarts them, and release them when the agent stops", async () => {
    const agent = await runParent(appFiles(4));
    agent.declare({ prod: { ...agent.prod, mode: "observe" } });
    await agent.clock.advance(10_000);
    expect(agent.events).toContain("start app-0");
    expect(agent.events.filter((each) => each.startsWith("release"))).toEqual([]);
    await agent.stop();
    expect([...agent.heldLeases]).toEqual([]);
  });

  test("stop with their parent when one of their Leases is lost, and leave all Leases to its holder", async () => {
    const agent = await runParent(appFiles(6));
    agent.foreignLeases.add(CHILD_LEASE_NAMES[0]);
    await agent.clock.advance(5_000);
    agent.cluster.requests.length = 0;
    await agent.push(
      Object.fromEntries(Object.keys(appFiles(6)).map((path) => [path, configMapText("a", "2")])),
    );
    expect([agent.cluster.writes(), [...agent.heldLeases]]).toEqual([[], []]);
    expect(agent.manager.health.filter(({ holdsLease }) => holdsLease)).toEqual([]);
    agent.foreignLeases.clear();
    await agent.clock.advance(15_000);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { inSync: 6 } });
  });

  test("do not delay readiness", async () => {
    const agent = runFakeManager();
    const childStart = new Trigger();
    agent.hooks.onOpen = async (name) => (name === "prod" ? undefined : childStart.wait());
    agent.repository("prod").commit(appFiles(2));
    await agent.install({ prod: { children: { folders: ["apps/*"] } } });
    expect([agent.manager.health.length, agent.manager.isReady]).toEqual([3, true]);
    childStart.fire();
  });
});

describe("a configured stack that becomes a child", () => {
  const leaseKey = keyFrom("Lease.coordination.k8s.io/agents/lockstep-app-0");

  /** Makes `app-0` a child while another replica holds its old Lease. Reads of that Lease throw `errors` first. */
  async function becomeChild(errors: ClusterError[]): Promise<ReturnType<typeof runFakeManager>> {
    const agent = runFakeManager();
    const source = { url: "https://git.example/team/prod", path: "apps/app-0" };
    agent.repository("prod").commit(appFiles(1));
    await agent.install({ "app-0": { source, namespace: "app-0" } });
    const renewTime = new Date(agent.clock.now()).toISOString();
    agent.cluster.objects.set(leaseKey, {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "lockstep-app-0", namespace: "agents" },
      spec: { holderIdentity: "other", leaseDurationSeconds: 3_600, renewTime },
    });
    agent.cluster.onRequest = (line) => {
      const error = line === `read ${leaseKey}` ? errors.shift() : undefined;
      if (error !== undefined) throw error;
    };
    agent.repository("prod").commit({ "apps/app-0/a.yaml": configMapText("a", "2") });
    agent.declare({ prod: { children: { folders: ["apps/*"], allow: { stacks: ["app-0"] } } } });
    return agent;
  }

  test.each([0, 1, 20])(
    "waits while another replica holds its old Lease, with %i failed reads",
    async (length) => {
      const agent = await becomeChild(
        Array.from({ length }, () => new ClusterError("unreachable", "no response")),
      );
      await agent.clock.advance(60_000);
      expect(agent.events).toContain("release lockstep-app-0");
      expect(agent.cluster.writes().filter((line) => line.includes("app-0"))).toEqual([]);
      agent.cluster.objects.delete(leaseKey);
      await agent.clock.advance(20_000);
      expect(agent.statusOf("app-0")).toMatchObject({ inSync: true, parent: "prod" });
    },
  );

  test("starts as soon as a retry shows that its old Lease is free", async () => {
    const agent = await becomeChild([new ClusterError("unreachable", "no response")]);
    agent.cluster.objects.delete(leaseKey);
    await agent.clock.advance(10_000);
    expect(agent.cluster.writes()).toContain("apply ConfigMap/app-0/a");
  });

  test("does not wait if it may not read its old Lease", async () => {
    const agent = await becomeChild([new ClusterError("forbidden", "denied")]);
    await agent.clock.advance(10_000);
    expect(agent.cluster.writes()).toContain("apply ConfigMap/app-0/a");
  });
});
