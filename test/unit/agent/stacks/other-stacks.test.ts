import { expect, test } from "vitest";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";

test("another stack's `referring` set has only the objects that may refer to other objects", async () => {
  const registry = new StackRegistry();
  const source = new FakeSource();
  const shop = openFakeStack({ sibling: { name: "billing", source }, registry });
  const billing = openFakeStack({ reuseFrom: { ...shop, source }, name: "billing", registry });
  shop.source.commit({ "a.yaml": configMapText("a", "1") });
  const after = "{ lockstep.dev/after: ConfigMap/shop/a@exists }";
  source.commit({ "u.yaml": configMapText("u", "1", after), "v.yaml": configMapText("v", "1") });
  for (const each of [shop, billing]) runFakeStack(each);
  async function listReferringObjects() {
    await shop.clock.advance(20_000);
    return [...(shop.reconciler.otherStacks.describe(new Set()).all()[0].referring ?? [])];
  }
  expect(await listReferringObjects()).toEqual(["ConfigMap/shop/u"]);

  source.commit({ "u.yaml": configMapText("u", "1"), "v.yaml": configMapText("v", "1", after) });
  expect(await listReferringObjects()).toEqual(["ConfigMap/shop/v"]);

  source.commit({ "u.yaml": configMapText("u", "1") });
  expect(await listReferringObjects()).toEqual([]);
});
