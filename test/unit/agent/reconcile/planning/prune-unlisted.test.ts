import { describe, expect, test } from "vitest";
import type { Reconciler } from "../../../../../src/agent/reconcile/reconciler.ts";
import { OtherStacks } from "../../../../../src/agent/stacks/other-stacks.ts";
import { StackRegistry } from "../../../../../src/agent/stacks/registry.ts";
import { ClusterError, SourceError } from "../../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { type FakeStack, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  A_AND_C,
  AFTER_A,
  BOAT,
  BOAT_API_SERVICE,
  C_ONLY,
  CONFIG_MAP_A,
  commitAndRunPasses,
  describeOrphans,
  installStack,
  listDeleteRequests,
  listInventoryKinds,
  makeBoatApiUnresponsive,
  runPasses,
  SECRET,
  WITH_BOAT,
  WITH_SECRET,
} from "../../../../support/manifests/dropped-kinds.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

// The shared fixtures have the ConfigMaps `a` and `c`. `WITH_SECRET` adds a Secret, and `WITH_BOAT`
// a custom resource of the kind `Boat`. Both depend on `a`.

const BOAT_CRD = yaml(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: boats.sea.example}
spec: {group: sea.example, names: {kind: Boat, plural: boats}}
`);

describe("a kind that is not served", () => {
  test.each<{
    readonly title: string;
    readonly provider?: JsonObject;
    readonly forbiddenRequest?: string;
  }>([
    { title: "an aggregated API server has its group", provider: BOAT_API_SERVICE },
    { title: "a CRD defines it", provider: BOAT_CRD },
    { title: "CRDs may not be listed", forbiddenRequest: "list CustomResourceDefinition" },
    { title: "APIServices may not be listed", forbiddenRequest: "list APIService" },
  ])("may still have managed objects if $title", async ({ provider, forbiddenRequest }) => {
    const fake = await installStack(WITH_BOAT);
    if (provider !== undefined) fake.cluster.put(provider);
    fake.cluster.onRequest = (line) => {
      if (line === forbiddenRequest) throw new ClusterError("forbidden", "no");
    };
    fake.cluster.unservedKinds.add("Boat.sea.example");
    await commitAndRunPasses(fake, C_ONLY);
    expect(listDeleteRequests(fake)).toEqual([]);
    expect(describeOrphans(fake)).toEqual([
      expect.stringContaining(`hold ${CONFIG_MAP_A}: ListFailed(Boat.sea.example,`),
    ]);
    expect(listInventoryKinds(fake)).toEqual(["Boat.sea.example", "ConfigMap"]);
    fake.cluster.unservedKinds.clear();
    await runPasses(fake, 6);
    expect(listDeleteRequests(fake)).toEqual([`delete ${BOAT}`, `delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
  });

  test("has no managed objects once no CRD or APIService provides it", async () => {
    const fake = await installStack(WITH_BOAT);
    fake.cluster.unservedKinds.add("Boat.sea.example");
    await commitAndRunPasses(fake, C_ONLY);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
  });
});

/** Restarts the agent while `Boat` cannot be listed, with a commit that removes the last one. */
async function restartWithUnlistableBoats(config: readonly string[] = []): Promise<FakeStack> {
  const before = await installStack(WITH_BOAT);
  before.cluster.listErrorCode = "unreachable";
  before.cluster.unlistableKinds.add("Boat.sea.example");
  const fake = openFakeStack({ reuseFrom: before, config });
  await commitAndRunPasses(fake, A_AND_C);
  return fake;
}

describe("a kind that has left Git and whose first list fails", () => {
  test("keeps the stack out of sync, with a warning, until its objects are pruned", async () => {
    const fake = await restartWithUnlistableBoats();
    expect(fake.reconciler.status).toMatchObject({
      inSync: false,
      rollout: "pruning",
      lints: [{ where: "Boat.sea.example", what: expect.stringContaining("unreachable") }],
    });
    fake.cluster.unlistableKinds.clear();
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([`delete ${BOAT}`]);
    expect(fake.reconciler.status).toMatchObject({ inSync: true, rollout: "complete", lints: [] });
  });

  test("leaves the stack in sync if pruning is off", async () => {
    const fake = await restartWithUnlistableBoats(["prune: { enabled: false }"]);
    expect(fake.reconciler.status).toMatchObject({ inSync: true, lints: [] });
  });

  test("leaves the stack in sync once the kind is not served", async () => {
    const fake = await restartWithUnlistableBoats();
    makeBoatApiUnresponsive(fake);
    await runPasses(fake, 1);
    expect(fake.reconciler.status).toMatchObject({ inSync: true, lints: [] });
  });
});

describe("a kind that was unknown at checkout", () => {
  test("holds every prune until it is served", async () => {
    const fake = await installStack(A_AND_C);
    fake.cluster.unservedKinds.add("Boat.sea.example");
    const files = { ...C_ONLY, "b.yaml": WITH_BOAT["b.yaml"].replace(AFTER_A, "{}") };
    await commitAndRunPasses(fake, files);
    expect(listDeleteRequests(fake)).toEqual([]);
    expect(describeOrphans(fake)).toEqual([
      expect.stringContaining(`hold ${CONFIG_MAP_A}: ListFailed(Boat.sea.example,`),
    ]);
    fake.cluster.unservedKinds.clear();
    fake.source.error = new SourceError("unreachable", "the repository is down");
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([]);
    fake.source.error = undefined;
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([`delete ${CONFIG_MAP_A}`]);
  });

  test("makes another stack's object keys unknown, but only when pruning an orphan of that kind", async () => {
    const [shop, other] = [await installStack(C_ONLY), openFakeStack()];
    other.cluster.unservedKinds.add("Boat.sea.example");
    await commitAndRunPasses(other, WITH_BOAT);
    expect(keysOfOther(shop.reconciler, other.reconciler, BOAT)).toBeUndefined();
    expect(keysOfOther(shop.reconciler, other.reconciler, CONFIG_MAP_A)).toContain(CONFIG_MAP_A);
  });
});

/**
 * The object keys of `other` as `stack` sees them when it has this orphan, or undefined if they are
 * unknown.
 */
function keysOfOther(
  stack: Reconciler,
  other: Reconciler,
  orphan: string,
): ReadonlySet<string> | undefined {
  const registry = new StackRegistry();
  registry.add("other", other);
  const otherStacks = new OtherStacks(
    { ...stack.setup, overlappingStacks: () => [{ ...other.setup.config, name: "other" }] },
    registry,
    async () => other.status,
  ).describe(new Set([keyFrom(orphan)]));
  return otherStacks.all()[0]?.keys;
}

describe("a written object that no watch shows yet", () => {
  test("is pruned before the object that it depends on, and its kind stays in the inventory until a list confirms that it is gone", async () => {
    const fake = await installStack(A_AND_C);
    fake.cluster.isWatchBehind = true;
    await commitAndRunPasses(fake, WITH_SECRET);
    expect(fake.cluster.objects.has(keyFrom(SECRET))).toBe(true);
    expect(await fake.reconciler.cache.remainingMembers.mayExist("Secret")).toBe(true);
    await commitAndRunPasses(fake, C_ONLY);
    expect(listDeleteRequests(fake)).toEqual([`delete ${SECRET}`]);
    expect(describeOrphans(fake)).toContain(`hold ${CONFIG_MAP_A}: PrunedFirst(${SECRET})`);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap", "Secret"]);
    fake.cluster.catchUp();
    fake.cluster.put(BOAT_API_SERVICE);
    await runPasses(fake, 4);
    expect(listDeleteRequests(fake)).toEqual([`delete ${SECRET}`, `delete ${CONFIG_MAP_A}`]);
    expect(listInventoryKinds(fake)).toEqual(["ConfigMap"]);
  });
});
