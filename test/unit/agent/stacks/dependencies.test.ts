import { describe, expect, test } from "vitest";
import { previewStack } from "../../../../src/agent/operations/preview.ts";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const WEB = keyFrom("ConfigMap/shop/web");

/** Runs two stacks. `apps` depends on `infra`, which notices commits only on its schedule. */
async function startStacks(infraLocation: string) {
  const registry = new StackRegistry();
  const source = new FakeSource();
  const infra = openFakeStack({
    name: "infra",
    registry,
    sibling: { name: "apps", source },
  });
  const appsOptions = {
    name: "apps",
    config: ["dependsOn: [infra]"],
    reuseFrom: { ...infra, source },
    sibling: { name: "infra", source: infra.source },
  };
  const apps = openFakeStack({
    ...appsOptions,
    ...(infraLocation === "this process" && { registry }),
  });
  const { cluster, clock } = infra;
  infra.source.watch = () => () => undefined;
  cluster.put({
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { name: "lockstep-infra", namespace: "agents" },
    spec: {
      holderIdentity: "other",
      renewTime: new Date(clock.now()).toISOString(),
      leaseDurationSeconds: 3600,
    },
  });
  function commit(value: string): void {
    infra.source.commit({ "db.yaml": configMapText("db", value) });
    source.commit({
      "web.yaml": configMapText("web", value),
      "more.yaml": configMapText(`only-${value}`, ""),
    });
  }
  commit("1");
  const loops = { apps: runFakeStack(apps), infra: runFakeStack(infra) };
  await clock.advance(10_000);
  expect(apps.reconciler.status.inSync).toBe(true);
  cluster.requests.length = 0;
  return {
    apps,
    infra,
    cluster,
    clock,
    commit,
    loops,
    appsOptions,
    writes: () => cluster.writes().filter((line) => line.includes("/shop/")),
    webBlockers: () =>
      apps.reconciler.status.objects
        .find(({ id }) => id === WEB)
        ?.blockers.map(({ to, reason }) => `${to} ${reason}`),
  };
}

describe.each(["this process", "another replica"])(
  "a stack's dependsOn target that runs in %s",
  (infraLocation) => {
    test("rolls out first, even if the dependent fetches the commit earlier", async () => {
      const { apps, clock, commit, loops, writes } = await startStacks(infraLocation);
      commit("2");
      await clock.advance(10_000);
      loops.infra.fireSchedule();
      await clock.advance(10_000);
      expect(writes()[0]).toBe("apply ConfigMap/shop/db");
      expect(writes()).toContain("delete ConfigMap/shop/only-1");
      expect(apps.reconciler.status).toMatchObject({ inSync: true, revision: apps.source.tip });
    });

    // Columns: what is wrong with the commit of `infra`, and the reason of the blocker in `apps`.
    test.each([
      ["rejected", "Stalled"],
      // The reason `Refused` means that the commit failed validation.
      ["invalid", "Refused"],
      ["unreachable", "Unreadable"],
      ["slow", "NotObserved"],
    ])(
      "holds changes and prunes, but not reverts, while its commit is %s",
      async (fault, reason) => {
        const { apps, infra, cluster, clock, commit, loops, webBlockers, writes } =
          await startStacks(infraLocation);
        commit("2");
        if (fault === "invalid") {
          infra.source.commit({ "db.yaml": "apiVersion: v1\nkind: ConfigMap\n" });
        }
        if (fault === "unreachable") infra.source.error = new SourceError("unreachable", "down");
        if (fault === "slow") {
          infra.source.onRequest = async () =>
            new Promise((resolve) => clock.after(30_000, resolve));
        }
        cluster.onRequest = (line) => {
          if (line === "dry-run ConfigMap/shop/db") throw new ClusterError("invalid", "no");
        };
        loops.infra.fireSchedule();
        await clock.advance(10_000);
        expect(writes()).toEqual([]);
        expect(webBlockers()).toEqual([`Stack/infra ${reason}`]);
        expect(apps.reconciler.hasFinished).toBe(fault !== "slow");

        cluster.put(editObject(cluster.objects.get(WEB) ?? {}, "person", { data: { x: "edit" } }));
        await clock.advance(5_000);
        expect(textAt(cluster.objects.get(WEB), "data", "x")).toBe("1");

        infra.source.error = undefined;
        infra.source.onRequest = () => undefined;
        cluster.onRequest = () => undefined;
        infra.source.commit({ "db.yaml": configMapText("db", "3") });
        loops.infra.fireSchedule();
        await clock.advance(30_000);
        expect(textAt(cluster.objects.get(WEB), "data", "x")).toBe("2");
      },
    );

    test("is not read while the dependent has nothing to write", async () => {
      const { cluster, clock, infra, loops } = await startStacks(infraLocation);
      infra.source.requests.length = 0;
      loops.apps.fireSchedule();
      await clock.advance(120_000);
      expect([...cluster.requests, ...infra.source.requests]).toEqual([]);
    });
  },
);

test("a dependency that waits for an object of its dependent is reported as a cycle", async () => {
  const { infra, clock, commit, webBlockers } = await startStacks("this process");
  commit("2");
  infra.source.commit({
    "db.yaml": configMapText("db", "2", "{ lockstep.dev/after: ConfigMap/shop/only-2 }"),
  });
  await clock.advance(10_000);
  expect(webBlockers()).toEqual(["Stack/infra Cycle"]);
});

test("a status that the dependency's new leader has not checked yet is not trusted", async () => {
  const { apps, cluster, clock, loops, webBlockers } = await startStacks("another replica");
  await loops.infra.stop();
  cluster.remove("ConfigMap/shop/db");
  const time = "2100-01-01T00:00:00Z";
  cluster.put({
    ...cluster.objects.get(keyFrom("Lease.coordination.k8s.io/agents/lockstep-infra")),
    spec: { holderIdentity: "next", acquireTime: time, renewTime: time },
  });
  apps.source.commit({ "web.yaml": configMapText("web", "2") });
  await clock.advance(5_000);
  expect(webBlockers()).toEqual(["Stack/infra RollingOut"]);
});

test("the stored status of a dependency without a leader is not trusted", async () => {
  const { apps, cluster, clock, loops, webBlockers } = await startStacks("another replica");
  await loops.infra.stop();
  cluster.remove("Lease.coordination.k8s.io/agents/lockstep-infra");
  cluster.remove("ConfigMap/shop/db");
  apps.source.commit({ "web.yaml": configMapText("web", "2") });
  await clock.advance(5_000);
  expect(webBlockers()).toEqual(["Stack/infra Stalled"]);
});

test.each([
  ["1", "apply"],
  ["2", "hold"],
])(
  "if the dependency has the value 1 live and %s in Git, the dependent's plan has the action %s",
  async (value, action) => {
    const { commit, infra, loops, appsOptions, cluster } = await startStacks("another replica");
    await Promise.all([loops.apps.stop(), loops.infra.stop()]);
    commit("2");
    infra.source.commit({ "renamed.yaml": configMapText("db", value) });
    const { objects } = await previewStack(openFakeStack(appsOptions).reconciler);
    expect(objects.map((each) => each.action)).toEqual([action, action]);
    expect(cluster.writes()).toEqual([]);
  },
);

// A one-shot sync waits 15 seconds for a new kind to be served.
test.each([
  [10_000, true],
  [20_000, false],
])(
  "%i ms after the rollout, a one-shot sync still waits for an unserved kind: %s",
  async (delayMs, isWaiting) => {
    const { apps, cluster, clock, webBlockers } = await startStacks("this process");
    cluster.unservedKinds.add("Boat.sea.example");
    apps.source.commit({
      "web.yaml": configMapText("web", "1"),
      "boat.yaml": "{ apiVersion: sea.example/v1, kind: Boat, metadata: { name: a } }",
    });
    await clock.advance(delayMs);
    expect(webBlockers()).toEqual([]);
    expect(apps.reconciler.hasFinished).toBe(!isWaiting);
  },
);

test("the wait for an unserved kind also ends during a rollback", async () => {
  const { apps, cluster, clock } = await startStacks("this process");
  const boat = "{ apiVersion: sea.example/v1, kind: Boat, metadata: { name: a } }";
  for (const value of ["2", "3"]) {
    apps.source.commit({ "web.yaml": configMapText("web", value), "boat.yaml": boat });
    await clock.advance(5_000);
  }
  requestRollback(cluster, "apps", clock.now());
  await clock.advance(1_000);
  cluster.unservedKinds.add("Boat.sea.example");
  apps.reconciler.cache.relist();
  await clock.advance(30_000);
  expect(apps.reconciler.status).toMatchObject({ rollback: { reason: "INC-1" }, inSync: false });
  expect(apps.reconciler.hasFinished).toBe(true);
});
