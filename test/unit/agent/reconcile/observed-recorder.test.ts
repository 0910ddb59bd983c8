import { assert, expect, test } from "vitest";
import { readHistory } from "../../../../src/agent/operations/history.ts";
import { renderHistory } from "../../../../src/cli/status/history.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { formatTime } from "../../../../src/core/model/base/time.ts";
import { type JsonObject, listAt, objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { findLastGood } from "../../../../src/core/state/records/rollout-history.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFailingParent } from "../../../support/agent/failing-parent.ts";
import { FakeNode, tagOf } from "../../../support/agent/fake-node.ts";
import { fluxController, kustomization } from "../../../support/agent/other-agents.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { workload } from "../../../support/agent/workload-parent.ts";
import { argoHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const AFTER_DB = { "lockstep.dev/after": "StatefulSet.apps/shop/db" };
const WITHOUT_ON_FAILURE = { onFailure: {} };

function api(tag: string): Record<string, string> {
  return { "shop/api.yaml": workload("api", tag, AFTER_DB) };
}

function apiWith(tag: string, podSpec: JsonObject) {
  const body = JSON.parse(workload("api", tag, AFTER_DB));
  Object.assign(body.spec.template.spec, podSpec);
  return { "shop/api.yaml": JSON.stringify(body) };
}

/** `api` reads its variables from the ConfigMap `flags`. */
function withFlags(tag: string) {
  const metadata = { name: "flags" };
  const flags = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { level: "debug" } };
  const container = {
    name: "main",
    image: `example/api:${tag}`,
    envFrom: [{ configMapRef: metadata }],
  };
  return { "shop/flags.yaml": JSON.stringify(flags), ...apiWith(tag, { containers: [container] }) };
}

function db(tag: string): Record<string, string> {
  return { "shop/db.yaml": workload("db", tag) };
}

/** The child `shop` observes what `sync` deploys. The containers of `api:2.0.0` crash after five seconds. */
async function observeShop(settings: JsonObject = {}, shop: JsonObject = {}) {
  function declare(mode: string): Record<string, string> {
    const spec = { source: { path: "shop" }, namespace: "shop", mode, ...shop };
    return { "clusters/prod/shop.yaml": stackDocument("shop", spec) };
  }
  const first = { ...db("1.0.0"), ...api("1.0.0") };
  const agent = await runFailingParent({ ...declare("observe"), ...first }, settings);
  const { clock, cluster } = agent;
  const node = new FakeNode(cluster);
  node.runsMs.set("api:2.0.0", 5_000);
  async function wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      node.tick(clock.now());
      await clock.advance(1_000);
    }
  }
  async function sync(files: Record<string, string>, seconds = 20, manager = "argocd-controller") {
    for (const text of Object.values(files)) {
      const manifest: JsonObject = JSON.parse(text);
      const body = {
        ...manifest,
        metadata: { ...objectAt(manifest, "metadata"), namespace: "shop" },
      };
      const object = applyObject(cluster.objects.get(objectKey(idOf(body))), body, manager);
      const managedFields = listAt(object, "metadata", "managedFields")
        .map((each) => objectAt(each) ?? {})
        .map((each) => ({
          ...each,
          time: formatTime(each["manager"] === manager ? clock.now() : 0),
        }));
      cluster.put({ ...object, metadata: { ...objectAt(object, "metadata"), managedFields } });
    }
    node.tick(clock.now());
    await wait(seconds);
  }
  async function commit(files: Record<string, string>): Promise<string> {
    const id = agent.commit(files);
    await wait(10);
    return id;
  }
  function history() {
    return agent.stackOf("shop")?.rollouts.history ?? [];
  }
  await sync(first, 70);
  await agent.restart();
  await wait(10);
  return {
    ...agent,
    node,
    wait,
    sync,
    commit,
    history,
    outcomes: () => history().map(({ outcome, trigger }) => `${trigger} ${outcome}`),
    tag: () => tagOf(cluster.objects.get(keyFrom("StatefulSet.apps/shop/api"))),
    enforce: async () => commit(declare("enforce")),
    handBack: async () => commit(declare("observe")),
    async release(files: Record<string, string>, seconds = 20): Promise<string> {
      const id = await commit(files);
      await sync(files, seconds);
      return id;
    },
  };
}

test("a release begins with the tool's write, and names a commit that the tool has skipped", async () => {
  const agent = await observeShop();
  const skipped = await agent.commit(api("1.1.0"));
  const commit = await agent.commit(api("1.2.0"));
  expect(agent.history()).toHaveLength(1);

  const start = new Date(agent.clock.now()).toISOString();
  await agent.sync(api("1.2.0"));
  expect(agent.history()).toHaveLength(2);
  expect(agent.history()[0]).toMatchObject({
    commit,
    start,
    outcome: "succeeded",
    observed: { manager: "argocd-controller" },
    versions: [{ id: "StatefulSet.apps/shop/api", before: "1.0.0", after: "1.2.0" }],
    change: { earlier: [{ commit: skipped }] },
  });
});

test("releases are judged while the tool's controller is seen to run", async () => {
  const agent = await observeShop({ children: { from: ["lockstep", "flux"] } });
  agent.cluster.put(fluxController("kustomize-controller", 1));
  agent.cluster.put(kustomization("flux-system", { path: "./clusters/prod" }));
  await agent.restart();
  await agent.wait(10);
  expect(agent.statusOf("shop")?.otherAgent?.state).toBe("running");
  await agent.release(api("1.1.0"), 70);
  await agent.release(api("2.0.0"), 240);
  expect(agent.outcomes()).toEqual(["commit failed", "commit succeeded", "found succeeded"]);
  expect(agent.history()[0]?.observed?.rollback).toBeDefined();
});

test("without onFailure, the history says when Lockstep would have rolled back, and why", async () => {
  const agent = await observeShop(WITHOUT_ON_FAILURE);
  const good = await agent.release(api("1.1.0"), 70);
  const bad = await agent.release(api("2.0.0"), 60);
  expect(agent.history()[0]?.observed?.noRollback).toMatch(/not been down for .* \(2m\)/);

  await agent.wait(180);
  const stack = agent.stackOf("shop");
  assert(stack);
  const stacks = [await readHistory(stack, { limit: 10, mayReadGit: false })];
  const text = renderHistory({ stacks }, { nowMs: agent.clock.now(), palette: PLAIN });
  expect(text).toContain(`Lockstep would have rolled back to ${good.slice(0, 7)} at 1970-01-01 `);
  expect(text).toContain(
    `evidence: StatefulSet.apps/shop/api: ${bad.slice(0, 7)} changed its pods`,
  );
  expect(stacks[0]?.lastGood?.commit).toBe(good);
});

test("with onFailure, a failed release causes no rollback, pull request or write", async () => {
  const agent = await observeShop();
  await agent.release(api("2.0.0"), 120);
  expect(agent.history()[0]?.observed?.rollback?.to).toBe(agent.firstCommit);
  expect(agent.statusOf("shop")?.rollback).toBeUndefined();
  expect(agent.pulls()).toEqual([]);
  expect(agent.cluster.writes().filter((line) => line.includes("/shop/"))).toEqual([]);
});

test("a migration would have stopped the rollback", async () => {
  const agent = await observeShop();
  const hook = hookJob("migrate", argoHook("PreSync", "HookSucceeded"), { tag: "2.0.0" });
  await agent.commit({ "shop/migrate.yaml": JSON.stringify(hook), ...api("2.0.0") });
  await agent.sync(api("2.0.0"), 120);
  expect(agent.history()[0]?.observed).toMatchObject({
    noRollback: expect.stringMatching(/migrate has started/),
  });
});

test("a release whose dependency went down first is only in doubt", async () => {
  const agent = await observeShop();
  agent.node.evict("db", 600_000);
  await agent.release(api("2.0.0"), 120);
  expect(agent.history()[0]?.doubt?.reason).toMatch(/dependency StatefulSet.apps\/shop\/db/);
  expect(agent.history()[0]?.observed?.rollback).toBeUndefined();
});

test("a release is judged while a later commit waits for the tool", async () => {
  const agent = await observeShop();
  const bad = await agent.commit(api("2.0.0"));
  await agent.commit(api("2.1.0"));
  await agent.sync(api("2.0.0"), 120);
  expect(agent.history()[0]).toMatchObject({ commit: bad, observed: { rollback: {} } });
});

test("a release that the tool writes before its commit is fetched casts no doubt on the last one", async () => {
  const agent = await observeShop();
  const good = await agent.release(api("1.1.0"), 70);
  await agent.sync(api("2.0.0"), 60);
  const bad = await agent.commit(api("2.0.0"));
  await agent.wait(60);
  expect(agent.history()[0]).toMatchObject({ commit: bad, observed: { rollback: { to: good } } });
});

test("a commit that is not fetched yet is no return to an earlier one with which it shares a field", async () => {
  const agent = await observeShop();
  await agent.release(apiWith("1.1.0", { hostname: "a" }), 70);
  await agent.sync(api("1.2.0"), 5);
  await agent.commit(api("1.2.0"));
  expect(agent.outcomes()).toEqual(["commit succeeded", "commit succeeded", "found succeeded"]);
});

test("pods that came with a ConfigMap's change have read it, even if they are gone when the next release is seen", async () => {
  const agent = await observeShop();
  const good = await agent.release(withFlags("1.1.0"), 70);
  await agent.release(withFlags("2.0.0"), 240);
  expect(agent.history()[0]?.observed?.rollback?.to).toBe(good);
});

test("a release stays in progress until the tool has written all of it", async () => {
  const agent = await observeShop();
  await agent.commit({ ...db("1.1.0"), ...api("1.1.0") });
  await agent.sync(db("1.1.0"));
  await agent.restart();
  await agent.wait(20);
  expect(agent.history()[0]?.outcome).toBe("in-progress");

  await agent.sync(api("1.1.0"));
  expect(agent.history()).toHaveLength(2);
  expect(agent.history()[0]).toMatchObject({ outcome: "succeeded", versions: [{}, {}] });
});

test("a release is recorded although the agent was down", async () => {
  const agent = await observeShop();
  await agent.uninstall();
  const bad = await agent.commit(api("2.0.0"));
  await agent.sync(api("2.0.0"), 30);
  await agent.install({ prod: agent.prod });
  await agent.wait(90);
  expect(agent.history()[0]).toMatchObject({ commit: bad, observed: { rollback: {} } });
});

test("the tool's own rollback is one, a revert is a release, and a manual edit is neither", async () => {
  const agent = await observeShop();
  await agent.release(api("2.0.0"), 60);
  await agent.sync(api("1.0.0"));
  expect(agent.outcomes().slice(0, 2)).toEqual(["rollback succeeded", "commit failed"]);

  await agent.release(api("1.1.0"));
  await agent.release(api("1.0.0"));
  await agent.sync(api("1.1.0"), 20, "kubectl-set");
  expect(agent.outcomes().slice(0, 3)).toEqual([
    "commit succeeded",
    "commit succeeded",
    "rollback succeeded",
  ]);
});

test("gates.stableFor holds an observed release too", async () => {
  const agent = await observeShop({}, { gates: { stableFor: "1m" } });
  await agent.release(api("1.1.0"), 30);
  expect(agent.history()[0]?.outcome).toBe("in-progress");
  await agent.wait(40);
  expect(agent.history()[0]?.outcome).toBe("succeeded");
});

test("after the switch, a failed release is neither rolled back nor the last good one, but the next failure returns to an observed one", async () => {
  const agent = await observeShop();
  const good = await agent.release(api("1.1.0"), 70);
  await agent.release(api("2.0.0"), 120);
  await agent.enforce();
  await agent.wait(120);
  const records = agent.stackOf("shop")?.rollouts.records ?? [];
  expect(records.map(({ number }) => number)).toEqual([4, 3, 2, 1]);
  expect(findLastGood(records)?.commit).toBe(good);
  expect(agent.statusOf("shop")?.onFailure?.noRollback).toMatch(/before Lockstep took over/);
  expect(agent.tag()).toBe("2.0.0");
  expect(agent.pulls()).toEqual([]);

  agent.node.runsMs.set("api:2.1.0", 5_000);
  await agent.commit(api("2.1.0"));
  await agent.wait(120);
  expect(agent.statusOf("shop")?.rollback?.to).toBe(good);
  expect(agent.tag()).toBe("1.1.0");
});

test("after a hand-back, the tool's bad release does not fail Lockstep's last rollout", async () => {
  const agent = await observeShop();
  await agent.enforce();
  await agent.commit(api("1.1.0"));
  await agent.wait(20);
  await agent.handBack();
  await agent.release(api("2.0.0"), 180);
  expect(agent.outcomes().slice(0, 2)).toEqual(["commit failed", "commit succeeded"]);
  expect(agent.stackOf("shop")?.rollouts.records[0]?.healthy?.to).toBeDefined();
  expect(agent.stackOf("shop")?.state.current?.content.failure).toBeFalsy();
  expect(agent.pulls()).toEqual([]);
});

test("a second switch begins a rollout, even if the tool has returned to Lockstep's last content", async () => {
  const agent = await observeShop();
  await agent.enforce();
  await agent.handBack();
  await agent.release(api("1.1.0"));
  await agent.release(api("1.0.0"));
  await agent.enforce();
  await agent.wait(20);
  const records = agent.stackOf("shop")?.rollouts.records ?? [];
  const isObserved = records.map(({ observed }) => observed !== undefined);
  expect(isObserved).toEqual([false, true, true, false, true]);
  expect(records[0]?.outcome).toBe("succeeded");
});
