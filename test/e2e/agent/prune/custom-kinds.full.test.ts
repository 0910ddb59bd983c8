import { randomBytes } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { type JsonObject, listAt } from "../../../../src/core/model/object/json.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { gadgetCrd } from "../../../support/manifests/normalized-manifests.ts";
import { patchAsForeignManager } from "../../../support/ownership/protected-fields.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const KEPT = configMapManifest("kept", { a: "1" });
const BASE = configMapManifest("base", { a: "1" });

/** A test's own CRD, and a resource of it that depends on `base`. */
function createGadgetManifests(): {
  readonly definition: JsonObject;
  readonly gadget: JsonObject & { readonly apiVersion: string };
} {
  const group = `g${randomBytes(4).toString("hex")}.test.lockstep.dev`;
  const definition = gadgetCrd(group);
  onTestFinished(async () => admin().delete(objectAddressOf(definition)));
  const annotations = { "lockstep.dev/after": "ConfigMap/base@exists" };
  const metadata = { name: "one", annotations };
  const gadget = { apiVersion: `${group}/v1`, kind: "Gadget", metadata, spec: { size: 1 } };
  return { definition, gadget };
}

async function setServed(definition: JsonObject, served: boolean): Promise<void> {
  const json = [{ op: "replace", path: "/spec/versions/0/served", value: served }];
  await admin().patch(objectAddressOf(definition), { json });
}

function inventoryKinds({ reconciler }: TestStack): readonly string[] {
  return reconciler.state.current?.content.scope.kinds ?? [];
}

/**
 * Runs passes until the gadget is being deleted, and removes its `foregroundDeletion` finalizer.
 * The garbage collector would do that too, but may take a minute to discover a new kind.
 */
async function finishDeletion(stack: TestStack, gadget: JsonObject): Promise<void> {
  const target = addressIn(stack.namespace, gadget);
  await eventually("the gadget is being deleted", async () => {
    const { orphans } = await stack.pass();
    if (!orphans.some(({ reason }) => reason.includes("foregroundDeletion"))) {
      return (await admin().find(target)) === undefined;
    }
    await patchAsForeignManager(target, { metadata: { finalizers: null } });
    return true;
  });
}

describeReal("Pruning custom kinds", () => {
  test("a CRD is pruned with its resources, and their kinds are removed from the inventory", async () => {
    const { definition, gadget } = createGadgetManifests();
    const stack = await openTestStack({
      // Despite its name, `prune.protected` allows pruning: it is an alias of `prune.allowKinds`.
      config: ["prune: { protected: [CustomResourceDefinition.apiextensions.k8s.io] }"],
    });
    const files = manifestFiles(definition, BASE, gadget);
    await stack.commit({ ...manifestFiles(KEPT), ...files });
    await stack.sync();
    await stack.commit(Object.fromEntries(Object.keys(files).map((file) => [file, null])));
    await finishDeletion(stack, gadget);
    await passUntil(
      stack,
      "all orphans are pruned, and their kinds have left the inventory",
      ({ inSync, orphans }) =>
        inSync && orphans.length === 0 && inventoryKinds(stack).join() === "ConfigMap",
    );
    expect(await admin().find(objectAddressOf(definition))).toBeUndefined();
    expect(await admin().find(addressIn(stack.namespace, BASE))).toBeUndefined();
  });

  test("a kind that was never served does not block pruning once it is removed from Git", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(KEPT, BASE));
    await stack.sync();
    const typo = manifestFiles({
      apiVersion: "typo.example/v1",
      kind: "Gadget",
      metadata: { name: "one" },
    });
    await stack.commit({ ...typo, ...manifestFiles({ ...KEPT, data: { changed: "yes" } }) });
    await stack.pass();
    expect(inventoryKinds(stack)).toEqual(["ConfigMap"]);

    const removed = Object.keys({ ...typo, ...manifestFiles(BASE) });
    await stack.commit(Object.fromEntries(removed.map((file) => [file, null])));
    await passUntil(
      stack,
      "all orphans are pruned",
      ({ inSync, orphans }) => inSync && orphans.length === 0,
    );
    expect(await admin().find(addressIn(stack.namespace, BASE))).toBeUndefined();
  });

  test("objects of an unserved kind do not count as deleted, so their dependencies stay", async () => {
    const { definition, gadget } = createGadgetManifests();
    await admin().create(definition);
    await eventually("the CRD is established", async () => {
      const live = await admin().get(objectAddressOf(definition));
      return listAt(live, "status", "conditions").length > 1;
    });
    const stack = await openTestStack();
    await stack.commit(manifestFiles(KEPT, BASE, gadget));
    await stack.sync();
    await setServed(definition, false);
    await stack.commit(
      Object.fromEntries(Object.keys(manifestFiles(BASE, gadget)).map((file) => [file, null])),
    );
    const base = idIn(stack.namespace, BASE);
    const status = await passUntil(
      stack,
      "the kind is reported as not served",
      ({ orphans }) =>
        orphans.length === 1 && orphans[0]?.reason.includes("does not currently serve") === true,
    );
    expect(status.orphans.map(({ id, action }) => `${action} ${id}`)).toEqual([`hold ${base}`]);
    await stack.pass();
    expect(await admin().find(addressIn(stack.namespace, BASE))).toBeDefined();
    expect(inventoryKinds(stack).some((kind) => kind.startsWith("Gadget."))).toBe(true);
    await setServed(definition, true);
    await finishDeletion(stack, gadget);
    await passUntil(
      stack,
      "all orphans are pruned",
      ({ inSync, orphans }) => inSync && orphans.length === 0,
    );
    expect(await admin().find(addressIn(stack.namespace, BASE))).toBeUndefined();
    expect(
      await admin().list({
        apiVersion: gadget.apiVersion,
        kind: "Gadget",
        namespace: stack.namespace,
      }),
    ).toEqual([]);
  });
});
