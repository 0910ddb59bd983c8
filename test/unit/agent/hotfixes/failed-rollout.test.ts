import { describe, expect, test } from "vitest";
import { describeCommitStatuses } from "../../../../src/core/report/history/commit-status.ts";
import { emptyStatus } from "../../../../src/core/report/status/empty-status.ts";
import { findLastGood } from "../../../../src/core/state/records/rollout-history.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

// The pod of a `workload` whose tag ends in 9 never becomes ready.
const WEB_FILE = "apps/web/web.yaml";
const SKIP_LABEL = "lockstep.dev/skip-reconciliation";
const PULL_REQUEST_ONLY = { onFailure: { pullRequest: true } };

/** Runs the parent `prod` with the children `web` and `later`, which depends on `web`. */
async function runShop(settings = {}) {
  const dependentDocument = stackDocument("later", {
    source: { path: "later" },
    dependsOn: ["web"],
  });
  const agent = await runParentWithStatefulSets(
    {
      [WEB_FILE]: workload("web", "1.0.0"),
      "apps/web/a.yaml": configMapText("a", "1"),
      "clusters/prod/later.yaml": dependentDocument,
      "later/b.yaml": configMapText("b", "1"),
    },
    { ...PULL_REQUEST_ONLY, ...settings },
  );
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  agent.notifications.length = 0;
  const dependentChange = { "later/b.yaml": configMapText("b", "2") };
  function recordsOf(name: string) {
    return agent.stackOf(name)?.rollouts.records ?? [];
  }
  return {
    ...agent,
    recordsOf,
    breakWeb: async () =>
      agent.deploy({ [WEB_FILE]: workload("web", "1.0.9"), ...dependentChange }),
    /** Everything that changes when a rollout counts as successful. */
    successSignals: () => ({
      outcomes: ["web", "prod"].map((name) => recordsOf(name)[0]?.outcome),
      lastGood: ["web", "prod"].map((name) => findLastGood(recordsOf(name))?.commit),
      commitStates: ["web", "prod"].map(
        (name) => describeCommitStatuses(agent.statusOf(name) ?? emptyStatus(name), 140)[0]?.state,
      ),
      rolledOutNotifications: agent.notifications.filter(({ event }) => event === "rolled-out")
        .length,
      revertPullRequest: agent.pulls().find(({ title }) => title.startsWith("Revert"))?.state,
      dependentValue: agent.valueOf("shop/b"),
    }),
  };
}
type Shop = Awaited<ReturnType<typeof runShop>>;

describe("a failed rollout that is repaired by hand stays failed until Git has the repair", () => {
  // Columns: title, the stack's settings, the action that keeps the repair from being reverted.
  test.each([
    ["during a hot-fix", {}, async (shop: Shop) => shop.hotfix("web/web")],
    [
      "with the skip label",
      {},
      async (shop: Shop) =>
        shop.edit("web/web", { metadata: { labels: { [SKIP_LABEL]: "true" } } }),
    ],
    ["with selfHeal: false", { apply: { selfHeal: false } }, async () => undefined],
  ])("%s", async (_, settings, preventRevert) => {
    const shop = await runShop(settings);
    await shop.breakWeb();
    const failed = {
      outcomes: ["failed", "failed"],
      lastGood: [shop.firstCommit, shop.firstCommit],
      commitStates: ["failure", "failure"],
      rolledOutNotifications: 0,
      revertPullRequest: "open",
      dependentValue: "1",
    };
    expect(shop.successSignals()).toEqual(failed);
    await preventRevert(shop);
    await shop.setTag("web/web", "1.0.0");
    expect(shop.tagOf("web/web")).toBe("1.0.0");
    expect(shop.successSignals()).toEqual(failed);

    await shop.restart();
    await shop.deploy({ "apps/web/a.yaml": configMapText("a", "2") });
    expect(shop.valueOf("web/a")).toBe("2");
    expect(shop.successSignals()).toEqual(failed);
    expect(shop.recordsOf("web")[0]?.cause).toMatch(/web\/web was changed by hand/);

    const fixCommit = await shop.deploy({ [WEB_FILE]: workload("web", "1.0.1") });
    await shop.edit("web/web", { metadata: { labels: { [SKIP_LABEL]: null } } });
    expect(shop.successSignals()).toEqual({
      outcomes: ["succeeded", "succeeded"],
      lastGood: [fixCommit, fixCommit],
      commitStates: ["success", "success"],
      rolledOutNotifications: 1,
      revertPullRequest: "closed",
      dependentValue: "2",
    });
  });
});

test("a rollout that a hot-fix repairs before it stalls counts as failed, and is rolled back when the hot-fix expires", async () => {
  const shop = await runShop({ onFailure: { rollback: true } });
  await shop.hotfix("web/web", "3m");
  await shop.push({ [WEB_FILE]: workload("web", "1.0.9") });
  await shop.setTag("web/web", "1.0.0");
  expect(shop.recordsOf("web")[0]?.outcome).toBe("failed");
  await shop.wait(240_000);
  expect(shop.statusOf("web")?.rollback).toMatchObject({ to: shop.firstCommit, automatic: true });
});

test("a hot-fix edit from before a rollout does not keep that rollout from succeeding", async () => {
  const shop = await runShop();
  await shop.hotfix("web/a");
  await shop.edit("web/a", { data: { x: "fix" } });
  await shop.deploy({
    [WEB_FILE]: workload("web", "1.0.1"),
    "later/b.yaml": configMapText("b", "2"),
  });
  expect(shop.successSignals()).toMatchObject({
    outcomes: ["succeeded", "succeeded"],
    dependentValue: "2",
  });
});

test.each([
  ["a rollback", (shop: Shop) => requestRollback(shop.cluster, "web", shop.clock.now())],
  ["a revert", (shop: Shop) => shop.commit({ [WEB_FILE]: workload("web", "1.0.0") })],
])("%s succeeds although a hot-fix edit from the incident is still live", async (_, undoCommit) => {
  const shop = await runShop();
  await shop.breakWeb();
  await shop.hotfix("web/a");
  await shop.edit("web/a", { data: { x: "fix" } });
  undoCommit(shop);
  await shop.wait();
  expect(shop.recordsOf("web").map(({ outcome }) => outcome)).toEqual([
    "succeeded",
    "failed",
    "succeeded",
  ]);
  expect(shop.valueOf("web/a")).toBe("fix");
});
