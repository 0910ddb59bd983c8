import { describe, expect, test } from "vitest";
import { readManagerEntries } from "../../../../../../src/core/drift/ownership/fields/manager-entry.ts";
import type { Json, JsonObject } from "../../../../../../src/core/model/object/json.ts";
import { rawEntry } from "../../../../../support/ownership/managed-object.ts";

const editEntry = rawEntry("kubectl-edit", { "f:data": { "f:b": {} } });

describe("readManagerEntries", () => {
  test("counts malformed entries and parses the rest", () => {
    const list: readonly Json[] = [
      editEntry,
      null,
      3,
      "x",
      {},
      { ...editEntry, operation: "Delete" },
      { ...editEntry, fieldsV1: [] },
      { ...editEntry, fieldsV1: { f: {} } },
    ];
    const read = readManagerEntries({ metadata: { managedFields: list } });
    expect([read.entries.length, read.unparsableCount, read.isStripped]).toEqual([1, 7, false]);
  });

  test.each<{ live: JsonObject }>([
    { live: {} },
    { live: { metadata: null } },
    { live: { metadata: { managedFields: [] } } },
    { live: { metadata: { managedFields: "x" } } },
  ])("$live counts as stripped of managedFields", ({ live }) => {
    expect(readManagerEntries(live)).toEqual({ entries: [], unparsableCount: 0, isStripped: true });
  });
});
