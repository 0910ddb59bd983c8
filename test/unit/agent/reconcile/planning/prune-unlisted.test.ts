import { describe, expect, test } from "vitest";
import type { Reconciler } from "../../../../../src/agent/reconcile/reconciler.ts";
import { OtherStacks } from "../../../../../src/agent/stacks/other-stacks.ts";
import { StackRegistry } from "../../../../../src/agent/stacks/registry.ts";
import { ClusterError, SourceError } from "../../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { openFakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  A,
  A_AND_C,
  AFTER_A,
  AGGREGATED,
  BOAT,
  C_ONLY,
  deletes,
  holds,
  install,
  kinds,
  move,
  passes,
  SECRET,
  WITH_BOAT,
  WITH_SECRET,
} from "../../../../support/manifests/dropped-kinds.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const DEFINITION = yaml(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: boats.sea.example}
spec: {group: sea.example, names: {kind: Boat, plural: boats}}
`);

describe("a kind that is not served", () => {
  test.each<{ readonly title: string; readonly there?: JsonObject; readonly refused?: string }>([
    { title: "an aggregated API server has its group", there: AGGREGATED },
    { title: "a CRD defines it", there: DEFINITION },
    { title: "CRDs may not be listed", refused: "list CustomResourceDefinition" },
    { title: "APIServices may not be listed", refused: "list APIService" },
  ])("may have members: $title", async ({ there, refused }) => {
    const fake = await install(WITH_BOAT);
    if (there !== undefined) fake.cluster.put(there);
    fake.cluster.onRequest = (line) => {
      if (line === refused) throw new ClusterError("forbidden", "no");
    };
    fake.cluster.notServed.add("Boat.sea.example");
    await move(fake, C_ONLY);
    expect(deletes(fake)).toEqual([]);
    expect(holds(fake)).toEqual([expect.stringContaining(`hold ${A}: Boat.sea.example`)]);
    expect(kinds(fake)).toEqual(["Boat.sea.example", "ConfigMap"]);
    fake.cluster.notServed.clear();
    await passes(fake, 6);
    expect(deletes(fake)).toEqual([`delete ${BOAT}`, `delete ${A}`]);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
  });

  test("has no members once no CRD or APIService provides it", async () => {
    const fake = await install(WITH_BOAT);
    fake.cluster.notServed.add("Boat.sea.example");
    await move(fake, C_ONLY);
    expect(deletes(fake)).toEqual([`delete ${A}`]);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
  });
});

describe("a kind that was unknown at checkout", () => {
  test("holds every prune until it is served", async () => {
    const fake = await install(A_AND_C);
    fake.cluster.notServed.add("Boat.sea.example");
    const files = { ...C_ONLY, "b.yaml": WITH_BOAT["b.yaml"].replace(AFTER_A, "{}") };
    await move(fake, files);
    expect(deletes(fake)).toEqual([]);
    expect(holds(fake)).toEqual([expect.stringContaining(`hold ${A}: Boat.sea.example`)]);
    fake.cluster.notServed.clear();
    fake.source.error = new SourceError("unreachable", "the repository is down");
    await passes(fake, 4);
    expect(deletes(fake)).toEqual([]);
    fake.source.error = undefined;
    await passes(fake, 4);
    expect(deletes(fake)).toEqual([`delete ${A}`]);
  });

  test("prevents ruling out that an orphan of that kind is moving to the other stack", async () => {
    const [own, other] = [await install(C_ONLY), openFakeStack()];
    other.cluster.notServed.add("Boat.sea.example");
    await move(other, WITH_BOAT);
    expect(keysOfOther(own.stack, other.stack, BOAT)).toBeUndefined();
    expect(keysOfOther(own.stack, other.stack, A)).toContain(A);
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
    { ...stack.setup, otherStacks: [{ ...other.setup.config, name: "other" }] },
    registry,
    async () => other.status,
  ).describe(new Set([keyFrom(orphan)]));
  return otherStacks[0]?.keys;
}

describe("a written object that no watch shows yet", () => {
  test("is pruned before its target, and its kind stays in the inventory until a list confirms that it is gone", async () => {
    const fake = await install(A_AND_C);
    fake.cluster.isWatchBehind = true;
    await move(fake, WITH_SECRET);
    expect(fake.cluster.objects.has(keyFrom(SECRET))).toBe(true);
    expect(await fake.stack.cache.mayHaveMembers("Secret")).toBe(true);
    await move(fake, C_ONLY);
    expect(deletes(fake)).toEqual([`delete ${SECRET}`]);
    expect(holds(fake)).toContain(`hold ${A}: waits for ${SECRET}, which must be pruned first`);
    expect(kinds(fake)).toEqual(["ConfigMap", "Secret"]);
    fake.cluster.catchUp();
    fake.cluster.put(AGGREGATED);
    await passes(fake, 4);
    expect(deletes(fake)).toEqual([`delete ${SECRET}`, `delete ${A}`]);
    expect(kinds(fake)).toEqual(["ConfigMap"]);
  });
});
