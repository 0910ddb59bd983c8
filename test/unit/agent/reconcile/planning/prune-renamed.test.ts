import { describe, expect, test } from "vitest";
import { suspendStack } from "../../../../../src/agent/operations/controls.ts";
import { findOrphans } from "../../../../../src/agent/operations/install/orphans.ts";
import { InputHistory } from "../../../../../src/agent/source/input-history.ts";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import {
  configMapText,
  type FakeStack,
  openFakeStack,
} from "../../../../support/agent/fake-stack.ts";
import { runFakeStack as run } from "../../../../support/agent/run-fake-stack.ts";
import { listDeleteRequests } from "../../../../support/manifests/dropped-kinds.ts";
import { codesOf } from "../../../../support/plan/message-codes.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const A = "ConfigMap/shop/a";
const SECRET = "Secret/shop/s";
const OLD_STATE = "ConfigMap/agents/lockstep-store";

const C_ONLY = { "c.yaml": configMapText("c", "1") };
const SECRET_TEXT =
  "apiVersion: v1\nkind: Secret\nmetadata: { name: s, annotations: { lockstep.dev/after: ConfigMap/shop/a@exists } }\n";
const ALL_FILES = { ...C_ONLY, "a.yaml": configMapText("a", "1"), "s.yaml": SECRET_TEXT };
const WITH_PRUNE_DISABLED = {
  ...ALL_FILES,
  "a.yaml": configMapText("a", "1", "{ lockstep.dev/prune: disabled }"),
};

function inventoryKinds({ reconciler }: FakeStack): readonly string[] {
  return reconciler.state.current?.content.scope.kinds ?? [];
}

/** Syncs these files as the stack `store`, and then stops it. */
async function installStore(files: Readonly<Record<string, string>>): Promise<FakeStack> {
  const store = openFakeStack({ name: "store" });
  store.source.commit(files);
  const running = run(store);
  await store.clock.advance(10_000);
  await running.stop();
  return store;
}

/** Runs the stack as `shop`, renamed from `store`. */
async function runRenamed(store: FakeStack): Promise<FakeStack> {
  const shop = openFakeStack({ reuseFrom: store, config: ["renamedFrom: [store]"] });
  run(shop);
  await shop.clock.advance(30_000);
  return shop;
}

describe("a stack that is renamed", () => {
  test("prunes orphans that are marked with the old stack name in order, and then deletes the old state ConfigMap", async () => {
    const store = await installStore(ALL_FILES);
    store.source.commit(C_ONLY);
    const shop = await runRenamed(store);
    expect(listDeleteRequests(shop)).toEqual([
      `delete ${SECRET}`,
      `delete ${A}`,
      `delete ${OLD_STATE}`,
    ]);
    expect(shop.reconciler.status).toMatchObject({ inSync: true, orphans: [] });
    expect(inventoryKinds(shop)).toEqual(["ConfigMap"]);
  });

  test("prunes them even if it ran under the new name before renamedFrom was set", async () => {
    const store = await installStore(ALL_FILES);
    store.source.commit(C_ONLY);
    const withoutRenamedFrom = openFakeStack({ reuseFrom: store });
    const running = run(withoutRenamedFrom);
    await withoutRenamedFrom.clock.advance(10_000);
    await running.stop();
    expect(listDeleteRequests(withoutRenamedFrom)).toEqual([]);
    expect(listDeleteRequests(await runRenamed(store))).toEqual([
      `delete ${SECRET}`,
      `delete ${A}`,
      `delete ${OLD_STATE}`,
    ]);
  });

  test("prunes them even if the old state ConfigMap was lost", async () => {
    const store = await installStore(ALL_FILES);
    store.cluster.remove(OLD_STATE);
    store.source.commit(C_ONLY);
    expect(listDeleteRequests(await runRenamed(store))).toEqual([
      `delete ${SECRET}`,
      `delete ${A}`,
    ]);
  });

  test("keeps the old state ConfigMap while any object is marked with the old stack name", async () => {
    const store = await installStore(WITH_PRUNE_DISABLED);
    store.source.commit(C_ONLY);
    const shop = await runRenamed(store);
    expect(listDeleteRequests(shop)).toEqual([`delete ${SECRET}`]);
    expect(shop.reconciler.status.orphans).toMatchObject([{ id: A, action: "keep" }]);
    expect(shop.cluster.objects.has(keyFrom(OLD_STATE))).toBe(true);
    shop.cluster.remove(A);
    await shop.clock.advance(10_000);
    expect(shop.cluster.objects.has(keyFrom(OLD_STATE))).toBe(false);
    expect(shop.reconciler.status).toMatchObject({ inSync: true, orphans: [] });
  });

  test("applies the prune limit to orphans that are marked with the old stack name", async () => {
    const names = Array.from({ length: 12 }, (_, index) => `m${index + 10}`);
    const store = await installStore({
      ...C_ONLY,
      ...Object.fromEntries(names.map((name) => [`${name}.yaml`, configMapText(name, "1")])),
    });
    store.source.commit(C_ONLY);
    const shop = await runRenamed(store);
    expect(listDeleteRequests(shop)).toEqual([]);
    expect(codesOf(shop.reconciler.status.orphans[0]?.why)).toContain(
      "LimitExceeded, LimitCounts((12 objects of 13)",
    );
  });
});

describe("a transient error in reading what a renamed stack stored under its old name", () => {
  test("does not lose the suspension", async () => {
    const store = await installStore(C_ONLY);
    await suspendStack(store.reconciler, { reason: "look", until: "" });
    failOnce(store, OLD_STATE);
    const shop = await runRenamed(store);
    expect(shop.reconciler.holds.suspension).toMatchObject({ reason: "look" });
  });

  test("is not taken for an empty history of inputs", async () => {
    const shop = openFakeStack({ config: ["renamedFrom: [store]"] });
    failOnce(shop, "Secret/agents/lockstep-store-inputs");
    const history = new InputHistory(shop.reconciler.setup);
    await expect(history.read()).rejects.toMatchObject({ code: "throttled" });
  });

  test("fails the search for orphans, so that generated roles do not omit them", async () => {
    const shop = openFakeStack({ config: ["renamedFrom: [store]"] });
    failOnce(shop, OLD_STATE);
    const agent = { name: "lockstep", namespace: "agents", renamedFrom: [] };
    const options = { agent, cluster: shop.cluster, sha256: (text: string) => text };
    const search = findOrphans(shop.reconciler.setup.config, { manifests: [] }, options);
    await expect(search).rejects.toMatchObject({ code: "throttled" });
  });
});

function failOnce({ cluster }: FakeStack, id: string): void {
  cluster.onRequest = (line) => {
    if (line !== `read ${id}`) return;
    cluster.onRequest = () => undefined;
    throw new ClusterError("throttled", "busy");
  };
}
