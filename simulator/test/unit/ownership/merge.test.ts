import { describe, expect, test } from "vitest";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import { WIDGET } from "../../../../test/support/ownership/tracked-kinds.ts";
import { mergeValues } from "../../../src/ownership/values/merge.ts";

// In the Widget schema, `whole` is an atomic map, and `open` and `mixed` preserve unknown fields.
function mergeSpecs(live: JsonObject, config: JsonObject): Json | undefined {
  return mergeValues({ spec: live }, { spec: config }, WIDGET.schema)["spec"];
}

describe("the order of a merged list", () => {
  test.each([
    ["", "a b", "a b"],
    ["a b", "", "a b"],
    ["a b c", "c b a", "c b a"],
    ["a b c", "b", "a b c"],
    ["a x b", "b a", "x b a"],
    ["x a b", "b a", "x b a"],
    ["a b x", "b a", "b x a"],
    ["a b", "b n a", "b n a"],
    ["x a y", "n a m", "x n a y m"],
    ["x y", "n m", "x y n m"],
    ["a x b y c", "c n b", "a x y c n b"],
    ["a x b y c z", "b n c m a", "x b y n c z m a"],
  ])("the live items %j merged with the applied items %j give %j", (live, config, merged) => {
    expect(mergeSpecs(tagsOf(live), tagsOf(config))).toEqual(tagsOf(merged));
  });

  test.each([
    ["A A x", "A n", "A n x"],
    ["A A b x A y", "b A n m", "b x A y n m"],
    ["A A b x A y", "A n m", "A n b x m y"],
    ["A A x", "n", "A A x n"],
  ])("the live items %j, which repeat a key, merged with %j give %j", (live, config, merged) => {
    expect(mergeSpecs(itemsOf(live), itemsOf(config))).toEqual(itemsOf(merged));
  });
});

describe("mergeValues", () => {
  test.each<{ title: string; live: JsonObject; config: JsonObject; expected: JsonObject }>([
    {
      title: "applied fields are set, and other fields are kept",
      live: { title: "a", flag: true },
      config: { title: "b" },
      expected: { title: "b", flag: true },
    },
    {
      title: "items are merged by key, with the default of a key that is left out",
      live: {
        ports: [
          { port: 80, protocol: "TCP", name: "a" },
          { port: 80, protocol: "UDP" },
        ],
      },
      config: { ports: [{ port: 80, name: "b" }] },
      expected: {
        ports: [
          { port: 80, protocol: "TCP", name: "b" },
          { port: 80, protocol: "UDP" },
        ],
      },
    },
    {
      title: "a duplicate live item is replaced by the applied one",
      live: {
        items: [
          { name: "a", value: "1" },
          { name: "a", value: "2" },
        ],
      },
      config: { items: [{ name: "a" }] },
      expected: { items: [{ name: "a" }] },
    },
    {
      title: "atomic values are replaced",
      live: { list: ["a"], whole: { a: "1" }, objects: [{ a: "1" }] },
      config: { list: ["b"], whole: { b: "1" }, objects: [] },
      expected: { list: ["b"], whole: { b: "1" }, objects: [] },
    },
    {
      title: "null and empty values do not clear a map or list",
      live: { map: { a: "1" }, tags: ["x"], struct: { a: "1" } },
      config: { map: null, tags: [], struct: {} },
      expected: { map: { a: "1" }, tags: ["x"], struct: { a: "1" } },
    },
    {
      title: "null and empty values replace an absent field, an empty map or a scalar",
      live: { map: {}, title: "a" },
      config: { map: null, tags: null, struct: {}, title: null },
      expected: { map: null, tags: null, struct: {}, title: null },
    },
    {
      title: "content without a schema",
      live: { open: { a: 1, b: [1], c: 1 } },
      config: { open: { b: [2], c: { d: 1 } } },
      expected: { open: { a: 1, b: [2], c: { d: 1 } } },
    },
    {
      title: "null for untyped content keeps a map and replaces anything else",
      live: { mixed: { map: { a: 1 }, list: [1], text: "x" } },
      config: { mixed: { map: null, list: null, text: null } },
      expected: { mixed: { map: { a: 1 }, list: null, text: null } },
    },
    {
      title: "a key that is special in JavaScript",
      live: { map: { a: "1" } },
      config: { map: Object.fromEntries([["__proto__", "1"]]) },
      expected: {
        map: Object.fromEntries([
          ["a", "1"],
          ["__proto__", "1"],
        ]),
      },
    },
  ])("$title", ({ live, config, expected }) => {
    expect(mergeSpecs(live, config)).toEqual(expected);
  });
});

function tagsOf(text: string): JsonObject {
  return { tags: text.split(" ").filter(Boolean) };
}

function itemsOf(text: string): JsonObject {
  return { items: text.split(" ").map((name) => ({ name })) };
}
