import { expect, test } from "vitest";
import {
  mergeReferencedValues,
  type ReferencedText,
} from "../../../../../src/core/manifests/inputs/values/merge.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";

function merge(values: JsonObject, ...texts: readonly Omit<ReferencedText, "where">[]) {
  const helm = { releaseName: "db", valuesFiles: [], values };
  return mergeReferencedValues(
    helm,
    texts.map((each) => ({ ...each, where: "Secret/shop/db" })),
  );
}

// Columns: title, the inline Helm values, the texts that `valuesFrom` refers to, and the merged
// values. A text with a `targetPath` is parsed as by `helm --set`.
test.each<[string, JsonObject, Omit<ReferencedText, "where">[], JsonObject]>([
  [
    "later texts override earlier ones, and inline values override both",
    { a: { z: 3 } },
    [{ text: "a: {x: 1, w: 1, z: 1}" }, { text: "a: {w: 2, z: 2}" }],
    { a: { x: 1, w: 2, z: 3 } },
  ],
  [
    "lists are replaced, and null stays",
    {},
    [{ text: "a: [1, 2]\nb: 1" }, { text: "a: [3]\nb: null" }],
    { a: [3], b: null },
  ],
  [
    "without a cluster, an item of a list that is itself unread is no error",
    {},
    ["a", "a[2]"].map((targetPath) => ({ text: "x", targetPath, isPlaceholder: true })),
    { a: "x" },
  ],
  ["an empty text has no values", { a: 1 }, [{ text: "# none" }], { a: 1 }],
  [
    "a target path overrides a nested inline value",
    { a: { b: "inline" } },
    [{ text: "set", targetPath: "a.b" }],
    { a: { b: "set" } },
  ],
  [
    "a top-level inline value overrides a target path",
    { a: "inline" },
    [{ text: "set", targetPath: "a" }],
    { a: "inline" },
  ],
  [
    "a path has indexes and escapes",
    {},
    [{ text: "TRUE", targetPath: String.raw`a[1].b\.c` }],
    { a: [null, { "b.c": true }] },
  ],
  ["quotes make a string", {}, [{ text: '"12"', targetPath: "a" }], { a: "12" }],
  [
    "a leading zero and a line break stay",
    {},
    [
      { text: "012", targetPath: "a" },
      { text: "1\n", targetPath: "b" },
    ],
    { a: "012", b: "1\n" },
  ],
  [
    "braces make a list, and a comma starts another assignment",
    {},
    [{ text: String.raw`{x,y\,z},b=null`, targetPath: "a" }],
    { a: ["x", "y,z"], b: null },
  ],
  [
    "a literal text is not parsed",
    {},
    [{ text: String.raw`"{a,b}\"`, targetPath: "a", literal: true }],
    { a: String.raw`"{a,b}\"` },
  ],
  ["an empty text sets an empty string", {}, [{ text: "", targetPath: "a" }], { a: "" }],
])("%s", (_, inline, texts, values) => {
  expect(merge(inline, ...texts)).toEqual({
    ok: true,
    value: { releaseName: "db", valuesFiles: [], values },
  });
});

test("an integer is also passed as a --set parameter, because Helm would read it from a file as a float", () => {
  expect(merge({}, { text: "123456789012345678", targetPath: String.raw`a\.b[0]` })).toMatchObject({
    value: { parameters: [{ name: String.raw`a\.b[0]`, value: "123456789012345678" }] },
  });
});

test.each([
  { text: "hunter2" },
  { text: "a: [hunter2" },
  { text: "x,hunter2", targetPath: "a" },
  { text: "{hunter2", targetPath: "a" },
  { text: "hunter2", targetPath: "scalar.b" },
  { text: "hunter2", targetPath: "a[99999]" },
])("%j is an error that does not quote the text", (referencedText) => {
  const result = merge({ scalar: 1 }, referencedText);
  expect(result.ok).toBe(false);
  expect(JSON.stringify(result)).not.toContain("hunter2");
});
