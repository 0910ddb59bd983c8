import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { formatPaths, WIDGET } from "../../../../test/support/ownership/tracked-kinds.ts";
import { toFieldSet } from "../../../src/ownership/values/field-sets.ts";

// In the Widget schema, `list` is an atomic list, `whole` is an atomic map, and `open` and `mixed`
// preserve unknown fields. The expected paths omit the leading `.spec`.
const { schema } = WIDGET;

describe("toFieldSet", () => {
  test.each<{ title: string; spec: JsonObject; expected: string }>([
    {
      title: "scalars and null",
      spec: { title: "a", replicas: null },
      expected: ".replicas .title",
    },
    { title: "an empty spec", spec: {}, expected: ".spec" },
    {
      title: "atomic lists and maps",
      spec: { list: ["a"], whole: { a: "1" } },
      expected: ".list .whole",
    },
    { title: "an empty granular list", spec: { tags: [], items: [] }, expected: "" },
    { title: "an empty atomic list", spec: { list: [] }, expected: ".list" },
    { title: "a map by its keys", spec: { map: { a: "1", b: "2" } }, expected: ".map.a .map.b" },
    { title: "an empty map", spec: { map: {} }, expected: ".map" },
    {
      title: "a struct by its fields, an inner map by its keys",
      spec: { struct: { a: "1", inner: { x: "1" } } },
      expected: ".struct.a .struct.inner.x",
    },
    {
      title: "the keys of a map, and the fields below them",
      spec: { maps: { k: { a: "1" }, l: {} } },
      expected: ".maps.k .maps.k.a .maps.l",
    },
    {
      title: "a set by its values",
      spec: { tags: ["b", "a"] },
      expected: `.tags[="a"] .tags[="b"]`,
    },
    {
      title: "items with their fields",
      spec: { items: [{ name: "a", tags: ["x"] }] },
      expected: `.items[name="a"] .items[name="a"].name .items[name="a"].tags[="x"]`,
    },
    {
      title: "an item by the default of its key",
      spec: { ports: [{ port: 80 }] },
      expected: `.ports[port=80,protocol="TCP"] .ports[port=80,protocol="TCP"].port`,
    },
    {
      title: "an item that leaves one key out",
      spec: { pairs: [{ a: "1" }] },
      expected: `.pairs[a="1"] .pairs[a="1"].a`,
    },
    {
      title: "a duplicate item, without its fields",
      spec: { items: [{ name: "a" }, { name: "a", value: "1" }] },
      expected: `.items[name="a"]`,
    },
    {
      title: "content without a schema: maps by keys, lists as a whole",
      spec: { open: { a: [1, { b: 2 }], c: { d: 1 }, e: {} } },
      expected: ".open.a .open.c .open.c.d .open.e",
    },
    { title: "a list or a scalar without a schema", spec: { open: [1] }, expected: ".open" },
    {
      title: "an object without declared properties",
      spec: { free: { a: 1, b: { c: 2 } } },
      expected: ".free.a .free.b .free.b.c",
    },
    {
      title: "declared fields among untyped ones",
      spec: { mixed: { a: "1", tags: ["x"], other: { y: 1 } } },
      expected: `.mixed.a .mixed.other .mixed.other.y .mixed.tags[="x"]`,
    },
  ])("for $title, owns the paths $expected", ({ spec, expected }) => {
    const set = toFieldSet({ spec }, schema);
    expect(formatPaths(set)).toBe(expected);
  });
});
