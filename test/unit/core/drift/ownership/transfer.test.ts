import { describe, expect, test } from "vitest";
import type { FieldSet } from "../../../../../src/core/drift/ownership/fields/field-set.ts";
import {
  formatFieldSet,
  parseFieldSet,
} from "../../../../../src/core/drift/ownership/fields/fields-v1.ts";
import { readManagerEntries } from "../../../../../src/core/drift/ownership/fields/manager-entry.ts";
import {
  planTransfer,
  type TransferPlan,
} from "../../../../../src/core/drift/ownership/transfer.ts";
import type { Json, JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  entryOf,
  rawEntry,
  withManagedFields,
} from "../../../../support/ownership/managed-object.ts";

function fieldSet(json: Json): FieldSet {
  const parsed = parseFieldSet(json);
  if (!parsed.ok) throw new Error(parsed.what);
  return parsed.value;
}

const lockstepEntry = rawEntry("lockstep/Apply", { "f:data": { "f:a": {} } });
const editEntry = rawEntry("kubectl-edit", { "f:data": { ".": {}, "f:b": {}, "f:c": {} } });
const peerEntry = rawEntry("peer/Apply", { "f:data": { "f:b": {} } });
const statusEntry = rawEntry(
  "kubectl-edit",
  { "f:data": { "f:b": {} } },
  { subresource: "status" },
);
const body: JsonObject = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "c" },
  data: { a: "1", b: "2", c: "3" },
};

/**
 * Returns `manager/Operation fields` for each entry of the patched list, and marks unchanged
 * entries.
 */
function formatEntries(plan: TransferPlan, before: JsonObject): readonly string[] {
  const rawEntries = readManagerEntries(before).entries.map((entry) => entry.raw);
  const list = plan.patch[0]?.value;
  const after = readManagerEntries({ metadata: { managedFields: list ?? [] } }).entries;
  return after.map((entry) => {
    const unchangedMark = rawEntries.includes(entry.raw) ? " (unchanged)" : "";
    return `${entry.manager}/${entry.operation} ${JSON.stringify(formatFieldSet(entry.fields))}${unchangedMark}`;
  });
}

function transfer(live: JsonObject, transfers: readonly (readonly [string, Json])[]): TransferPlan {
  return planTransfer({
    live,
    manager: "lockstep",
    apiVersion: "v1",
    transfers: transfers.map(([writer, fields]) => ({
      entry: entryOf(live, writer),
      paths: fieldSet(fields),
    })),
  });
}

describe("planTransfer", () => {
  test.each<{
    what: string;
    entries: readonly JsonObject[];
    transfers: readonly (readonly [string, Json])[];
    expected: readonly string[];
  }>([
    {
      what: "moves only the given path, and leaves other entries unchanged",
      entries: [lockstepEntry, peerEntry, editEntry],
      transfers: [["kubectl-edit/Update", { "f:data": { "f:b": {} } }]],
      expected: [
        `lockstep/Apply {"f:data":{"f:a":{},"f:b":{}}}`,
        `peer/Apply {"f:data":{"f:b":{}}} (unchanged)`,
        `kubectl-edit/Update {"f:data":{".":{},"f:c":{}}}`,
      ],
    },
    {
      what: "drops an entry that has no fields left",
      entries: [lockstepEntry, editEntry, peerEntry],
      transfers: [["peer/Apply", { "f:data": { "f:b": {} } }]],
      expected: [
        `lockstep/Apply {"f:data":{"f:a":{},"f:b":{}}}`,
        `kubectl-edit/Update {"f:data":{".":{},"f:b":{},"f:c":{}}} (unchanged)`,
      ],
    },
    {
      what: "moves paths from several entries at once",
      entries: [peerEntry, lockstepEntry, editEntry],
      transfers: [
        ["kubectl-edit/Update", { "f:data": { "f:b": {} } }],
        ["peer/Apply", { "f:data": { "f:b": {} } }],
        ["kubectl-edit/Update", { "f:data": { "f:c": {} } }],
      ],
      expected: [
        `lockstep/Apply {"f:data":{"f:a":{},"f:b":{},"f:c":{}}}`,
        `kubectl-edit/Update {"f:data":{}}`,
      ],
    },
    {
      what: "creates Lockstep's entry if it is missing",
      entries: [editEntry],
      transfers: [["kubectl-edit/Update", { "f:data": { ".": {}, "f:b": {}, "f:c": {} } }]],
      expected: [`lockstep/Apply {"f:data":{".":{},"f:b":{},"f:c":{}}}`],
    },
    {
      what: "ignores a path that the entry does not own",
      entries: [lockstepEntry, editEntry],
      transfers: [["kubectl-edit/Update", { "f:data": { "f:nope": {} } }]],
      expected: [],
    },
    {
      what: "returns no patch without transfers",
      entries: [lockstepEntry, editEntry],
      transfers: [],
      expected: [],
    },
  ])("$what", ({ entries, transfers, expected }) => {
    const live = withManagedFields(body, entries);
    expect(formatEntries(transfer(live, transfers), live)).toEqual(expected);
  });

  test("is one patch guarded by the resourceVersion that was read", () => {
    const plan = transfer(withManagedFields(body, [lockstepEntry, editEntry]), [
      ["kubectl-edit/Update", { "f:data": { "f:b": {} } }],
    ]);
    expect(plan.patch.map(({ op, path }) => `${op} ${path}`)).toEqual([
      "replace /metadata/managedFields",
      "replace /metadata/resourceVersion",
    ]);
    expect(plan.patch[1]?.value).toBe("7");
  });

  test.each([
    {
      what: "an entry at another version",
      entries: [lockstepEntry, { ...editEntry, apiVersion: "v1beta1" }],
    },
    {
      what: "an entry of a subresource",
      entries: [lockstepEntry, { ...editEntry, subresource: "status" }],
    },
  ])("$what is skipped", ({ entries }) => {
    const plan = transfer(withManagedFields(body, entries), [
      ["kubectl-edit/Update", { "f:data": { "f:b": {} } }],
    ]);
    expect([plan.patch.length, plan.skipped.length]).toEqual([0, 1]);
  });

  test("transfers a field that was written through scale", () => {
    const live = withManagedFields(body, [lockstepEntry, { ...editEntry, subresource: "scale" }]);
    const plan = transfer(live, [["kubectl-edit/Update", { "f:data": { "f:b": {} } }]]);
    expect(formatEntries(plan, live)).toEqual([
      `lockstep/Apply {"f:data":{"f:a":{},"f:b":{}}}`,
      `kubectl-edit/Update {"f:data":{".":{},"f:c":{}}}`,
    ]);
  });

  test("from another API version, transfers only paths that are equal in both versions", () => {
    const live = withManagedFields(body, [lockstepEntry, { ...editEntry, apiVersion: "v1beta1" }]);
    const byVersion = new Map<string, JsonObject>([
      ["v1", live],
      ["v1beta1", { ...live, data: { a: "1", b: "2", c: "another" } }],
    ]);
    const entry = entryOf(live, "kubectl-edit/Update");
    const transfers = [{ entry, paths: fieldSet({ "f:data": { ".": {}, "f:b": {}, "f:c": {} } }) }];
    const input = { live, manager: "lockstep", apiVersion: "v1", transfers };
    const plan = planTransfer({ ...input, byVersion });
    expect(formatEntries(plan, live)).toEqual([
      `lockstep/Apply {"f:data":{".":{},"f:a":{},"f:b":{}}}`,
      `kubectl-edit/Update {"f:data":{"f:c":{}}}`,
    ]);
    expect(plan.skipped).toEqual(transfers);
    expect(planTransfer(input).patch).toEqual([]);
  });

  test("removes the paths that Lockstep gives up from its entry, even those that were just transferred", () => {
    const live = withManagedFields(body, [lockstepEntry, editEntry]);
    const transfers = [
      {
        entry: entryOf(live, "kubectl-edit/Update"),
        paths: fieldSet({ "f:data": { ".": {}, "f:b": {} } }),
      },
    ];
    // `releases` are the paths whose ownership Lockstep gives up.
    const releases = fieldSet({ "f:data": { ".": {}, "f:a": {} } });
    const input = { live, manager: "lockstep", apiVersion: "v1", transfers, releases };
    expect(formatEntries(planTransfer(input), live)).toEqual([
      `lockstep/Apply {"f:data":{"f:b":{}}}`,
      `kubectl-edit/Update {"f:data":{"f:c":{}}}`,
    ]);
  });

  test("skips an entry that no longer exists", () => {
    const staleTransfer = {
      entry: entryOf(withManagedFields(body, [editEntry]), "kubectl-edit/Update"),
      paths: fieldSet({ "f:data": {} }),
    };
    const plan = planTransfer({
      live: withManagedFields(body, [lockstepEntry]),
      manager: "lockstep",
      apiVersion: "v1",
      transfers: [staleTransfer],
    });
    expect([plan.patch.length, plan.skipped.length]).toEqual([0, 1]);
  });

  test("Lockstep's entry at an older API version keeps that version, and takes only paths of that version", () => {
    const olderVersionEntry = { ...lockstepEntry, apiVersion: "v1beta1" };
    const live = withManagedFields(body, [
      olderVersionEntry,
      { ...editEntry, apiVersion: "v1beta1" },
      peerEntry,
    ]);
    const plan = transfer(live, [
      ["kubectl-edit/Update", { "f:data": { "f:c": {} } }],
      ["peer/Apply", { "f:data": { "f:b": {} } }],
    ]);
    expect(plan.skipped.map(({ entry }) => entry.manager)).toEqual(["peer"]);
    expect(formatEntries(plan, live)[0]).toBe(`lockstep/Apply {"f:data":{"f:a":{},"f:c":{}}}`);
  });

  test("does not change a subresource entry of the same manager", () => {
    const live = withManagedFields(body, [lockstepEntry, editEntry, statusEntry]);
    const plan = transfer(live, [["kubectl-edit/Update", { "f:data": { "f:b": {} } }]]);
    expect(formatEntries(plan, live)[2]).toBe(
      `kubectl-edit/Update {"f:data":{"f:b":{}}} (unchanged)`,
    );
  });

  test("keeps unparsable entries, and does not create Lockstep's entry beside one", () => {
    const unparsableEntry = rawEntry("strange", { "v:9007199254740993": {} });
    const plan = transfer(withManagedFields(body, [lockstepEntry, unparsableEntry, editEntry]), [
      ["kubectl-edit/Update", { "f:data": { "f:b": {} } }],
    ]);
    expect(plan.patch[0]?.value).toContain(unparsableEntry);
    const planWithoutLockstepEntry = transfer(
      withManagedFields(body, [unparsableEntry, editEntry]),
      [["kubectl-edit/Update", { "f:data": { "f:b": {} } }]],
    );
    expect([
      planWithoutLockstepEntry.patch.length,
      planWithoutLockstepEntry.skipped.length,
    ]).toEqual([0, 1]);
  });

  test("claims unowned paths, except on an object without any entry", () => {
    const unownedPaths = fieldSet({ "f:data": { "f:z": {} } });
    const input = { manager: "lockstep", apiVersion: "v1", transfers: [], unownedPaths };
    const live = withManagedFields(body, [peerEntry]);
    expect(formatEntries(planTransfer({ ...input, live }), live)).toEqual([
      `lockstep/Apply {"f:data":{"f:z":{}}}`,
      `peer/Apply {"f:data":{"f:b":{}}} (unchanged)`,
    ]);
    expect(planTransfer({ ...input, live: body }).patch).toEqual([]);
  });
});
