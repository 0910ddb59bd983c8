import { describe, expect, test } from "vitest";
import { serializeOwnedValues } from "../../../../src/core/drift/owned-values.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { entryOf, rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

const lockstepEntry = rawEntry("lockstep/Apply", {
  "f:metadata": { "f:labels": { ".": {}, "f:a": {} } },
  "f:spec": {
    "f:args": {},
    "f:items": {
      'k:{"name":"x"}': { ".": {}, "f:name": {} },
      'k:{"name":"y"}': { ".": {}, "f:name": {} },
    },
  },
});

function serializeOwned(body: JsonObject): string {
  const live = withManagedFields(body, [lockstepEntry]);
  return serializeOwnedValues(live, entryOf(live, "lockstep/Apply"));
}

describe("serializeOwnedValues", () => {
  const base = {
    metadata: { labels: { a: "1" } },
    spec: { args: ["p"], items: [{ name: "x" }, { name: "y" }] },
  };
  test.each<{ what: string; body: JsonObject; isSame: boolean }>([
    { what: "nothing", body: base, isSame: true },
    {
      what: "another manager's label",
      body: { ...base, metadata: { labels: { a: "1", b: "2" } } },
      isSame: true,
    },
    {
      what: "another manager's item, and its fields in an owned item",
      body: {
        ...base,
        spec: { args: ["p"], items: [{ name: "z" }, { name: "x", more: 1 }, { name: "y" }] },
      },
      isSame: true,
    },
    { what: "status", body: { ...base, status: { x: 1 } }, isSame: true },
    { what: "an owned value", body: { ...base, metadata: { labels: { a: "2" } } }, isSame: false },
    { what: "the presence of an owned value", body: { ...base, metadata: {} }, isSame: false },
    {
      what: "an owned atomic list",
      body: { ...base, spec: { ...base.spec, args: ["p", "q"] } },
      isSame: false,
    },
    {
      what: "the order of owned items",
      body: { ...base, spec: { ...base.spec, items: [{ name: "y" }, { name: "x" }] } },
      isSame: false,
    },
    {
      what: "the presence of an owned item",
      body: { ...base, spec: { ...base.spec, items: [{ name: "x" }] } },
      isSame: false,
    },
  ])("with a difference in $what, the text stays the same: $isSame", ({ body, isSame }) => {
    expect(serializeOwned(body) === serializeOwned(base)).toBe(isSame);
  });

  test("the serialized format is stable, because Lockstep stores digests of it across restarts", () => {
    const body = { ...base, spec: { args: [{ b: 1, a: 2 }], items: [{ name: "y" }] } };
    expect(serializeOwned(body)).toBe(
      JSON.stringify([
        ["/metadata/labels", "present"],
        ["/metadata/labels/a", "value", "1"],
        ["/spec/args", "value", [{ a: 2, b: 1 }]],
        ["/spec/items/[name=y]", "present"],
        ["/spec/items/[name=y]/name", "value", "y"],
        ["/spec/items/[name=x]"],
        ["/spec/items/[name=x]/name"],
      ]),
    );
  });
});
