import { describe, expect, test } from "vitest";
import { previewStack } from "../../../../../src/agent/operations/preview.ts";
import { StackRegistry } from "../../../../../src/agent/stacks/registry.ts";
import { ClusterError, SourceError } from "../../../../../src/core/model/base/errors.ts";
import { FakeSource } from "../../../../support/agent/fake-source.ts";
import {
  configMapText,
  type FakeStack,
  openFakeStack,
} from "../../../../support/agent/fake-stack.ts";
import {
  type RunningStack,
  runFakeStack as run,
} from "../../../../support/agent/run-fake-stack.ts";
import {
  A_AND_C,
  A_ONLY,
  C_ONLY,
  CONFIG_MAP_A,
  describeOrphans,
  listDeleteRequests,
} from "../../../../support/manifests/dropped-kinds.ts";

const DEPENDENT = "ConfigMap/shop/u";
const DEPENDENT_TEXT = configMapText("u", "1", `{ lockstep.dev/after: ${CONFIG_MAP_A}@exists }`);
const INDEPENDENT_TEXT = configMapText("u", "1");

/**
 * Runs the stack `shop` with the ConfigMaps `a` and `c`. The stack `billing` is configured with
 * these files, but does not run.
 */
async function installWithOtherStack(files: Readonly<Record<string, string>>): Promise<{
  readonly fake: FakeStack;
  readonly billing: FakeSource;
  readonly running: RunningStack;
}> {
  const billing = new FakeSource();
  billing.commit(files);
  const fake = openFakeStack({ sibling: { name: "billing", source: billing } });
  fake.source.commit(A_AND_C);
  const running = run(fake);
  await fake.clock.advance(10_000);
  return { fake, billing, running };
}

describe("with another configured stack that does not run in this process", () => {
  test("its repository is fetched before a prune, and only then", async () => {
    const { fake, billing, running } = await installWithOtherStack({ "readme.md": "nothing" });
    expect(billing.requests).toEqual([]);
    fake.source.commit(C_ONLY);
    await fake.clock.advance(10_000);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
    const requestCount = billing.requests.length;
    running.fireSchedule();
    await fake.clock.advance(60_000);
    expect(billing.requests).toHaveLength(requestCount);
  });

  test("an object that moved to the other stack is kept, and not checked again before this stack's next commit", async () => {
    const { fake, billing, running } = await installWithOtherStack(A_ONLY);
    fake.source.commit(C_ONLY);
    await fake.clock.advance(10_000);
    expect(describeOrphans(fake)).toEqual([`keep ${CONFIG_MAP_A}: it is moving to stack billing`]);
    const requestCount = billing.requests.length;
    for (let pass = 0; pass < 20; pass += 1) {
      running.fireSchedule();
      await fake.clock.advance(60_000);
    }
    expect(billing.requests).toHaveLength(requestCount);
    billing.commit({ "readme.md": "nothing" });
    fake.source.commit({ ...C_ONLY, "readme.md": "a commit" });
    await fake.clock.advance(10_000);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
  });

  test.each<{
    readonly title: string;
    readonly warning: string;
    readonly breakSource: (billing: FakeSource) => void;
  }>([
    {
      title: "is unreachable",
      warning: "the repository is down",
      breakSource: (billing) => {
        billing.error = new SourceError("unreachable", "the repository is down");
      },
    },
    {
      title: "has an invalid tip",
      warning: "broken.yaml",
      breakSource: (billing) => {
        billing.commit({ "broken.yaml": "apiVersion: v1\nkind: [\n" });
      },
    },
  ])(
    "a repository that $title holds the prune until it is fixed, and is retried twice a minute",
    async (row) => {
      const { fake, billing } = await installWithOtherStack({ "readme.md": "nothing" });
      row.breakSource(billing);
      fake.source.commit(C_ONLY);
      await fake.clock.advance(10_000);
      expect(listDeleteRequests(fake)).toEqual([]);
      expect(describeOrphans(fake)).toEqual([
        expect.stringMatching(/^hold .*MayBeMoving\(billing,/),
      ]);
      // "tip" is the request for the newest commit of the branch.
      const requestCount = billing.requests.filter((line) => line === "tip").length;
      await fake.clock.advance(300_000);
      expect(billing.requests.filter((line) => line === "tip").length - requestCount).toBe(10);
      expect(fake.warnings).toEqual([expect.stringContaining(row.warning)]);
      billing.error = undefined;
      billing.commit({ "readme.md": "mended" });
      await fake.clock.advance(40_000);
      expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
    },
  );

  test("a preview checks the other stack too, and agrees with a sync", async () => {
    const { fake, running } = await installWithOtherStack({ "readme.md": "nothing" });
    await running.stop();
    const withUnreadableSibling = openFakeStack({
      reuseFrom: fake,
      sibling: { name: "billing", source: new FakeSource() },
    });
    withUnreadableSibling.source.commit(C_ONLY);
    expect((await previewStack(withUnreadableSibling.reconciler)).orphans).toMatchObject([
      { action: "hold" },
    ]);
    const empty = new FakeSource();
    empty.commit({ "readme.md": "nothing" });
    const withEmptySibling = openFakeStack({
      reuseFrom: fake,
      sibling: { name: "billing", source: empty },
    });
    expect((await previewStack(withEmptySibling.reconciler)).orphans).toMatchObject([
      { action: "prune" },
    ]);
    await fake.clock.advance(10_000);
  });

  test("an object that the other stack removed from Git is taken over", async () => {
    const { fake, billing } = await installWithOtherStack({ "readme.md": "nothing" });
    // The other stack syncs from `source`, while `shop` reads that stack's files from `billing`.
    const source = new FakeSource();
    source.commit(A_ONLY);
    const billingStack = openFakeStack({
      reuseFrom: { ...fake, source },
      name: "billing",
      sibling: { name: "shop", source: fake.source },
    });
    run(billingStack);
    await fake.clock.advance(10_000);
    expect(billingStack.reconciler.status.objects).toMatchObject([
      { blockers: [{ reason: "OwnedByOther", have: "shop" }] },
    ]);
    billing.commit(A_ONLY);
    fake.source.commit(C_ONLY);
    source.commit({ ...A_ONLY, "readme.md": "now" });
    await fake.clock.advance(20_000);
    expect(billingStack.reconciler.status).toMatchObject({
      inSync: true,
      objects: [{ id: CONFIG_MAP_A }],
    });
    expect(fake.reconciler.status).toMatchObject({ inSync: true, orphans: [] });
    expect(listDeleteRequests(fake)).toEqual([]);
  });
});

/**
 * Runs the stacks `shop` and `billing` in one agent. An object of `billing` depends on one of
 * `shop`.
 */
async function installBoth(): Promise<{
  readonly shop: FakeStack;
  readonly billing: FakeStack;
  readonly countPasses: () => number;
}> {
  const registry = new StackRegistry();
  const sources = { shop: new FakeSource(), billing: new FakeSource() };
  sources.shop.commit(A_AND_C);
  sources.billing.commit({ "u.yaml": DEPENDENT_TEXT });
  const sharedPorts = openFakeStack();
  const shop = openFakeStack({
    reuseFrom: { ...sharedPorts, source: sources.shop },
    sibling: { name: "billing", source: sources.billing },
    registry,
  });
  const billing = openFakeStack({
    reuseFrom: { ...sharedPorts, source: sources.billing },
    name: "billing",
    sibling: { name: "shop", source: sources.shop },
    registry,
  });
  const runs = [run(shop), run(billing)];
  await shop.clock.advance(20_000);
  expect([shop.reconciler.status.inSync, billing.reconciler.status.inSync]).toEqual([true, true]);
  return {
    shop,
    billing,
    countPasses: () => runs.reduce((sum, each) => sum + each.passCount(), 0),
  };
}

describe("with another stack that runs in this process", () => {
  test("an orphan stays while the other stack uses it, and is then pruned without another event", async () => {
    const { shop, billing } = await installBoth();
    shop.source.commit(C_ONLY);
    billing.source.commit({ "u.yaml": INDEPENDENT_TEXT });
    await shop.clock.advance(20_000);
    const writes = shop.cluster.writes().filter((line) => !line.includes("/agents/"));
    expect(writes.slice(-2)).toEqual([`apply ${DEPENDENT}`, `delete ${CONFIG_MAP_A}`]);
  });

  test("a held prune names the dependent, and the two stacks do not keep requeueing each other", async () => {
    const { shop, billing, countPasses } = await installBoth();
    shop.source.commit(C_ONLY);
    await shop.clock.advance(10_000);
    expect(describeOrphans(shop)).toEqual([
      `hold ${CONFIG_MAP_A}: DependentInGit(${DEPENDENT}, from lockstep.dev/after)`,
    ]);
    const before = countPasses();
    const requestCount = billing.source.requests.length;
    await shop.clock.advance(300_000);
    expect(countPasses() - before).toBeLessThan(3);
    expect(billing.source.requests).toHaveLength(requestCount);
    billing.source.commit({ "u.yaml": INDEPENDENT_TEXT });
    await shop.clock.advance(20_000);
    expect(listDeleteRequests(shop)).toEqual([`delete ${CONFIG_MAP_A}`]);
  });

  test("an API error of the other stack holds only this stack's prunes", async () => {
    const registry = new StackRegistry();
    const sharedPorts = openFakeStack();
    const invalidSource = new FakeSource();
    invalidSource.commit({ "broken.yaml": "apiVersion: v1\nkind: [\n" });
    sharedPorts.cluster.onRequest = (line) => {
      if (line !== "read ConfigMap/agents/lockstep-billing") return;
      throw new ClusterError("forbidden", "no");
    };
    const shop = openFakeStack({
      reuseFrom: sharedPorts,
      sibling: { name: "billing", source: invalidSource },
      registry,
    });
    openFakeStack({
      reuseFrom: { ...sharedPorts, source: invalidSource },
      name: "billing",
      sibling: { name: "shop", source: sharedPorts.source },
      registry,
    });
    shop.source.commit(A_AND_C);
    run(shop);
    await shop.clock.advance(20_000);
    shop.source.commit({ "c.yaml": configMapText("c", "2") });
    await shop.clock.advance(20_000);
    expect(describeOrphans(shop)).toEqual([expect.stringMatching(/^hold .*MayBeMoving\(billing,/)]);
    // `refusals` are the errors from the API server, Git or the forge.
    expect(shop.reconciler.status.refusals).toEqual([]);
    expect(shop.cluster.writes().filter((line) => line === "apply ConfigMap/shop/c")).toHaveLength(
      2,
    );
  });

  test("two stacks that wait for each other stop requeueing", async () => {
    const { shop, billing, countPasses } = await installBoth();
    billing.source.commit({ "u.yaml": DEPENDENT_TEXT, "b.yaml": configMapText("b", "1") });
    const dependentOfBText = configMapText(
      "v",
      "1",
      "{ lockstep.dev/after: ConfigMap/shop/b@exists }",
    );
    shop.source.commit({ ...A_AND_C, "v.yaml": dependentOfBText });
    await shop.clock.advance(20_000);
    shop.source.commit({ ...C_ONLY, "v.yaml": dependentOfBText });
    billing.source.commit({ "u.yaml": DEPENDENT_TEXT });
    await shop.clock.advance(20_000);
    expect([...describeOrphans(shop), ...describeOrphans(billing)]).toEqual([
      expect.stringContaining(`hold ${CONFIG_MAP_A}: DependentInGit(${DEPENDENT},`),
      expect.stringContaining("hold ConfigMap/shop/b: DependentInGit(ConfigMap/shop/v,"),
    ]);
    const before = countPasses();
    await shop.clock.advance(60_000);
    expect(countPasses() - before).toBeLessThan(3);
  });
});
