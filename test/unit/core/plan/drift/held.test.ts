import { describe, expect, test } from "vitest";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, hashOf, OLD, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const a = manifest("ConfigMap/shop/a", { rest: "data: {x: '1'}" });
const old = appliedAt(a, OLD);

function byKubectl(object = old, patch = "data: {x: '9'}"): typeof old {
  return editObject(object, "kubectl-edit", yaml(patch));
}

describe("an object whose change is held is still protected from drift", () => {
  const held = manifest("ConfigMap/shop/a", {
    after: "ConfigMap/shop/none@exists",
    rest: "data: {x: '2'}",
  });
  const none = { "ConfigMap/shop/none": { kind: "absent" } } as const;
  const blocker =
    "ConfigMap/shop/none TargetNotFound it is neither in the cluster nor in Git<exists";

  test("it is not compared with a manifest that was applied in another API version", () => {
    const beta = { ...a, apiVersion: "v1beta1", body: { ...a.body, apiVersion: "v1beta1" } };
    const { asked, lines } = decide(
      snapshotOf({ git: [held], before: [beta], live: [byKubectl(old)], seen: none }),
    );
    const told = "Unprotected + changed /data/x by kubectl-edit open";
    expect({ asked, lines }).toEqual({
      asked: [],
      lines: [`hold ConfigMap/shop/a: ${blocker} + ${told} [DelayingChanges]`],
    });
  });

  test("it is reported as Unprotected if its last applied commit is lost", () => {
    const [whileHeld, whenFree] = [held, a].map(
      (each) =>
        decide(snapshotOf({ git: [each], before: "lost", live: [old], seen: none })).plan.objects[0]
          ?.conditions,
    );
    expect(whileHeld).toEqual([
      {
        type: "Unprotected",
        message: expect.stringMatching(/edits are not reverted.*commit 1111111/),
      },
    ]);
    expect(whenFree).toEqual([]);
  });

  test.each([
    {
      title: "without drift, nothing is written",
      object: old,
      line: `hold ConfigMap/shop/a: ${blocker} [DelayingChanges]`,
    },
    {
      title: "drift is reverted to what was last applied",
      object: byKubectl(old),
      line: `revert ConfigMap/shop/a: ${blocker} + changed /data/x by kubectl-edit reverted [DelayingChanges]`,
    },
    {
      title: "an edit to the pending value is drift until the gate opens",
      object: byKubectl(old, "data: {x: '2'}"),
      line: `revert ConfigMap/shop/a: ${blocker} + changed /data/x by kubectl-edit reverted [DelayingChanges]`,
    },
  ])("$title", ({ object, line }) => {
    const { lines, plan } = decide(
      snapshotOf({ git: [held], before: [a], live: [object], seen: none }),
    );
    expect(lines).toEqual([line]);
    const steps = plan.objects.flatMap(({ step }) => step ?? []);
    const written = steps.map(({ desiredHash, revision }) => ({ desiredHash, revision }));
    const reverts = line.startsWith("revert") ? [{ desiredHash: hashOf(a), revision: OLD }] : [];
    expect(written).toEqual(reverts);
  });
});
