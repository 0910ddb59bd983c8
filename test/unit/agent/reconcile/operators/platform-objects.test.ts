import { expect, test } from "vitest";
import { type JsonObject, listAt, objectAt } from "../../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../../src/core/model/object/live-object.ts";
import { applyObject } from "../../../../support/agent/server-side-apply.ts";
import { OperatedStack } from "../../../../support/drift/operated-stack.ts";
import { configMapManifest, withMetadata } from "../../../../support/manifests/kube-manifests.ts";

const OTHER = configMapManifest("other", { a: "b" });
const ADD_ON = { "addonmanager.kubernetes.io/mode": "EnsureExists" };

function objectOf(id: string, labels: JsonObject): JsonObject {
  const [kind = "", first = "", second] = id.split("/");
  const names = second === undefined ? { name: first } : { namespace: first, name: second };
  return { apiVersion: "v1", kind, metadata: { ...names, labels } };
}

test.each([
  ["Node/a", "kubelet", {}, true],
  ["ServiceAccount/shop/default", "installer", {}, true],
  ["ServiceAccount/shop/web", "installer", {}, false],
  ["ConfigMap/kube-system/coredns", "installer", {}, true],
  ["ConfigMap/shop/coredns", "installer", {}, false],
  ["ConfigMap/kube-system/coredns", "installer", { "app.kubernetes.io/managed-by": "Helm" }, false],
  ["ConfigMap/kube-system/a", "kubeadm", {}, true],
  ["ConfigMap/kube-system/a", "installer", {}, false],
  ["ConfigMap/kube-system/a", "installer", ADD_ON, false],
])(
  "%s from %s, with %j in Git, keeps additions and outlives its manifest: %s",
  async (id, creator, labels, isKept) => {
    const stack = new OperatedStack();
    stack.cluster.namespaces.add("kube-system");
    stack.cluster.put(applyObject(undefined, objectOf(id, { first: "x" }), creator));
    await stack.commit(OTHER, objectOf(id, { pool: "a", dropped: "x", ...labels }));
    await stack.editAs("kubectl-edit", id, { metadata: { labels: { pool: "b", added: "x" } } });
    expect(labelOf(stack.live(id), "pool")).toBe("a");
    await stack.commit(OTHER, objectOf(id, { pool: "a", ...labels }));
    expect(labelOf(stack.live(id), "dropped")).toBeUndefined();
    expect(labelOf(stack.live(id), "added")).toBe(isKept ? "x" : undefined);
    await stack.commit(OTHER);
    expect(stack.deletes).toHaveLength(isKept ? 0 : 1);
    expect(stack.status.inSync).toBe(true);
  },
);

test.each([
  ["{}", true],
  ["{ strict: true }", true],
  ["{ revert: [/spec] }", undefined],
])("with ownership %s, a cordoned Node is unschedulable: %s", async (ownership, expected) => {
  const stack = new OperatedStack([`ownership: ${ownership}`]);
  await stack.commit(objectOf("Node/a", { pool: "a" }));
  await stack.editAs("kubectl", "Node/a", { spec: { unschedulable: true } });
  expect(objectAt(stack.live("Node/a"), "spec")?.["unschedulable"]).toBe(expected);
});

function tainted(...keys: readonly string[]): JsonObject {
  return { spec: { taints: keys.map((key) => ({ key, effect: "NoSchedule" })) } };
}

test("Git manages only its own taints", async () => {
  const stack = new OperatedStack();
  const node = objectOf("Node/a", { pool: "a" });
  function taints(): JsonObject {
    return { spec: { taints: listAt(stack.live("Node/a"), "spec", "taints") } };
  }
  stack.cluster.put(applyObject(undefined, { ...node, ...tainted("old") }, "kubelet"));
  await stack.commit({ ...node, ...tainted("pool") });
  expect(taints()).toEqual(tainted("old", "pool"));
  await stack.editAs("kubectl-taint", "Node/a", tainted("repair", "pool"));
  expect([taints(), stack.status.inSync]).toEqual([tainted("repair", "pool"), true]);
  await stack.editAs("kubectl-taint", "Node/a", tainted("repair"));
  expect(taints()).toEqual(tainted("repair", "pool"));
  await stack.commit(node);
  await stack.restartAgent();
  await stack.commit(withMetadata(node, { labels: { pool: "b" } }));
  expect([taints(), stack.status.inSync]).toEqual([tainted("repair"), true]);
});

test("the default ServiceAccount does not keep a Namespace that may be pruned", async () => {
  const stack = new OperatedStack(["prune: { allowKinds: [Namespace] }"]);
  await stack.commit(
    OTHER,
    objectOf("Namespace/old", {}),
    objectOf("ServiceAccount/old/default", {}),
  );
  await stack.commit(OTHER);
  expect(stack.deletes.map(({ ref }) => ref.id.kind)).toEqual(["ServiceAccount", "Namespace"]);
});
