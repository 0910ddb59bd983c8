import { describe, expect, test } from "vitest";
import type { Drift } from "../../../../src/core/drift/drift.ts";
import {
  attributeFromWatch,
  recordEdits,
  type WatchedEdit,
} from "../../../../src/core/drift/watched-edits.ts";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import { rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

const LATER = { time: "2026-01-02T00:00:00Z" };

function fields(...keys: readonly string[]): JsonObject {
  return { "f:data": Object.fromEntries(keys.map((key) => [`f:${key}`, {}])) };
}

function live(data: JsonObject, ...entries: readonly JsonObject[]): JsonObject {
  return withManagedFields({ apiVersion: "v1", kind: "ConfigMap", data }, entries);
}

const lockstepEntry = rawEntry("lockstep/Apply", fields("a", "b"));
const lockstepEntryWithoutA = rawEntry("lockstep/Apply", fields("b"));
const reappliedEntry = rawEntry(
  "lockstep/Apply",
  { ...fields("a", "b"), "f:metadata": { "f:labels": { "f:applyset.kubernetes.io/part-of": {} } } },
  LATER,
);
const before = live({ a: "1", b: "1", c: "1" }, lockstepEntry, rawEntry("k9s", fields("c")));

/**
 * Formats each edit as `path = before [→ after] by manager/operation`. `?` is an unknown writer.
 */
function formatEdits(edits: readonly WatchedEdit[]): readonly string[] {
  return edits.map(
    ({ path, before: valueBefore, after, writer }) =>
      `${path} = ${JSON.stringify(valueBefore)}${after === undefined ? "" : ` → ${JSON.stringify(after)}`} by ${writer === undefined ? "?" : `${writer.manager}/${writer.operation}`}`,
  );
}

describe("recording which write removed or set a field", () => {
  test.each<{ what: string; after: JsonObject; expected: readonly string[] }>([
    {
      what: "the writer also set a field, and has a new entry",
      after: live(
        { b: "1", c: "1", d: "1" },
        lockstepEntryWithoutA,
        rawEntry("k9s", fields("c")),
        rawEntry("edit", fields("d")),
      ),
      expected: [`/data/a = "1" by edit/Update`],
    },
    {
      what: "the writer's entry has a new time",
      after: live({ b: "1", c: "2" }, lockstepEntryWithoutA, rawEntry("k9s", fields("c"), LATER)),
      expected: [`/data/a = "1" by k9s/Update`],
    },
    {
      what: "the writer's entry gained fields within the same second",
      after: live(
        { b: "1", c: "1", d: "1" },
        lockstepEntryWithoutA,
        rawEntry("k9s", fields("c", "d")),
      ),
      expected: [`/data/a = "1" by k9s/Update`],
    },
    {
      what: "the write only removed a field, so the writer is unknown",
      after: live({ b: "1", c: "1" }, lockstepEntryWithoutA, rawEntry("k9s", fields("c"))),
      expected: [`/data/a = "1" by ?`],
    },
    {
      what: "an entry that only shrank does not identify the writer",
      after: live({ b: "1" }, lockstepEntryWithoutA),
      expected: [`/data/a = "1" by ?`, `/data/c = "1" by ?`],
    },
    {
      what: "two entries gained fields, because the server merged old ones",
      after: live(
        { b: "1", c: "1", d: "1" },
        lockstepEntryWithoutA,
        rawEntry("ancient-changes", fields("c")),
        rawEntry("edit", fields("d")),
      ),
      expected: [`/data/a = "1" by ?`],
    },
    {
      what: "ownership was reset",
      after: live({ b: "1", c: "1" }),
      expected: [`/data/a = "1" by ?`],
    },
    {
      what: "an apply set a value",
      after: live(
        { a: "2", b: "1", c: "1", d: "1" },
        lockstepEntryWithoutA,
        rawEntry("k9s", fields("c")),
        rawEntry("helm/Apply", fields("a", "d")),
      ),
      expected: [`/data/a = "1" → "2" by helm/Apply`, `/data/d = undefined → "1" by helm/Apply`],
    },
    {
      what: "Lockstep's own apply is not recorded",
      after: live({ a: "2", b: "1", c: "1" }, reappliedEntry, rawEntry("k9s", fields("c"))),
      expected: [],
    },
    {
      what: "only the status changed",
      after: { ...before, status: { a: 1 } },
      expected: [],
    },
  ])("$what", ({ after, expected }) => {
    expect(formatEdits(recordEdits([], before, after))).toEqual(expected);
  });

  test("a later write to the same path replaces the earlier edit", () => {
    const earlierEdits: readonly WatchedEdit[] = [
      {
        path: "/data/a",
        before: "1",
        after: undefined,
        writer: { manager: "k9s", operation: "Update", time: "" },
      },
      {
        path: "/data/z",
        before: "1",
        after: undefined,
        writer: { manager: "k9s", operation: "Update", time: "" },
      },
    ];
    const liveWithoutA = live({ b: "1", c: "1" }, lockstepEntryWithoutA);
    expect(formatEdits(recordEdits(earlierEdits, liveWithoutA, before))).toEqual([
      `/data/z = "1" by k9s/Update`,
    ]);
    expect(formatEdits(recordEdits(earlierEdits, before, liveWithoutA))).toEqual([
      `/data/z = "1" by k9s/Update`,
      `/data/a = "1" by ?`,
    ]);
  });

  test("keeps at most 16 edits, and none with a large value", () => {
    const manyFields = Object.fromEntries(
      Array.from({ length: 40 }, (_, index) => [`k${index}`, "1"]),
    );
    expect(
      recordEdits(
        [],
        live({ ...manyFields, a: "1" }, lockstepEntry),
        live({ a: "1" }, lockstepEntry),
      ),
    ).toHaveLength(16);
    const withLargeValue = live({ a: "1", b: "x".repeat(5000) }, lockstepEntry);
    expect(recordEdits([], withLargeValue, live({ a: "1" }, lockstepEntry))).toEqual([]);
  });
});

const REMOVED: Drift = {
  id: { group: "", kind: "ConfigMap", namespace: "shop", name: "c" },
  class: "removed",
  path: "/data/a",
  desired: { x: "1", list: [{ y: 1 }] },
  live: undefined,
  manager: "",
  operation: "",
  at: "",
  attribution: "unknown",
  sharedWith: [],
};

// Each result is `manager (attribution)`, where `recorded` means that the writer is certain.
describe("attributing a removal", () => {
  const valueWithDefaults = { x: "1", list: [{ y: 1, isDefault: true }], more: "2" };
  const k9s = { manager: "k9s", operation: "Update", time: "2026-01-01T00:00:00Z" } as const;
  test.each<{
    what: string;
    edit?: Partial<WatchedEdit>;
    valueBefore?: Json;
    drift?: Partial<Drift>;
    expected: string;
  }>([
    { what: "the write removed the whole desired value", expected: "k9s (recorded)" },
    { what: "part of it was gone before", valueBefore: { x: "1" }, expected: " (unknown)" },
    {
      what: "it had another value before",
      valueBefore: { ...valueWithDefaults, x: "2" },
      expected: " (unknown)",
    },
    { what: "an edit of another path", edit: { path: "/data/b" }, expected: " (unknown)" },
    { what: "the writer is unknown", edit: { writer: undefined }, expected: " (unknown)" },
    {
      what: "Lockstep's own apply",
      edit: { writer: { ...k9s, manager: "lockstep", operation: "Apply" } },
      expected: " (unknown)",
    },
    {
      what: "another drift class keeps its attribution",
      drift: { class: "changed" },
      expected: " (unknown)",
    },
  ])(
    "$what → $expected",
    ({ edit = {}, valueBefore = valueWithDefaults, drift = {}, expected }) => {
      const edits = [
        { path: "/data/a", before: valueBefore, after: undefined, writer: k9s, ...edit },
      ];
      const { manager, attribution } = attributeFromWatch(
        { ...REMOVED, ...drift },
        { edits, ownManager: "lockstep" },
      );
      expect(`${manager} (${attribution})`).toBe(expected);
    },
  );
});

describe("attributing a value that an apply set", () => {
  const appliedByArgoCd: Partial<Drift> = { live: "2", manager: "argocd", operation: "Apply" };
  const helm = { manager: "helm", operation: "Apply", time: "2026-01-01T00:00:00Z" } as const;
  test.each<{
    what: string;
    edit?: Partial<WatchedEdit>;
    drift?: Partial<Drift>;
    expected: string;
  }>([
    { what: "the watch saw a writer that no longer owns the value", expected: "helm (recorded)" },
    {
      what: "the live value has changed since",
      edit: { after: "3" },
      expected: "argocd (unknown)",
    },
    { what: "an edit of another path", edit: { path: "/data/b" }, expected: "argocd (unknown)" },
    { what: "the writer is unknown", edit: { writer: undefined }, expected: "argocd (unknown)" },
    {
      what: "an Update owner keeps its attribution",
      drift: { operation: "Update", attribution: "recorded" },
      expected: "argocd (recorded)",
    },
    {
      what: "ownership drift keeps its attribution",
      drift: { class: "coowned", attribution: "recorded" },
      expected: "argocd (recorded)",
    },
  ])("$what → $expected", ({ edit = {}, drift = {}, expected }) => {
    const edits = [{ path: "/data/a", before: "1", after: "2", writer: helm, ...edit }];
    const { manager, attribution } = attributeFromWatch(
      { ...REMOVED, class: "changed", ...appliedByArgoCd, ...drift },
      { edits, ownManager: "lockstep" },
    );
    expect(`${manager} (${attribution})`).toBe(expected);
  });
});
