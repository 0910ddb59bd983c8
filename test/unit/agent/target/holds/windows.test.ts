import { describe, expect, test } from "vitest";
import { suspendStack } from "../../../../../src/agent/operations/controls.ts";
import { syncStack } from "../../../../../src/agent/operations/sync.ts";
import { type WaitProgress, waitForCommit } from "../../../../../src/agent/operations/wait.ts";
import type { Term } from "../../../../../src/agent/runtime/term.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../../../src/core/state/records/rollout-history.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, stateText } from "../../../../support/agent/pins.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { storeLease } from "../../../../support/agent/stored-lease.ts";
import { runParentWithStatefulSets, workload } from "../../../../support/agent/workload-parent.ts";
import { codesOf } from "../../../../support/plan/message-codes.ts";

/** Denies rollouts from 00:20 to 00:25. The fake clock starts at 00:16:40. */
const DENY_WINDOW = { kind: "deny", schedule: "20 0 * * *", duration: "5m", allowOverride: true };
const [DENY_START_MS, DENY_END_MS] = [20 * 60_000, 25 * 60_000];
const WINDOW_STATUS = { opensAt: new Date(DENY_END_MS).toISOString(), mayOverride: true };

async function runShop(settings: JsonObject = {}) {
  const agent = runFakeManager();
  const { clock, cluster } = agent;
  const source = agent.repository("shop");
  const stacks = { shop: { windows: [DENY_WINDOW], ...settings } };
  async function push(value: string, otherFiles = {}, message?: string): Promise<string> {
    const commit = source.commit({ "a.yaml": configMapText("a", value), ...otherFiles }, message);
    await clock.advance(10_000);
    return commit;
  }
  const firstCommit = await push("1");
  await agent.install(stacks);
  return {
    ...agent,
    firstCommit,
    push,
    value: (name = "a") => liveValue(cluster, `shop/${name}`),
    status: () => agent.statusOf("shop"),
    until: async (atMs: number) => clock.advance(atMs - clock.now()),
    async restart(): Promise<void> {
      agent.manager.setStacks([]);
      await clock.advance(1_000);
      await agent.install(stacks);
    },
  };
}

test("a deny window holds a change across a restart, still reverts drift, and applies the change when it ends", async () => {
  const shop = await runShop();
  await shop.until(DENY_START_MS);
  const readmeCommit = await shop.push("1", { "README.md": "" });
  expect(shop.status()).toMatchObject({ inSync: true, revision: readmeCommit });
  const tip = await shop.push("2");
  await shop.restart();
  shop.cluster.remove("ConfigMap/shop/a");
  await shop.until(DENY_END_MS - 1);
  expect(shop.value()).toBe("1");
  expect(shop.status()).toMatchObject({
    inSync: false,
    revision: readmeCommit,
    tip,
    window: WINDOW_STATUS,
  });
  expect(shop.stackOf("shop")?.hasFinished).toBe(true);
  await shop.clock.advance(1_000);
  expect([shop.value(), shop.status()?.inSync, shop.status()?.window]).toEqual([
    "2",
    true,
    undefined,
  ]);
});

test("a rollout does not begin if the window closes while it is being planned", async () => {
  const shop = await runShop();
  await shop.until(DENY_START_MS - 500);
  shop.cluster.onRequest = async (line) => {
    if (!line.startsWith("dry-run")) return;
    await new Promise((resolve) => void shop.clock.after(600, resolve));
  };
  await shop.push("2");
  await shop.until(DENY_END_MS - 1);
  expect([shop.value(), shop.status()?.window]).toEqual(["1", WINDOW_STATUS]);
});

test("a new stack applies nothing until the deny window ends", async () => {
  const agent = runFakeManager();
  agent.repository("shop").commit({ "a.yaml": configMapText("a", "1") });
  await agent.clock.advance(DENY_START_MS - agent.clock.now());
  await agent.install({ shop: { windows: [DENY_WINDOW] } });
  expect(agent.statusOf("shop")).toMatchObject({ revision: "", window: WINDOW_STATUS });
  expect(agent.stackOf("shop")?.hasFinished).toBe(true);
  await agent.clock.advance(300_000);
  expect(liveValue(agent.cluster, "shop/a")).toBe("1");
});

test("a stack that is resumed during a deny window begins no rollout", async () => {
  const shop = await runShop();
  const stack = shop.stackOf("shop");
  if (stack === undefined) throw new Error("not running");
  await suspendStack(stack, { reason: "", until: "" });
  await shop.push("2");
  await shop.until(DENY_START_MS);
  await suspendStack(stack, undefined);
  await shop.clock.advance(10_000);
  expect([shop.value(), shop.status()?.window]).toEqual(["1", WINDOW_STATUS]);
});

test("the trailer Lockstep-Override-Window lets one rollout begin, and the history records that", async () => {
  const shop = await runShop();
  await shop.until(DENY_START_MS);
  await shop.push("2", {}, "Fix\n\nLockstep-Override-Window: shop");
  await shop.push("3");
  expect(shop.value()).toBe("2");
  expect(parseRollouts(stateText(shop.cluster, "shop", "rollouts"))[0]?.overrodeWindow).toBe(true);
});

test("a rollback proceeds in a deny window, and the commit that would end the rollback waits", async () => {
  const shop = await runShop();
  await shop.push("bad");
  await shop.until(DENY_START_MS);
  await shop.push("held");
  requestRollback(shop.cluster, "shop", shop.clock.now());
  await shop.clock.advance(10_000);
  expect([shop.value(), shop.status()?.rollback?.to]).toEqual(["1", shop.firstCommit]);
  await shop.push("fixed");
  expect([shop.value(), shop.status()?.rollback?.reason, shop.status()?.window]).toEqual([
    "1",
    "INC-1",
    WINDOW_STATUS,
  ]);
  expect(shop.stackOf("shop")?.source.target.isRollback).toBe(true);
  await shop.until(DENY_END_MS + 1_000);
  expect([shop.value(), shop.stackOf("shop")?.source.target.isRollback]).toEqual(["fixed", false]);
});

async function runWithHeldCommit() {
  const shop = await runShop();
  await shop.until(DENY_START_MS);
  const commit = await shop.push("2");
  const stack = shop.stackOf("shop");
  if (stack === undefined) throw new Error("not running");
  return { ...shop, commit, stack, signal: new AbortController().signal };
}

describe("during a deny window", () => {
  test.each([
    [60_000, { isRolledOut: false, isHeld: true }],
    [600_000, { isRolledOut: true }],
  ])("`lockstep wait` with a timeout of %i ms ends with %j", async (timeoutMs, expected) => {
    const { clock, cluster, stack, commit, signal, until } = await runWithHeldCommit();
    storeLease({ clock, cluster, reconciler: stack });
    const progressUpdates: WaitProgress[] = [];
    const wait = waitForCommit(stack.setup, {
      commit,
      timeoutMs,
      signal,
      onProgress: (each) => progressUpdates.push(each),
    });
    await until(DENY_END_MS + 10_000);
    await wait;
    expect(progressUpdates.at(-1)).toMatchObject(expected);
  });

  test.each([true, false])(
    "`lockstep sync` ends at once and applies nothing (with a running agent: %s)",
    async (hasAgent) => {
      const shop = await runWithHeldCommit();
      const { clock, signal } = shop;
      if (!hasAgent) await shop.stop();
      const { config, stacks } = shop.stack.setup;
      const managed = { config, stacks, sourceOf: () => shop.repository("shop") };
      function open(term?: Term) {
        return openFakeStack({ reuseFrom: shop.world.ports, managed, term }).reconciler;
      }
      const lease = hasAgent
        ? {
            ...shop.lease,
            hold: async () =>
              ({ kind: "not-held", holder: "agent", expiresAtMs: clock.now() + 13_000 }) as const,
          }
        : shop.lease;
      const options = {
        signal,
        lease,
        isOnePass: false,
        timeoutMs: 20_000,
        hasConfirmedPrune: false,
      };
      const sync = syncStack(open(), {
        ...options,
        lead: async (term) => open(term),
        schedule: { repeat: () => () => undefined },
        onStatus: () => undefined,
      });
      await clock.advance(30_000);
      expect(await sync).toMatchObject({ inSync: false, window: WINDOW_STATUS });
      expect([(await sync).timedOut, shop.value()]).toEqual([undefined, "1"]);
    },
  );
});

async function runWithOtherStack(otherSettings: JsonObject) {
  const shop = await runShop();
  const files = {
    "b.yaml": configMapText("b", "1"),
    "c.yaml": configMapText("c", "1"),
    "d.yaml": configMapText("d", "1"),
  };
  shop.repository("other").commit(files);
  await shop.install({ shop: { windows: [DENY_WINDOW] }, other: otherSettings });
  await shop.until(DENY_START_MS);
  return { ...shop, files };
}

describe("another stack", () => {
  test("that depends on the held stack waits for the held change, and says why", async () => {
    const shop = await runWithOtherStack({ dependsOn: ["shop"] });
    await shop.push("2");
    shop.repository("other").commit({ ...shop.files, "b.yaml": configMapText("b", "2") });
    await shop.clock.advance(10_000);
    expect(shop.value("b")).toBe("1");
    expect(shop.statusOf("other")?.objects[0]?.blockers[0]?.reason).toBe("WaitingForWindow");
    expect(shop.manager.health.map(({ isOnHold }) => isOnHold)).toEqual([true, true]);
    expect(shop.stackOf("other")?.hasFinished).toBe(true);
  });

  test("that depends on the held stack says why its prune waits", async () => {
    const shop = await runWithOtherStack({ dependsOn: ["shop"] });
    await shop.push("2");
    const { "b.yaml": _, ...remainingFiles } = shop.files;
    shop.repository("other").commit(remainingFiles);
    await shop.clock.advance(10_000);
    expect(shop.statusOf("other")?.orphans.map(({ why }) => codesOf(why))).toEqual([
      "StackRollout(shop, its change waits for a deployment window)",
    ]);
  });

  test("does not prune an object that the held commit moves to the held stack, but prunes others", async () => {
    const shop = await runWithOtherStack({});
    await shop.push("1", { "b.yaml": configMapText("b", "1") });
    shop.repository("other").commit({ "d.yaml": configMapText("d", "1") });
    await shop.clock.advance(30_000);
    expect([shop.value("b"), shop.value("c")]).toEqual(["1", undefined]);
  });
});

function bothChildrenWith(value: string) {
  const text = configMapText("a", value);
  return { "apps/db/a.yaml": text, "apps/web/a.yaml": text };
}

describe("the children of a parent in a deny window", () => {
  const FILES = {
    "apps/db/a.yaml": configMapText("a", "1"),
    "apps/web/a.yaml": configMapText("a", "1"),
    "clusters/prod/web.yaml": stackDocument("web", {
      source: { path: "apps/web" },
      dependsOn: ["db"],
    }),
  };
  test("stay at their parent's pinned commit, and only the changed child reports the window", async () => {
    const agent = await runParent(FILES, { windows: [DENY_WINDOW] });
    await agent.clock.advance(DENY_START_MS - agent.clock.now());
    await agent.push({ "apps/db/README.md": "" });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
    await agent.push({
      "apps/web/a.yaml": configMapText("a", "2"),
      "apps/new/a.yaml": configMapText("a", "1"),
    });
    await agent.restart();
    expect(["prod", "web", "db"].map((name) => agent.statusOf(name)?.window)).toEqual([
      WINDOW_STATUS,
      { ...WINDOW_STATUS, inheritedFrom: "prod" },
      undefined,
    ]);
    expect([liveValue(agent.cluster, "web/a"), agent.configOf("new")]).toEqual(["1", undefined]);
    await agent.clock.advance(300_000);
    expect([liveValue(agent.cluster, "web/a"), agent.statusOf("prod")?.inSync]).toEqual([
      "2",
      true,
    ]);
  });

  test.each(["before", "after"])(
    "begin no rollout if they were suspended %s the window began",
    async (when) => {
      const agent = await runParent(FILES, { windows: [DENY_WINDOW] });
      async function suspendWeb(isSuspended: boolean): Promise<void> {
        const web = agent.stackOf("web");
        if (web === undefined) throw new Error("not running");
        await suspendStack(web, isSuspended ? { reason: "", until: "" } : undefined);
        await agent.clock.advance(10_000);
      }
      const gate = { "config.kubernetes.io/depends-on": "/namespaces/db/ConfigMap/gate" };
      await suspendWeb(when === "before");
      await agent.push({
        ...bothChildrenWith("2"),
        "apps/db/b.yaml": configMapText("b", "2", JSON.stringify(gate)),
      });
      await agent.clock.advance(DENY_START_MS - agent.clock.now());
      if (when === "after") await suspendWeb(true);
      await suspendWeb(false);
      await agent.restart();
      const metadata = { name: "gate", namespace: "db", uid: "gate", resourceVersion: "1" };
      agent.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
      await agent.clock.advance(30_000);
      expect(["db/b", "web/a"].map((id) => liveValue(agent.cluster, id))).toEqual(["2", "1"]);
      await agent.clock.advance(300_000);
      expect([liveValue(agent.cluster, "web/a"), agent.statusOf("prod")?.inSync]).toEqual([
        "2",
        true,
      ]);
    },
  );

  test("finish their parent's failed rollout in a closed window once the cause is gone", async () => {
    const files = { ...FILES, "apps/db/db.yaml": workload("db", "1") };
    const agent = await runParentWithStatefulSets(files, { windows: [DENY_WINDOW], onFailure: {} });
    // The pod of a workload whose tag ends in 9 does not become ready.
    await agent.deploy({ ...bothChildrenWith("2"), "apps/db/db.yaml": workload("db", "9") });
    await agent.clock.advance(DENY_START_MS - agent.clock.now());
    expect(parseRollouts(stateText(agent.cluster, "prod", "rollouts"))[0]).toMatchObject({
      outcome: "failed",
      held: expect.arrayContaining(["Stack/web"]),
    });
    const db = agent.find("db/db");
    const ready = { currentRevision: "db-9", readyReplicas: 1, availableReplicas: 1 };
    agent.cluster.put(withStatus(db, { ...objectAt(db, "status"), ...ready }));
    await agent.clock.advance(30_000);
    expect(liveValue(agent.cluster, "web/a")).toBe("2");
  });

  test("finish a rollout that their parent has already begun, although a newer commit is held", async () => {
    const agent = await runParent(FILES, { windows: [DENY_WINDOW] });
    const gate = { "config.kubernetes.io/depends-on": "/namespaces/db/ConfigMap/gate" };
    await agent.push({
      ...bothChildrenWith("2"),
      "apps/db/b.yaml": configMapText("b", "2", JSON.stringify(gate)),
    });
    expect([liveValue(agent.cluster, "db/a"), liveValue(agent.cluster, "web/a")]).toEqual([
      "2",
      "1",
    ]);
    await agent.clock.advance(DENY_START_MS - agent.clock.now());
    await agent.restart(bothChildrenWith("3"));
    const metadata = { name: "gate", namespace: "db", uid: "gate", resourceVersion: "1" };
    agent.cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
    await agent.clock.advance(30_000);
    expect(["db/a", "db/b", "web/a"].map((id) => liveValue(agent.cluster, id))).toEqual([
      "2",
      "2",
      "2",
    ]);
  });
});
