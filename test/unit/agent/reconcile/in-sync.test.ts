import { describe, expect, test } from "vitest";
import { checkCommit } from "../../../../src/agent/operations/wait.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import {
  assessPromotionHealth,
  isOnlyPaused,
} from "../../../../src/core/release/promotion/obstacles.ts";
import { describeCommitStatuses } from "../../../../src/core/report/history/commit-status.ts";
import { describeStack } from "../../../../src/core/report/messages/overview.ts";
import { healthOfStatus } from "../../../../src/core/report/status/health.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { triage } from "../../../../src/core/state/verdict/triage.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { storeLease } from "../../../support/agent/stored-lease.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

const API_FILE = "api/api.yaml";
const SKIP = { metadata: { labels: { "lockstep.dev/skip-reconciliation": "true" } } };
const END_SKIP = { metadata: { labels: { "lockstep.dev/skip-reconciliation": null } } };

function apiStack(spec: JsonObject = {}): Record<string, string> {
  return { "clusters/prod/api.yaml": stackDocument("api", { source: { path: "api" }, ...spec }) };
}

function mapText(data: JsonObject): string {
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a" }, data });
}

/** Runs the parent `prod` with the children `api` and `later`, which depends on `api`. */
async function runShop(files: Record<string, string> = {}) {
  const later = stackDocument("later", { source: { path: "later" }, dependsOn: ["api"] });
  const agent = await runParentWithStatefulSets(
    {
      ...apiStack(),
      [API_FILE]: workload("api", "1.4.0"),
      "api/a.yaml": mapText({ x: "1", y: "1" }),
      "clusters/prod/later.yaml": later,
      "later/b.yaml": configMapText("b", "0"),
      ...files,
    },
    { onFailure: {} },
  );
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  let count = 0;
  /** Commits the changes with one to `later`, and returns what each output then says about `api`. */
  async function deploy(changes: Parameters<typeof agent.deploy>[0] = {}) {
    count += 1;
    const commit = await agent.deploy({
      ...changes,
      "later/b.yaml": configMapText("b", `${count}`),
    });
    storeLease({ ...agent, reconciler: agent.stackOf("prod") });
    const { setup, status: parent } = agent.stackOf("prod");
    const { status } = agent.stackOf("api");
    const question = { commit, deadlineMs: Infinity, isAncestor: async () => false };
    return {
      exitCode: assess(status).exitCode,
      metric: healthOfStatus(status).isInSync,
      need: triage([{ status }])[0]?.need,
      parent: parent.inSync,
      wait: (await checkCommit(setup, question)).isRolledOut,
      commitStatus: describeCommitStatuses(status, 140)[0]?.state,
      promotion: assessPromotionHealth(status).state,
      dependent: agent.valueOf("shop/b") === `${count}`,
    };
  }
  return { ...agent, deploy, row: () => describeStack(agent.stackOf("api")) };
}

const IN_SYNC = {
  exitCode: 0,
  metric: true,
  need: "in-sync",
  parent: true,
  wait: true,
  commitStatus: "success",
  promotion: "healthy",
  dependent: true,
};
const NOT_LIVE = {
  exitCode: 1,
  metric: false,
  need: "needs-person",
  parent: false,
  wait: false,
  commitStatus: "pending",
  promotion: "unhealthy",
  dependent: false,
};
/** No skipped object is promoted. */
const SKIPPED = { ...IN_SYNC, promotion: "unhealthy" };
const DEFERRED = { ...NOT_LIVE, need: "left-alone" };
const ROLLED_OUT = { wait: true, commitStatus: "success", dependent: true };

describe("a skipped object", () => {
  test("defers its stack from the commit that changes it until the skip ends", async () => {
    const shop = await runShop();
    await shop.edit("shop/api", SKIP);
    expect(await shop.deploy({ "api/c.yaml": configMapText("c", "1") })).toEqual(SKIPPED);
    shop.notifications.length = 0;
    const change = { [API_FILE]: workload("api", "1.5.0"), "api/c.yaml": configMapText("c", "2") };
    await shop.push(change);
    await shop.wait();
    expect(shop.row().state).toMatch(/^held at \w{7}: .*api is skipped, and lacks Git's last/);
    expect(describeCommitStatuses(shop.stackOf("prod").status, 140)[0]?.state).toBe("pending");
    expect(shop.notifications.filter(({ event }) => event === "rolled-out")).toEqual([]);
    expect(await shop.deploy()).toEqual(DEFERRED);
    await shop.restart();
    expect(await shop.deploy()).toEqual(DEFERRED);
    await shop.edit("shop/api", END_SKIP);
    expect(await shop.deploy()).toEqual(IN_SYNC);
  });

  test.each([
    ["1.5.0", ["commit succeeded"]],
    ["1.5.9", ["rollback succeeded", "commit failed"]],
  ])(
    "leaves its rollout partial, and its change to %s is judged when the skip ends",
    async (tag, later) => {
      const shop = await runParentWithStatefulSets(
        { ...apiStack(), [API_FILE]: workload("api", "1.4.0") },
        { onFailure: { rollback: true, after: "30s" } },
      );
      function listOutcomes(): readonly string[] {
        const { rollouts } = shop.stackOf("api").state;
        return rollouts.map((each) => `${each.trigger} ${each.partial ? "partial" : each.outcome}`);
      }
      await shop.edit("shop/api", SKIP);
      await shop.deploy({
        [API_FILE]: workload("api", tag),
        "api/c.yaml": configMapText("c", "1"),
      });
      expect(listOutcomes()).toEqual(["commit partial", "commit succeeded"]);
      await shop.edit("shop/api", END_SKIP);
      await shop.deploy({});
      expect(listOutcomes()).toEqual([...later, "commit partial", "commit succeeded"]);
      expect(shop.statusOf("api")?.rollback?.to).toBe(
        tag === "1.5.9" ? shop.firstCommit : undefined,
      );
    },
  );

  test.each([
    ["its pods run it", "1.5.0", SKIPPED],
    ["its pods do not start", "1.5.9", DEFERRED],
  ])("gets Git's change by hand, and %s", async (_, tag, expected) => {
    const shop = await runShop();
    await shop.edit("shop/api", SKIP);
    await shop.deploy({ [API_FILE]: workload("api", tag) });
    await shop.setTag("shop/api", tag);
    expect(await shop.deploy()).toEqual(expected);
  });

  test("defers its stack while its pods have an old value of a setting", async () => {
    const api = workload("api", "1.4.0").replace(
      '"name": "main",',
      '"name": "main", "envFrom": [{ "configMapRef": { "name": "a" } }],',
    );
    const shop = await runShop({ [API_FILE]: api });
    await shop.edit("shop/api", SKIP);
    expect(await shop.deploy({ "api/a.yaml": mapText({ x: "2", y: "1" }) })).toEqual(DEFERRED);
  });

  test("defers its stack while it has a key that Git has dropped", async () => {
    const shop = await runShop();
    await shop.edit("shop/a", SKIP);
    expect(await shop.deploy({ "api/a.yaml": mapText({ x: "1" }) })).toEqual(DEFERRED);
    await shop.edit("shop/a", { data: { y: null } });
    expect(await shop.deploy()).toEqual(SKIPPED);
  });

  test.each([
    ["replaces a value from Git", { x: "2" }, { ...DEFERRED, ...ROLLED_OUT }],
    ["only adds a value", { z: "2" }, SKIPPED],
  ])("has an edit that %s, which holds no rollout", async (_, data, expected) => {
    const shop = await runShop();
    await shop.edit("shop/a", { ...SKIP, data });
    expect(await shop.deploy()).toEqual(expected);
  });

  test("defers its stack once it has left Git, unless it is protected anyway", async () => {
    const shop = await runShop();
    await shop.edit("shop/a", SKIP);
    expect(await shop.deploy({ "api/a.yaml": null })).toEqual({ ...DEFERRED, dependent: true });
    await shop.edit("shop/a", { metadata: { annotations: { "lockstep.dev/prune": "disabled" } } });
    expect(await shop.deploy()).toEqual(IN_SYNC);
  });
});

test("a stack that is off is in sync only until Git changes it", async () => {
  const shop = await runShop();
  await shop.deploy(apiStack({ mode: "off" }));
  expect(shop.statusOf("api")?.inSync).toBe(true);
  expect(await shop.deploy({ [API_FILE]: workload("api", "1.5.0") })).toMatchObject({
    exitCode: 1,
    metric: false,
    need: "left-alone",
    parent: false,
    dependent: true,
  });
});

test.each(["off", "create-only"])("Git's own mode %s for an object excuses it", async (mode) => {
  const annotations = { "lockstep.dev/mode": mode };
  const shop = await runShop();
  expect(await shop.deploy({ [API_FILE]: workload("api", "1.5.0", annotations) })).toEqual(IN_SYNC);
});

test("a workload that nothing scales up from zero needs a person", async () => {
  const shop = await runShop({
    [API_FILE]: workload("api", "1.4.0").replace('"replicas": 1,', ""),
  });
  function scale(replicas: number): void {
    const live = shop.find("shop/api");
    const metadata = { ...objectAt(live, "metadata"), resourceVersion: `${9_000 + replicas}` };
    shop.cluster.put({ ...live, metadata, spec: { ...objectAt(live, "spec"), replicas } });
  }
  scale(0);
  await shop.wait();
  expect(await shop.deploy()).toEqual(NOT_LIVE);
  expect(assess(shop.stackOf("api").status).reasons).toEqual(["ScaledToZero"]);
  const proven = { content: "a", records: [{ content: "a", healthy: "2026-01-01T00:00:00Z" }] };
  expect(isOnlyPaused(shop.stackOf("api").status, proven)).toBe(false);
  scale(1);
  expect(await shop.deploy()).toEqual(IN_SYNC);
});

test("a dependent is out of sync for as long as it runs above its target", async () => {
  const gate = { "lockstep.dev/after": "StatefulSet.apps/db/db@lockstep" };
  const shop = await runShop({
    [API_FILE]: workload("api", "2.0.0", gate),
    "apps/db/db.yaml": workload("db", "2.0.0"),
  });
  await shop.hotfix("db/db");
  await shop.setTag("db/db", "1.0.0");
  expect(await shop.deploy()).toEqual(NOT_LIVE);
  expect(shop.row().cause).toMatch(/it runs 2.0.0, but its dependency \S+db runs 1.0.0. Upgrade/);
  await shop.setTag("db/db", "2.0.0");
  expect(await shop.deploy()).toMatchObject({ exitCode: 0, dependent: true });
});
