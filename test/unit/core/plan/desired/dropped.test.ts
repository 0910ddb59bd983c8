import { describe, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../../../src/core/model/object/json.ts";
import { applyJsonPatch, applyObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, OLD_COMMIT, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. Its type `dry-run` is a drift check.

const before = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1', y: '2'}" });
const after = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const live = appliedAt(before, OLD_COMMIT);

/**
 * The object with `managedFields` replaced by the result of `change`, which receives Lockstep's
 * entry.
 */
function withManagedFields(
  change: (ourEntry: JsonObject) => readonly JsonObject[],
  object: JsonObject = live,
): JsonObject {
  const metadata = objectAt(object, "metadata") ?? {};
  const [ourEntry = {}] = listAt(metadata, "managedFields").filter(isJsonObject);
  return { ...object, metadata: { ...metadata, managedFields: change(ourEntry) } };
}

/** The object's data after the planned patch of `managedFields` (the transfer) and the apply. */
function dataAfterApply(
  object: JsonObject,
  queryResults: Parameters<typeof planWithQueryResults>[1] = {},
): unknown {
  const snapshot = snapshotOf({ git: [after], before: [before], live: [object] });
  const [objectPlan] = planWithQueryResults(snapshot, queryResults).plan.objects;
  const transfer = objectPlan?.step?.transfer ?? [];
  const transferred = transfer.length === 0 ? object : applyJsonPatch(object, transfer);
  return applyObject(transferred, objectPlan?.step?.desired ?? {})["data"];
}

const UNRELATED_FIELDS = { fieldsV1: { "f:data": { "f:z": {} } } };

describe("a field that Git drops is removed", () => {
  test.each([
    {
      what: "although another manager applied the whole object",
      entries: (ourEntry: JsonObject) => [ourEntry, { ...ourEntry, manager: "peer" }],
    },
    {
      what: "although our entry is lost and the field has no owner",
      entries: (ourEntry: JsonObject) => [{ ...ourEntry, ...UNRELATED_FIELDS, manager: "peer" }],
    },
    {
      what: "although our entry is lost and another manager owns the field",
      entries: (ourEntry: JsonObject) => [{ ...ourEntry, manager: "peer" }],
    },
    {
      what: "although an Update under our manager name owns the whole object",
      entries: (ourEntry: JsonObject) => [ourEntry, { ...ourEntry, operation: "Update" }],
    },
    {
      what: "although the API server's merged entry ancient-changes owns it",
      entries: (ourEntry: JsonObject) => [
        ourEntry,
        { ...ourEntry, manager: "ancient-changes", operation: "Update" },
      ],
    },
  ])("$what", ({ entries }) => {
    expect(dataAfterApply(withManagedFields(entries))).toEqual({ x: "1" });
  });

  test("if its co-owner uses another API version in which the path has the same meaning", () => {
    const object = withManagedFields((ourEntry) => [
      ourEntry,
      { ...ourEntry, manager: "peer", apiVersion: "v0" },
    ]);
    const snapshot = snapshotOf({ git: [after], before: [before], live: [object] });
    const atVersion = { kind: "present", object: { ...object, apiVersion: "v0" } } as const;
    expect(planWithQueryResults(snapshot, { atVersion }).queries).toContain(
      "query at-version ConfigMap/shop/a",
    );
    expect(dataAfterApply(object, { atVersion })).toEqual({ x: "1" });
    expect(dataAfterApply(object, { atVersion: { kind: "not-served" } })).toEqual({
      x: "1",
      y: "2",
    });
  });

  test("although the dry run is rejected while co-owners keep the field", () => {
    const object = withManagedFields((ourEntry) => [ourEntry, { ...ourEntry, manager: "peer" }]);
    const snapshot = snapshotOf({ git: [after], before: [before], live: [object] });
    const rejections = { "query dry-run ConfigMap/shop/a": "invalid" } as const;
    const [objectPlan] = planWithQueryResults(snapshot, { rejections }).plan.objects;
    expect([objectPlan?.step?.why, objectPlan?.step?.transfer.length]).toEqual(["change", 2]);
  });

  test("without reading other API versions in a converged pass", () => {
    const object = withManagedFields((ourEntry) => [
      ourEntry,
      { ...ourEntry, manager: "peer", apiVersion: "v0" },
    ]);
    const snapshot = snapshotOf({ git: [before], before: [before], live: [object] });
    expect(
      planWithQueryResults(snapshot).queries.filter((query) => query.includes("at-version")),
    ).toEqual([]);
  });
});
