import { describe, expect, test } from "vitest";
import type { StackRules } from "../../../../../src/core/plan/model/snapshot.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// Drift is shown with its outcome, as in `changed <path> by <manager> reverted`.

const changed = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '2'}" });
const before = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const drifted = manifest("ConfigMap/shop/b", { extraFields: "data: {x: '1'}" });
const newObject = manifest("ConfigMap/shop/c");

/** A stack with one changed object, one with drift, and one that is absent. */
const baseOptions = {
  git: [changed, drifted, newObject],
  before: [before],
  live: [
    appliedAt(before, OLD_COMMIT),
    editObject(appliedAt(drifted, NEW_COMMIT), "kubectl-edit", yaml("data: {x: '9'}")),
  ],
  absent: ["ConfigMap/shop/c"],
};

describe("the mode of a stack", () => {
  test.each<{ readonly mode: StackRules["mode"]; readonly lines: readonly string[] }>([
    {
      mode: "enforce",
      lines: [
        "apply ConfigMap/shop/a change [ApplyingChanges]",
        "revert ConfigMap/shop/b: changed /data/x by kubectl-edit reverted [Ready]",
        "apply ConfigMap/shop/c create [Pending]",
      ],
    },
    {
      mode: "observe",
      lines: [
        "would apply ConfigMap/shop/a [Pending]",
        "would revert ConfigMap/shop/b: changed /data/x by kubectl-edit observed [Ready]",
        "would apply ConfigMap/shop/c [Pending]",
      ],
    },
    {
      mode: "create-only",
      lines: [
        "keep ConfigMap/shop/a [Ready]",
        "keep ConfigMap/shop/b: changed /data/x by kubectl-edit observed [Ready]",
        "apply ConfigMap/shop/c create [Pending]",
      ],
    },
    {
      mode: "off",
      lines: [
        "skip ConfigMap/shop/a: Deferred [Skipped]",
        "skip ConfigMap/shop/b: Deferred [Skipped]",
        "skip ConfigMap/shop/c: Deferred [Skipped]",
      ],
    },
  ])("the plan in mode $mode for a change, drift and a missing object", ({ mode, lines }) => {
    expect(planWithQueryResults(snapshotOf({ ...baseOptions, rules: { mode } })).lines).toEqual(
      lines,
    );
  });

  test("create-only reports an object that differs from Git", () => {
    const { plan } = planWithQueryResults(
      snapshotOf({ ...baseOptions, rules: { mode: "create-only" } }),
    );
    const [a] = plan.objects;
    expect(a?.conditions).toEqual([
      { type: "Drifted", message: "it differs from Git; mode create-only never updates it" },
    ]);
  });

  test("off sends no queries", () => {
    expect(
      planWithQueryResults(snapshotOf({ ...baseOptions, rules: { mode: "off" } })).queries,
    ).toEqual([]);
  });
});
