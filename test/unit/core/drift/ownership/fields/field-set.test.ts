import { describe, expect, test } from "vitest";
import {
  differenceSets,
  fieldSetOf,
  hasPath,
  intersectSets,
  leavesOf,
  pathsOf,
  unionSets,
} from "../../../../../../src/core/drift/ownership/fields/field-set.ts";
import {
  formatFieldSet,
  parseFieldSet,
} from "../../../../../../src/core/drift/ownership/fields/fields-v1.ts";
import { formatPath } from "../../../../../../src/core/drift/ownership/fields/path.ts";
import type { Json } from "../../../../../../src/core/model/object/json.ts";

function parseAndFormat(json: Json): string {
  const parsed = parseFieldSet(json);
  return parsed.ok ? JSON.stringify(formatFieldSet(parsed.value)) : `invalid: ${parsed.what}`;
}

function setFrom(json: Json): ReturnType<typeof fieldSetOf> {
  const parsed = parseFieldSet(json);
  if (!parsed.ok) throw new Error(parsed.what);
  return parsed.value;
}

describe("parseFieldSet, then formatFieldSet", () => {
  test.each<{ what: string; json: Json; expected: string }>([
    { what: "a leaf", json: { "f:a": {} }, expected: `{"f:a":{}}` },
    {
      what: "a map that is not itself in the set",
      json: { "f:a": { "f:b": {} } },
      expected: `{"f:a":{"f:b":{}}}`,
    },
    {
      what: "a map that is itself in the set",
      json: { "f:a": { "f:b": {}, ".": {} } },
      expected: `{"f:a":{".":{},"f:b":{}}}`,
    },
    { what: "a leaf with a `.` key", json: { "f:a": { ".": {} } }, expected: `{"f:a":{}}` },
    { what: "a `.` key at the root", json: { ".": {} }, expected: `{}` },
    {
      what: "names with dots or spaces, and the empty name",
      json: { "f:a.b c\\d": {}, "f:": {} },
      expected: `{"f:":{},"f:a.b c\\\\d":{}}`,
    },
    {
      what: "the name __proto__",
      json: Object.fromEntries([["f:__proto__", {}]]),
      expected: `{"f:__proto__":{}}`,
    },
    {
      what: "keys in another order, with space",
      json: { 'k: {"b" : 2, "a":"x"} ': { ".": {} } },
      expected: `{"k:{\\"a\\":\\"x\\",\\"b\\":2}":{}}`,
    },
    {
      what: "two spellings of one item",
      json: { 'k:{"a":1,"b":2}': { "f:x": {} }, 'k:{"b":2,"a":1.0}': { "f:y": {} } },
      expected: `{"k:{\\"a\\":1,\\"b\\":2}":{"f:x":{},"f:y":{}}}`,
    },
    {
      what: "set values and an index",
      json: { "i:3": {}, 'v:"x"': {}, "v:1": {} },
      expected: `{"v:1":{},"v:\\"x\\"":{},"i:3":{}}`,
    },
    {
      what: "values in the server's order",
      json: {
        "v:null": {},
        "v:{}": {},
        "v:[1]": {},
        "v:false": {},
        'v:"a"': {},
        "v:2.5": {},
        "v:10": {},
      },
      expected: `{"v:2.5":{},"v:10":{},"v:\\"a\\"":{},"v:false":{},"v:[1]":{},"v:{}":{},"v:null":{}}`,
    },
    {
      what: "field names sort by their UTF-8 bytes, not by UTF-16 code units",
      json: { "f:\u{1F600}": {}, "f:\uFFFD": {} },
      expected: `{"f:\uFFFD":{},"f:\u{1F600}":{}}`,
    },
    {
      what: "an unknown prefix",
      json: { "z:a": { "f:b": {} }, "f:c": {} },
      expected: `{"f:c":{}}`,
    },
    {
      what: "a field whose only child has an unknown prefix",
      json: { "f:c": { "z:a": {} } },
      expected: `{"f:c":{}}`,
    },
    {
      what: "no colon",
      json: { fa: {} },
      expected: `invalid: "fa" has no colon as its second character`,
    },
    {
      what: "one character",
      json: { f: {} },
      expected: `invalid: "f" has no colon as its second character`,
    },
    {
      what: "broken JSON",
      json: { "k:{": {} },
      expected: `invalid: "k:{" does not contain a supported JSON object`,
    },
    {
      what: "something after the JSON",
      json: { "v:1 2": {} },
      expected: `invalid: "v:1 2" does not contain a supported JSON value`,
    },
    {
      what: "a key given twice",
      json: { 'k:{"a":1,"a":2}': {} },
      expected: `invalid: "k:{\\"a\\":1,\\"a\\":2}" does not contain a supported JSON object`,
    },
    {
      what: "an index with a space",
      json: { "i: 0": {} },
      expected: `invalid: "i: 0" is not a valid index`,
    },
    {
      what: "a non-numeric index",
      json: { "i:x": {} },
      expected: `invalid: "i:x" is not a valid index`,
    },
    {
      what: "an integer beyond 2^53",
      json: { "v:9007199254740993": {} },
      expected: `invalid: "v:9007199254740993" does not contain a supported JSON value`,
    },
    {
      what: "a child that is not an object",
      json: { "f:a": 1 },
      expected: "invalid: a field set is not an object",
    },
    {
      what: "a root that is not an object",
      json: null,
      expected: "invalid: a field set is not an object",
    },
  ])("$what → $expected", ({ json, expected }) => {
    expect(parseAndFormat(json)).toBe(expected);
  });

  test("rejects extremely deep nesting without overflowing the stack", () => {
    let json: Json = {};
    for (let depth = 0; depth < 50_000; depth += 1) json = { "f:a": json };
    expect(parseAndFormat(json)).toBe("invalid: nested deeper than 200");
    expect(parseAndFormat({ [`v:${"[".repeat(50_000)}`]: {} })).toContain("invalid");
  });
});

describe("set operations", () => {
  const a = setFrom({ "f:x": { ".": {}, "f:y": {}, "f:z": {} } });
  const b = setFrom({ "f:x": { "f:y": {} }, "f:w": {} });

  test.each([
    {
      what: "union",
      set: unionSets(a, b),
      expected: { "f:w": {}, "f:x": { ".": {}, "f:y": {}, "f:z": {} } },
    },
    { what: "difference", set: differenceSets(a, b), expected: { "f:x": { ".": {}, "f:z": {} } } },
    {
      what: "difference from a set that includes the map itself",
      set: differenceSets(b, a),
      expected: { "f:w": {} },
    },
    { what: "intersection", set: intersectSets(a, b), expected: { "f:x": { "f:y": {} } } },
  ])("$what treats a map and its children as separate members", ({ set, expected }) => {
    expect(formatFieldSet(set)).toEqual(expected);
  });

  test("members and leaves come in canonical order, a map before its contents", () => {
    expect(pathsOf(a).map(formatPath)).toEqual(["/x", "/x/y", "/x/z"]);
    expect(leavesOf(a).map(formatPath)).toEqual(["/x/y", "/x/z"]);
    expect(hasPath(b, [{ kind: "field", name: "x" }])).toBe(false);
    expect(formatFieldSet(fieldSetOf(pathsOf(a)))).toEqual(formatFieldSet(a));
  });
});
