import { expect, test } from "vitest";
import { findDifferences } from "../../../../src/agent/operations/preview.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";

test.each([
  ["edited", []],
  // "past": the difference was reverted earlier.
  ["other", ["past"]],
])(
  "after an edit is reverted and the value %j is committed, the differences have the states %j",
  async (value, states) => {
    const fake = openFakeStack();
    const { clock, cluster, source } = fake;
    source.commit({ "a.yaml": configMapText("a", "old") });
    runFakeStack(fake);
    await clock.advance(5_000);
    const live = cluster.objects.get("ConfigMap/shop/a");
    cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
    await clock.advance(5_000);
    source.commit({ "a.yaml": configMapText("a", value) });
    await clock.advance(60_000);
    const { differences } = await findDifferences(openFakeStack({ reuseFrom: fake }).reconciler);
    expect(differences.map(({ state }) => state)).toEqual(states);
  },
);
