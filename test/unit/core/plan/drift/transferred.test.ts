import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { StepResult } from "../../../../../src/core/plan/model/step-result.ts";
import { applyJsonPatch, editObject } from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyFrom,
  NEW_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// Drift is shown with its outcome, as in `changed <path> by <manager> reverted`. `with transfer`
// means that managedFields is patched first.

const ID = "ConfigMap/shop/a";
const a = manifest(ID, { extraFields: "data: {x: '1'}" });
const edited = editObject(appliedAt(a, NEW_COMMIT), "kubectl-edit", yaml("data: {y: '2'}"));

const REJECTED_APPLY: StepResult = {
  kind: "refused",
  isOwnershipTransferred: true,
  error: { code: "webhook-failed", message: "no", retry: "after-wait" },
};

/**
 * The lines of the next plan after a revert with this result. The callback edits the object between
 * the two passes.
 */
function linesAfter(
  result: StepResult,
  editBetweenPasses: (live: JsonObject) => JsonObject = (live) => live,
): readonly string[] {
  const { plan, snapshot } = planWithQueryResults(snapshotOf({ git: [a], live: [edited] }));
  const transfer = plan.objects[0]?.step?.transfer ?? [];
  const history = historyAfterPass(plan, new Map([[keyFrom(ID), result]]), snapshot);
  const live = editBetweenPasses(applyJsonPatch(edited, transfer));
  const next = snapshotOf({ git: [a], live: [live], history, nowMs: snapshot.nowMs + 120_000 });
  return planWithQueryResults(next).lines;
}

function writeAsAnna(live: JsonObject): JsonObject {
  return editObject(live, "anna", yaml("data: {y: '3'}"));
}

test.each<[string, StepResult]>([
  [
    "another client wrote between transfer and apply",
    { kind: "conflict", isOwnershipTransferred: true },
  ],
  ["the apply after the transfer was rejected", REJECTED_APPLY],
])("%s: the transferred field is still attributed to its previous manager", (_, result) => {
  expect(linesAfter(result)).toEqual([
    `revert ${ID}: added /data/y by kubectl-edit reverted [Ready]`,
  ]);
});

test("a manager that writes the field after the transfer is named instead", () => {
  expect(linesAfter({ kind: "conflict", isOwnershipTransferred: true }, writeAsAnna)).toEqual([
    `revert ${ID} with transfer: added /data/y by anna reverted [Ready]`,
  ]);
});

test("a successful apply clears the record of the transfer", () => {
  expect(linesAfter({ kind: "written" })).toEqual([`revert ${ID}: added /data/y reverted [Ready]`]);
});
