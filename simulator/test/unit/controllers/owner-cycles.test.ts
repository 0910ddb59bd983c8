import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { openControllerFixture } from "../../../../test/support/embedded/controller-fixture.ts";
import { CONFIG_MAPS } from "../../../src/kinds/model/collections.ts";

const CONFIG_MAP = { apiVersion: "v1", kind: "ConfigMap" };

test.each([
  { members: ["a", "b"], propagationPolicy: "Foreground" },
  { members: ["a", "b", "c"], propagationPolicy: "Foreground" },
  { members: ["a", "b", "c"], propagationPolicy: "Background" },
])("an ownership cycle is deleted completely: $members, $propagationPolicy", (row) => {
  const { members, propagationPolicy } = row;
  const cluster = openControllerFixture();
  for (const name of members) {
    cluster.create({ ...CONFIG_MAP, metadata: { name, namespace: "shop" } });
  }
  for (const [index, name] of members.entries()) {
    const owner = { ...CONFIG_MAP, name: members.at(index - 1) ?? "" };
    const uid = textAt(cluster.get(owner), "metadata", "uid") ?? "";
    const ownerReferences = [{ ...owner, uid, blockOwnerDeletion: true }];
    cluster.patch({ ...CONFIG_MAP, name }, { metadata: { ownerReferences } });
  }
  cluster.remove({ ...CONFIG_MAP, name: "a" }, { propagationPolicy });
  cluster.timers.advance(5_000);
  const remainingNames = cluster
    .list(CONFIG_MAPS)
    .map((each) => textAt(each, "metadata", "name") ?? "");
  expect(remainingNames.filter((each) => members.includes(each))).toEqual([]);
  expect(cluster.internalErrors).toEqual([]);
});
