import { expect, test } from "vitest";
import type { WatchedHistory } from "../../../../../src/core/drift/watched-edits.ts";
import { resourceVersionOf } from "../../../../../src/core/model/object/live-object.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  keyOf,
  NEW_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// Drift is shown with its outcome, as in `changed <path> by <manager> reverted`.

const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1', y: '1'}" });
const live = editObject(appliedAt(a, NEW_COMMIT), "anna", yaml("data: {x: null}"));

/** The plan after the watch saw ben remove `/data/x`. Its last event had this resourceVersion. */
function planWithEditAt(
  resourceVersion: string,
  object = live,
): ReturnType<typeof planWithQueryResults> {
  const writer = { manager: "ben", operation: "Update", time: "2026-01-01T00:00:00Z" } as const;
  const watchedEdits: WatchedHistory = {
    resourceVersion,
    edits: [{ path: "/data/x", before: "1", after: undefined, writer }],
  };
  const snapshot = snapshotOf({
    git: [a],
    live: [object],
    history: historyOf({ "ConfigMap/shop/a": { appliedRevision: NEW_COMMIT } }),
  });
  return planWithQueryResults({ ...snapshot, edits: new Map([[keyOf(live), watchedEdits]]) });
}

function linesWithEditAt(resourceVersion: string): readonly string[] {
  return planWithEditAt(resourceVersion).lines;
}

test("a revert is attributed to the manager that removed the field, according to the watch", () => {
  const { plan } = planWithEditAt(resourceVersionOf(live));
  expect(
    plan.objects.map(({ revertedChanges }) => revertedChanges.map(({ managers }) => managers)),
  ).toEqual([[["ben"]]]);
});

test("the manager that removed a field is named if the watch saw the live resourceVersion", () => {
  expect(linesWithEditAt(resourceVersionOf(live))).toEqual([
    "revert ConfigMap/shop/a: removed /data/x by ben reverted [Ready]",
  ]);
});

test("no manager is named if the watch saw another resourceVersion, because the field may have been removed again since", () => {
  expect(linesWithEditAt("1")).toEqual([
    "revert ConfigMap/shop/a: removed /data/x reverted [Ready]",
  ]);
});

test("the manager is named although a read is ahead of the watch, while its entry is unchanged", () => {
  const object = editObject(appliedAt(a, NEW_COMMIT), "ben", yaml("data: {x: null, y: '2'}"));
  expect(planWithEditAt("1", object).lines.join()).toContain("removed /data/x by ben");
});
