import { describe, expect, test } from "vitest";
import { SourceError } from "../../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import {
  liveValue,
  removeRevisions,
  requestRollback,
  setStateText,
  stateText,
} from "../../../../support/agent/pins.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const NOT_STORED = { history: { revisions: 0 } };

/** Rolls out `good` and then `bad`. */
async function runShop(settings: JsonObject = {}) {
  const agent = runFakeManager();
  const { clock, cluster } = agent;
  const source = agent.repository("shop");
  async function push(value: string, otherFiles: Record<string, string> = {}): Promise<string> {
    const commit = source.commit({ "a.yaml": configMapText("a", value), ...otherFiles });
    await clock.advance(10_000);
    return commit;
  }
  async function stopShop(): Promise<void> {
    agent.manager.setStacks([]);
    await clock.advance(1_000);
  }
  async function restart(shop = settings): Promise<void> {
    await stopShop();
    await agent.install({ shop });
  }
  const good = await push("good");
  await agent.install({ shop: settings });
  const bad = await push("bad");
  return {
    ...agent,
    source,
    good,
    bad,
    push,
    restart,
    stopShop,
    value: () => liveValue(cluster, "shop/a"),
    status: () => agent.statusOf("shop"),
    async rollBack(): Promise<void> {
      requestRollback(cluster, "shop", clock.now());
      await clock.advance(10_000);
    },
  };
}

test("a rollback applies the earlier commit, reverts drift to it, and survives a restart", async () => {
  const shop = await runShop();
  shop.source.relation = "descendant";
  await shop.rollBack();
  expect(shop.value()).toBe("good");
  expect(shop.status()).toMatchObject({
    revision: shop.good,
    tip: shop.bad,
    inSync: false,
    rollout: "complete",
    rollback: { to: shop.good, from: shop.bad, reason: "INC-1" },
    refusals: [],
  });
  expect(shop.stackOf("shop")?.hasFinished).toBe(true);
  await shop.stopShop();
  shop.cluster.objects.delete(keyFrom("ConfigMap/shop/a"));
  await shop.install({ shop: {} });
  expect(shop.value()).toBe("good");
  await shop.clock.advance(60_000);
  expect(shop.cluster.requests).toEqual([]);
});

test("the branch tip is applied again when the rollback is removed from the state ConfigMap", async () => {
  const shop = await runShop();
  await shop.rollBack();
  setStateText(shop.cluster, "shop", "rollback", "");
  await shop.clock.advance(10_000);
  expect([shop.value(), shop.status()?.inSync, shop.status()?.rollback]).toEqual([
    "bad",
    true,
    undefined,
  ]);
});

describe("a commit after a rollback", () => {
  // Columns: title, the committed value, other files of the commit, and the expected live value.
  test.each([
    ["changes another file", "bad", { "README.md": "" }, "good"],
    ["adds a comment", "bad", { "a.yaml": `# why\n${configMapText("a", "bad")}` }, "good"],
    ["is invalid", "bad", { "a.yaml": "kind: [" }, "good"],
  ])("that %s does not end the rollback", async (_, value, otherFiles, expected) => {
    const shop = await runShop();
    await shop.rollBack();
    await shop.push(value, otherFiles);
    await shop.restart();
    expect([shop.value(), shop.status()?.rollback?.to]).toEqual([expected, shop.good]);
  });

  test.each(["fixed", "good"])("with the value %s ends the rollback", async (value) => {
    const shop = await runShop();
    await shop.rollBack();
    await shop.push(value, { "README.md": "" });
    expect([shop.value(), shop.status()?.inSync]).toEqual([value, true]);
    expect(stateText(shop.cluster, "shop", "rollback")).toBe("");
  });

  test("that was pushed before the rollback was requested does not end the rollback", async () => {
    const shop = await runShop();
    await shop.stopShop();
    await shop.push("worse");
    await shop.rollBack();
    await shop.restart();
    expect(shop.value()).toBe("good");
    await shop.push("fixed");
    expect(shop.value()).toBe("fixed");
  });

  test("keeps the rollback, with a warning, if the bad commit is lost and cannot be compared with it", async () => {
    const shop = await runShop(NOT_STORED);
    await shop.rollBack();
    shop.source.removeCommit(shop.bad);
    await shop.push("bad", { "README.md": "" });
    expect(shop.value()).toBe("good");
    expect(shop.status()?.lints[0]?.what).toMatch(/cannot be compared.*lockstep resume shop/);
  });
});

test("with source.mirror, only a descendant of the bad commit ends a rollback", async () => {
  const shop = await runShop({ source: { url: "https://git.example/team/shop", mirror: true } });
  await shop.rollBack();
  // `relation` is what the bad commit is to the new tip.
  shop.source.relation = "descendant";
  await shop.push("older");
  expect([shop.value(), shop.status()?.rollback?.to]).toEqual(["good", shop.good]);
  shop.source.relation = "ancestor";
  await shop.push("fixed");
  expect(shop.value()).toBe("fixed");
});

test("a new leader keeps the rollback, and only the leader ends it", async () => {
  const shop = await runShop();
  const standby = runFakeManager(shop.world);
  standby.foreignLeases.add("lockstep-shop");
  await standby.install({ shop: {} });
  await shop.rollBack();
  await shop.stop();
  shop.cluster.remove("ConfigMap/shop/a");
  standby.foreignLeases.clear();
  await shop.clock.advance(30_000);
  expect([shop.value(), standby.statusOf("shop")?.rollback?.to]).toEqual(["good", shop.good]);
  standby.foreignLeases.add("lockstep-shop");
  await shop.clock.advance(30_000);
  await shop.push("fixed");
  expect(stateText(shop.cluster, "shop", "rollback")).not.toBe("");
  standby.foreignLeases.clear();
  await shop.clock.advance(30_000);
  expect([shop.value(), standby.statusOf("shop")?.inSync]).toEqual(["fixed", true]);
});

test("a rollback works while the branch tip cannot be fetched, even after a restart", async () => {
  const shop = await runShop();
  shop.source.findTip = async () => Promise.reject(new SourceError("unreachable", "down"));
  await shop.restart();
  await shop.rollBack();
  expect(shop.value()).toBe("good");
});

test("a rollback applies nothing while its commit is unavailable and not stored", async () => {
  const shop = await runShop(NOT_STORED);
  shop.source.removeCommit(shop.good);
  await shop.rollBack();
  await shop.stopShop();
  shop.cluster.objects.delete(keyFrom("ConfigMap/shop/a"));
  await shop.restart();
  expect(shop.value()).toBeUndefined();
  expect(shop.status()?.refusals[0]?.message).toMatch(/^cannot roll back to \w{7}, so nothing/);
  expect(shop.stackOf("shop")?.hasFinished).toBe(true);
  setStateText(shop.cluster, "shop", "rollback", "");
  await shop.clock.advance(10_000);
  expect([shop.value(), shop.status()?.inSync, shop.status()?.refusals]).toEqual(["bad", true, []]);
});

test("after a resume at an invalid branch tip, the earlier commit is still planned as a rollback", async () => {
  const shop = await runShop();
  await shop.rollBack();
  await shop.push("bad", { "a.yaml": "kind: [" });
  setStateText(shop.cluster, "shop", "rollback", "");
  await shop.clock.advance(10_000);
  expect([shop.value(), shop.status()?.rollback]).toEqual(["good", undefined]);
  expect(shop.stackOf("shop")?.source.target.isRollback).toBe(true);
});

test("a rollback proceeds in a manual stack, even if its dependency has failed", async () => {
  const shop = await runShop();
  shop.repository("db").commit({ "db.yaml": "kind: [" });
  await shop.install({ db: {}, shop: { apply: { manual: true }, dependsOn: ["db"] } });
  await shop.rollBack();
  expect(shop.value()).toBe("good");
});

test("a rolled-back stack holds its dependents, and is not promoted", async () => {
  const shop = await runShop();
  const pushed: string[] = [];
  shop.hooks.promotion = {
    contains: async () => false,
    previewMerge: async () => ({ commits: new Set<string>() }),
    fastForward: async (_, commit) => pushed.push(commit) > 0,
    close: async () => undefined,
  };
  await shop.rollBack();
  shop.repository("web").commit({ "b.yaml": configMapText("b", "1") });
  const promote = { branch: "production", after: "1s" };
  await shop.install({ shop: { promote }, web: { dependsOn: ["shop"] } });
  await shop.clock.advance(30_000);
  expect([liveValue(shop.cluster, "shop/b"), pushed]).toEqual([undefined, []]);
  expect(JSON.stringify(shop.statusOf("web"))).toContain("it is rolled back");
});

test("a preview shows the branch tip, unless it is asked to preview a rollback", async () => {
  const shop = await runShop();
  await shop.rollBack();
  const stack = shop.stackOf("shop");
  await shop.stopShop();
  expect((await stack?.pass({ isPreview: true }))?.status.revision).toBe(shop.bad);
  stack.holds.rollback.previewed = { to: shop.good, from: shop.bad, since: "", reason: "" };
  expect((await stack?.pass({ isPreview: true }))?.status.revision).toBe(shop.good);
});

function settingsWithVariable(X: string) {
  return { substitute: { vars: { X } } };
}

async function runWithVariables() {
  const shop = await runShop(settingsWithVariable("1"));
  await shop.push("${X}");
  await shop.restart(settingsWithVariable("2"));
  return shop;
}

describe("variables in a rollback", () => {
  test("return to their earlier values, until they change again", async () => {
    const shop = await runWithVariables();
    await shop.rollBack();
    await shop.restart(settingsWithVariable("2"));
    expect(shop.value()).toBe("1");
    await shop.restart({ substitute: { vars: { X: "2", UNUSED: "1" } } });
    expect(shop.value()).toBe("1");
    await shop.restart(settingsWithVariable("3"));
    expect([shop.value(), shop.status()?.inSync]).toEqual(["3", true]);
  });

  test("are still stored after more than ten newer sets of variables", async () => {
    const shop = await runWithVariables();
    for (let index = 0; index < 11; index += 1) {
      await shop.restart({ substitute: { vars: { X: "2", UNUSED: String(index) } } });
    }
    await shop.rollBack();
    expect(shop.value()).toBe("1");
  });

  test("cause an error if their earlier values are no longer stored", async () => {
    const shop = await runWithVariables();
    await shop.stopShop();
    shop.cluster.objects.delete(keyFrom("Secret/agents/lockstep-shop-inputs"));
    removeRevisions(shop.cluster);
    await shop.rollBack();
    await shop.restart(settingsWithVariable("2"));
    expect(shop.status()?.refusals[0]?.message).toMatch(/no longer stored/);
  });
});
