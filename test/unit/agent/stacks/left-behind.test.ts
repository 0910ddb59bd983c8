import { expect, test } from "vitest";
import { readToolInventory } from "../../../../src/core/catalogue/delivery/inventories.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { fluxFiles, yamlOf } from "../../../support/agent/tool-repository.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

function configMap(name: string) {
  return configMapManifest(name, {}, { namespace: "shop" });
}

test("an object that only the Kustomization's inventory has is named until it is deleted", async () => {
  const agent = runFakeManager();
  const entries = ["kept", "moved", "dropped", "deleted"].map((name) => ({
    id: `shop_${name}__ConfigMap`,
    v: "v1",
  }));
  agent.cluster.put({ ...kustomization("apps"), status: { inventory: { entries } } });
  for (const name of ["kept", "moved", "dropped"]) agent.cluster.put(configMap(name));
  const files = {
    ...fluxFiles(),
    "apps/kept.yaml": yamlOf(configMap("kept")),
    "sources/moved.yaml": yamlOf(configMap("moved")),
  };
  const settings = { mode: "observe", children: { from: ["flux"] } };
  const { statusOf } = await runParent(files, settings, agent);
  expect(statusOf("apps")?.lints.map(({ what }) => what)).toEqual([
    "Kustomization flux-system/apps applied objects that are no longer in Git; delete them if they are not needed: ConfigMap/shop/dropped",
  ]);

  agent.cluster.objects.delete(keyFrom("ConfigMap/shop/dropped"));
  await agent.clock.advance(61_000);
  expect(statusOf("apps")?.lints).toEqual([]);
});

test.each([
  {
    inventory: {
      entries: [{ id: "_system__view_rbac.authorization.k8s.io_ClusterRole", v: "v1" }],
    },
  },
  {
    resources: [
      {
        group: "rbac.authorization.k8s.io",
        version: "v1",
        kind: "ClusterRole",
        name: "system:view",
      },
    ],
  },
])("reads the inventory of a Kustomization or an Application", (status) => {
  const group = "rbac.authorization.k8s.io";
  expect(readToolInventory({ status })).toEqual([
    {
      id: { group, kind: "ClusterRole", namespace: "", name: "system:view" },
      apiVersion: `${group}/v1`,
    },
  ]);
});
