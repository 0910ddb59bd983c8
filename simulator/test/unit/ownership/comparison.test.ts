import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { formatPaths, WIDGET } from "../../../../test/support/ownership/tracked-kinds.ts";
import { compareValues } from "../../../src/ownership/values/comparison.ts";

// In the Widget schema, `list` is an atomic list, `whole` is an atomic map, `tags` is a set, and
// `open` and `mixed` preserve unknown fields.
const { schema } = WIDGET;

// In `expected`, `+` marks an added path, `~` a modified one and `-` a removed one. Paths omit
// the leading `.spec`.
describe("compareValues", () => {
  test.each<{ title: string; live: JsonObject; next: JsonObject; expected: string }>([
    { title: "equal values", live: { list: ["a"] }, next: { list: ["a"] }, expected: "" },
    {
      title: "scalars",
      live: { title: "a", flag: true },
      next: { title: "b", replicas: 1 },
      expected: "+.replicas ~.title -.flag",
    },
    {
      title: "a new struct with its fields",
      live: {},
      next: { struct: { a: "1" } },
      expected: "+.struct +.struct.a",
    },
    { title: "a removed map", live: { map: { a: "1" } }, next: {}, expected: "-.map -.map.a" },
    {
      title: "a map that becomes empty",
      live: { map: { a: "1" } },
      next: { map: {} },
      expected: "-.map.a",
    },
    {
      title: "a map that was empty",
      live: { map: {} },
      next: { map: { a: "1" } },
      expected: "+.map.a",
    },
    { title: "null is not empty", live: { map: null }, next: { map: {} }, expected: "~.map" },
    {
      title: "null and a value",
      live: { map: null },
      next: { map: { a: "1" } },
      expected: "+.map.a",
    },
    {
      title: "an atomic list",
      live: { list: ["a"] },
      next: { list: ["a", "b"] },
      expected: "~.list",
    },
    {
      title: "an atomic map",
      live: { whole: { a: "1" } },
      next: { whole: { b: "1" } },
      expected: "~.whole",
    },
    {
      title: "reordering a set is not a change",
      live: { tags: ["a", "b"] },
      next: { tags: ["b", "a"] },
      expected: "",
    },
    {
      title: "a set",
      live: { tags: ["a", "b"] },
      next: { tags: ["b", "c"] },
      expected: `+.tags[="c"] -.tags[="a"]`,
    },
    {
      title: "keyed list items",
      live: { items: [{ name: "a", value: "1" }, { name: "b" }] },
      next: { items: [{ name: "c" }, { name: "a", value: "2" }] },
      expected: `+.items[name="c"] +.items[name="c"].name ~.items[name="a"].value -.items[name="b"] -.items[name="b"].name`,
    },
    {
      title: "an item with an explicit default",
      live: { ports: [{ port: 80 }] },
      next: { ports: [{ port: 80, protocol: "TCP" }] },
      expected: `+.ports[port=80,protocol="TCP"].protocol`,
    },
    {
      title: "a duplicate item counts as one value",
      live: { items: [{ name: "a", value: "1" }, { name: "a" }] },
      next: { items: [{ name: "a", value: "2" }, { name: "a" }] },
      expected: `~.items[name="a"]`,
    },
    {
      title: "a duplicate item that becomes unique",
      live: { items: [{ name: "a", value: "1" }, { name: "a" }] },
      next: { items: [{ name: "a" }] },
      expected: `+.items[name="a"] +.items[name="a"].name -.items[name="a"]`,
    },
    {
      title: "a unique item that becomes duplicated",
      live: { items: [{ name: "a" }] },
      next: { items: [{ name: "a" }, { name: "a" }] },
      expected: `+.items[name="a"] -.items[name="a"] -.items[name="a"].name`,
    },
    {
      title: "untyped content and null",
      live: { open: { a: 1 }, mixed: { x: 1, y: null } },
      next: { open: null, mixed: { x: null, y: { z: 1 } } },
      expected: "+.mixed.y.z ~.mixed.x -.open.a",
    },
    {
      title: "untyped content that becomes a map",
      live: { open: 1 },
      next: { open: { a: 1 } },
      expected: "+.open.a ~.open",
    },
    {
      title: "untyped content that was a map",
      live: { open: { a: 1 } },
      next: { open: [1] },
      expected: "~.open -.open.a",
    },
  ])("for $title, reports the changes $expected", ({ live, next, expected }) => {
    const comparison = compareValues({ spec: live }, { spec: next }, schema);
    const texts = [comparison.added, comparison.modified, comparison.removed].map(formatPaths);
    const markedPaths = texts.flatMap((text, index) =>
      text === "" ? [] : text.split(" ").map((path) => `${"+~-"[index] ?? ""}${path}`),
    );
    expect(markedPaths.join(" ")).toBe(expected);
  });
});
