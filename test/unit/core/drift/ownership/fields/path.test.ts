import { describe, expect, test } from "vitest";
import {
  type FieldPath,
  formatPath,
  type PathElement,
} from "../../../../../../src/core/drift/ownership/fields/path.ts";
import { matchesPattern } from "../../../../../../src/core/drift/ownership/fields/pattern.ts";
import { setsPath, valueIn } from "../../../../../../src/core/drift/ownership/fields/resolution.ts";
import type { Json, JsonObject } from "../../../../../../src/core/model/object/json.ts";

function field(name: string): PathElement {
  return { kind: "field", name };
}

function item(keys: Readonly<Record<string, Json>>): PathElement {
  return { kind: "key", keys: new Map(Object.entries(keys)) };
}

describe("formatPath", () => {
  test.each<{ path: FieldPath; text: string }>([
    { path: [], text: "" },
    {
      path: [field("spec"), field("ports"), item({ protocol: "TCP", port: 80 }), field("name")],
      text: "/spec/ports/[port=80,protocol=TCP]/name",
    },
    {
      path: [field("metadata"), field("labels"), field("a/b~c")],
      text: "/metadata/labels/a~1b~0c",
    },
    { path: [item({ mountPath: "/etc/x" })], text: "/[mountPath=~1etc~1x]" },
    { path: [item({ name: "a,b=c]" })], text: `/[name="a,b=c]"]` },
    { path: [item({ "a=b": "1" })], text: `/["a=b"="1"]` },
    { path: [item({ port: "80" })], text: `/[port="80"]` },
    { path: [item({ on: "true" }), item({ on: true })], text: `/[on="true"]/[on=true]` },
    { path: [{ kind: "value", value: "x" }], text: `/[="x"]` },
    { path: [{ kind: "value", value: 1 }], text: "/[=1]" },
    { path: [{ kind: "index", index: 2 }], text: "/2" },
    { path: [field("[name=x]")], text: `/["[name=x]"]` },
  ])("formats $text", ({ path, text }) => {
    expect(formatPath(path)).toBe(text);
  });
});

describe("matchesPattern", () => {
  test.each([
    { pattern: "/spec/replicas", path: "/spec/replicas", expected: true },
    { pattern: "/spec/replicas", path: "/spec/replicasMax", expected: false },
    { pattern: "/spec/replicas", path: "/spec", expected: false },
    { pattern: "/spec", path: "/spec/replicas", expected: true },
    { pattern: "/spec/*/image", path: "/spec/a/image", expected: true },
    { pattern: "/spec/*/image", path: "/spec/a/b/image", expected: false },
    {
      pattern: "/spec/containers/[name=web]/image",
      path: "/spec/containers/[name=web]/image",
      expected: true,
    },
    {
      pattern: "/spec/env/[name=STAKATER_*]",
      path: "/spec/env/[name=STAKATER_X]/value",
      expected: true,
    },
    { pattern: "/spec/env/[name=STAKATER_*]", path: "/spec/env/[name=OTHER]", expected: false },
    {
      pattern: "/metadata/annotations/x.io~1*",
      path: "/metadata/annotations/x.io~1a",
      expected: true,
    },
    { pattern: "/a/x*b*c", path: "/a/x1b2b3c", expected: true },
    { pattern: "/a/x*xc", path: "/a/xc", expected: false },
  ])("$pattern matches $path: $expected", ({ pattern, path, expected }) => {
    expect(matchesPattern(pattern, path)).toBe(expected);
  });

  test("a pattern with many wildcards does not backtrack", () => {
    expect(matchesPattern(`/${"a*".repeat(5_000)}b`, `/${"a".repeat(20_000)}`)).toBe(false);
  });
});

describe("valueIn and setsPath", () => {
  const body: JsonObject = {
    spec: {
      ports: [
        { port: 80, name: "a" },
        { port: 443, protocol: "UDP", name: "b" },
      ],
      list: ["x", "y"],
      none: null,
      scalar: 1,
      empty: {},
      oneMatch: [{ region: "eu", a: 1 }, { a: 2 }],
      twoMatches: [
        { region: "eu", a: 1 },
        { region: "eu", a: 2 },
      ],
    },
  };
  const spec = field("spec");
  test.each<{ what: string; path: FieldPath; value: Json | undefined; isSet: boolean }>([
    { what: "a field", path: [spec, field("scalar")], value: 1, isSet: true },
    {
      what: "an item whose protocol is left out",
      path: [spec, field("ports"), item({ port: 80, protocol: "TCP" }), field("name")],
      value: "a",
      isSet: true,
    },
    {
      what: "an item of another protocol does not match",
      path: [spec, field("ports"), item({ port: 80, protocol: "UDP" })],
      value: undefined,
      isSet: false,
    },
    {
      what: "an item by all its keys",
      path: [spec, field("ports"), item({ port: 443, protocol: "UDP" }), field("name")],
      value: "b",
      isSet: true,
    },
    {
      what: "an item that omits a key is found if no other item matches",
      path: [spec, field("oneMatch"), item({ region: "eu", zone: "1" }), field("a")],
      value: 1,
      isSet: true,
    },
    {
      what: "two matching items that omit the same key are ambiguous",
      path: [spec, field("twoMatches"), item({ region: "eu", zone: "1" })],
      value: undefined,
      isSet: false,
    },
    {
      what: "a missing item",
      path: [spec, field("ports"), item({ port: 1, protocol: "TCP" }), field("name")],
      value: undefined,
      isSet: false,
    },
    {
      what: "a set value",
      path: [spec, field("list"), { kind: "value", value: "y" }],
      value: "y",
      isSet: true,
    },
    {
      what: "an absent set value",
      path: [spec, field("list"), { kind: "value", value: "z" }],
      value: undefined,
      isSet: false,
    },
    {
      what: "an index",
      path: [spec, field("list"), { kind: "index", index: 1 }],
      value: "y",
      isSet: true,
    },
    {
      // A parent of another type replaces the path, which counts as setting it.
      what: "a path below null",
      path: [spec, field("none"), field("a")],
      value: undefined,
      isSet: true,
    },
    {
      what: "a path below a scalar",
      path: [spec, field("scalar"), field("a")],
      value: undefined,
      isSet: true,
    },
    {
      what: "a field below a list",
      path: [spec, field("list"), field("a")],
      value: undefined,
      isSet: true,
    },
    {
      what: "an item below a map",
      path: [spec, field("empty"), item({ name: "a" })],
      value: undefined,
      isSet: true,
    },
    {
      what: "a path below an empty map",
      path: [spec, field("empty"), field("a")],
      value: undefined,
      isSet: false,
    },
    {
      what: "a property inherited from Object",
      path: [spec, field("toString")],
      value: undefined,
      isSet: false,
    },
  ])("$what", ({ path, value, isSet }) => {
    expect(valueIn(body, path)).toEqual(value);
    expect(setsPath(body, path)).toBe(isSet);
  });
});
