import { describe, expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack as run } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

describe("the rate limit of reverts", () => {
  test("seventy edits of different objects in seven seconds are each reverted at once", async () => {
    const fake = openFakeStack();
    const names = Array.from({ length: 70 }, (_, index) => `m${index}`);
    fake.source.commit(
      Object.fromEntries(names.map((name) => [`${name}.yaml`, configMapText(name, "1")])),
    );
    run(fake);
    await fake.clock.advance(10_000);
    const unrevertedIds: string[] = [];
    for (const name of names) {
      const id = `ConfigMap/shop/${name}`;
      const live = fake.cluster.objects.get(keyFrom(id)) ?? {};
      fake.cluster.put(editObject(live, "kubectl-edit", { data: { x: "9" } }));
      await fake.clock.advance(100);
      const { data } = fake.cluster.objects.get(keyFrom(id)) ?? {};
      if (JSON.stringify(data) !== '{"x":"1"}') unrevertedIds.push(id);
    }
    expect(unrevertedIds).toEqual([]);
  });
});
