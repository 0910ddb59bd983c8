import { describe, expect, test } from "vitest";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  hashOf,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// In plan lines, a blocker is `<target> <reason> actual<required`. Drift is shown with its outcome
// (`open`: not reverted yet).

const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const liveAtOldCommit = appliedAt(a, OLD_COMMIT);

function editWithKubectl(
  object = liveAtOldCommit,
  patch = "data: {x: '9'}",
): typeof liveAtOldCommit {
  return editObject(object, "kubectl-edit", yaml(patch));
}

describe("an object whose change is held is still protected from drift", () => {
  const heldManifest = manifest("ConfigMap/shop/a", {
    after: "ConfigMap/shop/none@exists",
    extraFields: "data: {x: '2'}",
  });
  const missingTarget = { "ConfigMap/shop/none": { kind: "absent" } } as const;
  const blocker =
    "ConfigMap/shop/none TargetNotFound it is neither in the cluster nor in Git<exists";

  test("it is reported as Unprotected, without a dry run, if it was last applied in another API version", () => {
    const beta = { ...a, apiVersion: "v1beta1", body: { ...a.body, apiVersion: "v1beta1" } };
    const { queries, lines } = planWithQueryResults(
      snapshotOf({
        git: [heldManifest],
        before: [beta],
        live: [editWithKubectl(liveAtOldCommit)],
        observations: missingTarget,
      }),
    );
    const driftText = "Unprotected + changed /data/x by kubectl-edit open";
    expect({ queries, lines }).toEqual({
      queries: [],
      lines: [`hold ConfigMap/shop/a: ${blocker} + ${driftText} [DelayingChanges]`],
    });
  });

  test("it is reported as Unprotected if its last applied commit is lost", () => {
    const [whileHeld, whenNotHeld] = [heldManifest, a].map(
      (each) =>
        planWithQueryResults(
          snapshotOf({
            git: [each],
            before: "lost",
            live: [liveAtOldCommit],
            observations: missingTarget,
          }),
        ).plan.objects[0]?.conditions,
    );
    expect(whileHeld).toEqual([
      {
        type: "Unprotected",
        message: expect.stringMatching(/edits are not reverted.*commit 1111111/),
      },
    ]);
    expect(whenNotHeld).toEqual([]);
  });

  test.each([
    {
      title: "without drift, nothing is written",
      object: liveAtOldCommit,
      line: `hold ConfigMap/shop/a: ${blocker} [DelayingChanges]`,
    },
    {
      title: "drift is reverted to what was last applied",
      object: editWithKubectl(liveAtOldCommit),
      line: `revert ConfigMap/shop/a: ${blocker} + changed /data/x by kubectl-edit reverted [DelayingChanges]`,
    },
    {
      title: "an edit to the pending value is drift until the gate opens",
      object: editWithKubectl(liveAtOldCommit, "data: {x: '2'}"),
      line: `revert ConfigMap/shop/a: ${blocker} + changed /data/x by kubectl-edit reverted [DelayingChanges]`,
    },
  ])("$title", ({ object, line }) => {
    const { lines, plan } = planWithQueryResults(
      snapshotOf({ git: [heldManifest], before: [a], live: [object], observations: missingTarget }),
    );
    expect(lines).toEqual([line]);
    const steps = plan.objects.flatMap(({ step }) => step ?? []);
    const plannedWrites = steps.map(({ desiredHash, revision }) => ({ desiredHash, revision }));
    const expectedWrites = line.startsWith("revert")
      ? [{ desiredHash: hashOf(a), revision: OLD_COMMIT }]
      : [];
    expect(plannedWrites).toEqual(expectedWrites);
  });
});
