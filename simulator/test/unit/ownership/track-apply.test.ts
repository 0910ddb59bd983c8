import { describe, expect, test } from "vitest";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import { ownersOf, WIDGET, widget } from "../../../../test/support/ownership/tracked-kinds.ts";
import { runWrites, type Write } from "../../../../test/support/ownership/write-history.ts";
import { StatusError } from "../../../src/base/status-error.ts";
import { trackApply } from "../../../src/ownership/tracking.ts";

// Each expected owner is one `managedFields` entry, written as
// `manager/operation[/subresource]@time paths`. The nth write of a test happens at time n, and `@-` is
// an entry without a time. Paths below `.spec` omit that prefix.

function applyBy(manager: string, spec: Json, options: Partial<Write> = {}): Write {
  return { manager, apply: { spec }, ...options };
}

function updateBy(manager: string, spec: Json): Write {
  return { manager, update: { spec } };
}

describe("an apply", () => {
  test.each<{
    description: string;
    writes: readonly Write[];
    spec: Json;
    owners: readonly string[];
  }>([
    {
      description: "of a new object owns what it sets",
      writes: [applyBy("a", { title: "1", ports: [{ port: 80 }] })],
      spec: { title: "1", ports: [{ port: 80 }] },
      owners: [
        `a/Apply@1 .ports[port=80,protocol="TCP"] .ports[port=80,protocol="TCP"].port .title`,
      ],
    },
    {
      description: "of the same values shares them, and has no time of its own",
      writes: [applyBy("a", { title: "1" }), applyBy("b", { title: "1" })],
      spec: { title: "1" },
      owners: ["b/Apply@- .title", "a/Apply@1 .title"],
    },
    {
      description: "that changes nothing keeps its time, even if it owns more fields now",
      writes: [
        updateBy("u", { title: "1", flag: true }),
        applyBy("a", { title: "1" }),
        applyBy("a", { flag: true, title: "1" }),
      ],
      spec: { title: "1", flag: true },
      owners: ["a/Apply@- .flag .title", "u/Update@1 .spec .flag .title"],
    },
    {
      description: "removes fields that only it owned and no longer sets",
      writes: [
        applyBy("a", { title: "1", flag: true, map: { x: "1" } }),
        applyBy("a", { title: "1" }),
      ],
      spec: { title: "1" },
      owners: ["a/Apply@2 .title"],
    },
    {
      description: "keeps fields that another applier also owns",
      writes: [
        applyBy("a", { title: "1", flag: true }),
        applyBy("b", { title: "1" }),
        applyBy("a", { flag: true }),
      ],
      spec: { title: "1", flag: true },
      owners: ["b/Apply@- .title", "a/Apply@1 .flag"],
    },
    {
      description: "keeps fields that an updater owns",
      writes: [
        updateBy("u", { title: "1", flag: true }),
        applyBy("a", { title: "1" }),
        applyBy("a", {}),
      ],
      spec: { title: "1", flag: true },
      owners: ["a/Apply@- .spec", "u/Update@1 .spec .flag .title"],
    },
    {
      description: "keeps unowned fields",
      writes: [
        updateBy("u", { title: "1", flag: true, struct: { a: "1" } }),
        { manager: "u", update: { metadata: { managedFields: [applyEntryIn("test.dev/v1")] } } },
        applyBy("a", { struct: { inner: { x: "1" } } }),
      ],
      spec: { struct: { a: "1", inner: { x: "1" } } },
      owners: ["a/Apply@3 .struct.inner.x"],
    },
    {
      description: "keeps a struct in which others own fields",
      writes: [
        applyBy("a", { struct: { a: "1", inner: { x: "1" } } }),
        updateBy("u", { struct: { a: "1", inner: { x: "1", y: "1" } } }),
        applyBy("a", { title: "1" }),
      ],
      spec: { struct: { inner: { y: "1" } }, title: "1" },
      owners: ["a/Apply@3 .title", "u/Update@2 .struct.inner.y"],
    },
    {
      description: "removes its item with others' fields in it, but not an item that others own",
      writes: [
        applyBy("a", { items: [{ name: "a" }, { name: "b" }] }),
        updateBy("u", { items: [{ name: "a", value: "1" }, { name: "b" }] }),
        applyBy("b", { items: [{ name: "b" }] }),
        applyBy("a", {}),
      ],
      spec: { items: [{ name: "b" }] },
      owners: [`b/Apply@- .items[name="b"] .items[name="b"].name`, "a/Apply@4 .spec"],
    },
    {
      description: "removes its map key with others' fields below it",
      writes: [
        applyBy("a", { maps: { k: { x: "1" } } }),
        updateBy("u", { maps: { k: { x: "1", y: "1" } } }),
        applyBy("a", { title: "1" }),
      ],
      spec: { maps: null, title: "1" },
      owners: ["a/Apply@3 .title"],
    },
    {
      description: "leaves null when it empties a map that another manager owns",
      writes: [
        applyBy("a", { map: { x: "1" } }),
        applyBy("b", { map: {} }),
        applyBy("a", { title: "1" }),
      ],
      spec: { map: null, title: "1" },
      owners: ["b/Apply@- .map", "a/Apply@3 .title"],
    },
    {
      description: "with force takes the field, and the previous owner keeps its other fields",
      writes: [
        applyBy("a", { title: "1", flag: true }),
        applyBy("b", { title: "2" }, { force: true }),
      ],
      spec: { title: "2", flag: true },
      owners: ["a/Apply@1 .flag", "b/Apply@2 .title"],
    },
    {
      description: "of the status owns no spec",
      writes: [
        updateBy("u", { title: "1" }),
        {
          manager: "a",
          apply: { spec: { title: "1" }, status: { phase: "x" } },
          subresource: "status",
        },
      ],
      spec: { title: "1" },
      owners: ["a/Apply/status@2 .status.phase", "u/Update@1 .spec .title"],
    },
    {
      description: "in another API version continues the same entry",
      writes: [
        applyBy("a", { title: "1", flag: true }),
        { manager: "u", update: { metadata: { managedFields: [applyEntryIn("test.dev/v2")] } } },
        applyBy("a", { title: "2" }),
      ],
      spec: { title: "2" },
      owners: ["a/Apply@3 .title"],
    },
  ])("$description", ({ writes, spec, owners }) => {
    const { object, error } = runWrites(WIDGET, writes);
    expect(error).toBeUndefined();
    expect(object["spec"]).toEqual(spec);
    expect(ownersOf(object)).toEqual(owners);
  });

  test("that sets nothing has no entry", () => {
    const { object } = runWrites(WIDGET, [{ manager: "a", apply: {} }]);
    expect(object).toEqual({
      apiVersion: "test.dev/v1",
      kind: "Widget",
      metadata: { name: "w" },
    });
  });
});

/** A `managedFields` entry in which the manager `a` applied `title` and `flag` at time 1. */
function applyEntryIn(apiVersion: string): JsonObject {
  return {
    manager: "a",
    operation: "Apply",
    apiVersion,
    time: "1970-01-01T00:00:01Z",
    fieldsType: "FieldsV1",
    fieldsV1: { "f:spec": { "f:title": {}, "f:flag": {} } },
  };
}

describe("an invalid apply", () => {
  test.each<{ config: JsonObject; expected: string }>([
    {
      config: widget({ zoo: 1 }),
      expected:
        "500 failed to create typed patch object (/w; test.dev/v1, Kind=Widget): .spec.zoo: field not declared in schema",
    },
    {
      config: widget({ title: 1, replicas: "x" }, { namespace: "n" }),
      expected: `500 failed to create typed patch object (n/w; test.dev/v1, Kind=Widget): errors:\n  .spec.replicas: expected numeric (int or float), got string\n  .spec.title: expected string, got &value.valueUnstructured{Value:1}`,
    },
    {
      config: widget({}, { managedFields: [] }),
      expected: "400 metadata.managedFields must be nil",
    },
    {
      config: { ...widget({}), apiVersion: "test.dev/v2" },
      expected:
        "400 Incorrect version specified in apply patch. Specified patch version: test.dev/v2, expected: test.dev/v1",
    },
  ])("is rejected with $expected", ({ config, expected }) => {
    expect(errorText(config, undefined)).toBe(expected);
  });

  test("null managedFields count as absent", () => {
    expect(errorText(widget({}, { managedFields: null }), undefined)).toBe("none");
  });

  test("fails if the live object does not match the schema or has an unknown version", () => {
    expect(errorText(widget({}), widget({ title: 1 }))).toBe(
      "500 failed to create typed live object (/w; test.dev/v1, Kind=Widget): .spec.title: expected string, got &value.valueUnstructured{Value:1}",
    );
    const live = widget({}, { managedFields: [applyEntryIn("test.dev/v9")] });
    expect(errorText(widget({}), live)).toBe(
      "500 request to convert CR to an invalid group/version: test.dev/v9",
    );
  });
});

function errorText(config: JsonObject, live: JsonObject | undefined): string {
  const common = { manager: "a", force: false, subresource: "", resource: WIDGET, now: 0 };
  try {
    trackApply({ ...common, live, config });
    return "none";
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return `${error.code} ${error.message}`;
  }
}
