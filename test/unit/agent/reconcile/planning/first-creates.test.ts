import { expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const NAMES = ["a", "b", "c", "d"];

function openNewStack(config: readonly string[] = []) {
  const fake = openFakeStack({ config });
  const { cluster, reconciler, source } = fake;
  source.commit(
    Object.fromEntries(NAMES.map((name) => [`${name}.yaml`, configMapText(name, "1")])),
  );
  /** The first pass's requests about the objects in Git, as in `dry-run a`. */
  async function sync(): Promise<readonly string[]> {
    await reconciler.source.fetch();
    await reconciler.pass();
    return cluster.requests
      .filter((line) => /^\S+ ConfigMap\/shop\//.test(line))
      .map((line) => line.replace("ConfigMap/shop/", ""));
  }
  /** Adds an object that belongs to another tool's ApplySet. */
  function addForeign(name: string): void {
    const labels = "{ applyset.kubernetes.io/part-of: applyset-other-v1 }";
    const metadata = `{ name: ${name}, namespace: shop, uid: theirs, labels: ${labels} }`;
    cluster.put(yaml(`{ apiVersion: v1, kind: ConfigMap, metadata: ${metadata} }`));
  }
  return { ...fake, addForeign, sync };
}

function each(verb: string, names = NAMES): readonly string[] {
  return names.map((name) => `${verb} ${name}`);
}

test("a new stack reads one object, and learns from its dry runs that the others are absent", async () => {
  expect(await openNewStack().sync()).toEqual(["read a", ...each("dry-run"), ...each("apply")]);
});

test("an object that the dry run finds is read, and left to its owner", async () => {
  const stack = openNewStack();
  stack.addForeign("c");
  const requests = await stack.sync();
  expect(requests.slice(5)).toEqual(["read c", ...each("apply", ["a", "b", "d"])]);
  const blockers = stack.reconciler.status.objects.flatMap((object) => object.blockers);
  expect(blockers).toMatchObject([{ reason: "OwnedByOther" }]);
});

test("if the first object exists, the others are read before any dry run", async () => {
  const stack = openNewStack();
  stack.addForeign("a");
  expect((await stack.sync()).slice(0, 4)).toEqual(each("read"));
});

test("a rejected dry run shows no absence, and still holds its object", async () => {
  const stack = openNewStack();
  stack.cluster.onRequest = (line) => {
    if (line === "dry-run ConfigMap/shop/c") throw new ClusterError("invalid", "rejected");
  };
  expect(await stack.sync()).toContain("read c");
  expect(stack.cluster.objects.has(keyFrom("ConfigMap/shop/c"))).toBe(false);
});

test("without the preflight, each object is read", async () => {
  const requests = await openNewStack(["apply: { preflight: false }"]).sync();
  expect(requests).toEqual([...each("read"), ...each("apply")]);
});
