import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/object/json.ts";
import { openControllerWorld } from "../../../../test/support/embedded/controller-world.ts";
import { CONFIG_MAPS } from "../../../src/kinds/model/collections.ts";

const CONFIG_MAP = { apiVersion: "v1", kind: "ConfigMap" };

test.each([
  { members: ["a", "b"], propagationPolicy: "Foreground" },
  { members: ["a", "b", "c"], propagationPolicy: "Foreground" },
  { members: ["a", "b", "c"], propagationPolicy: "Background" },
])("an ownership cycle is deleted completely: $members, $propagationPolicy", (row) => {
  const { members, propagationPolicy } = row;
  const world = openControllerWorld();
  for (const name of members) {
    world.create({ ...CONFIG_MAP, metadata: { name, namespace: "shop" } });
  }
  for (const [index, name] of members.entries()) {
    const owner = { ...CONFIG_MAP, name: members.at(index - 1) ?? "" };
    const uid = textAt(world.get(owner), "metadata", "uid") ?? "";
    const ownerReferences = [{ ...owner, uid, blockOwnerDeletion: true }];
    world.patch({ ...CONFIG_MAP, name }, { metadata: { ownerReferences } });
  }
  world.remove({ ...CONFIG_MAP, name: "a" }, { propagationPolicy });
  world.timers.pass(5_000);
  const left = world.list(CONFIG_MAPS).map((each) => textAt(each, "metadata", "name") ?? "");
  expect(left.filter((each) => members.includes(each))).toEqual([]);
  expect(world.defects).toEqual([]);
});
