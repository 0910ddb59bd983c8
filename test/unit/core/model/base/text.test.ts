import { expect, test } from "vitest";
import { quoted, truncate } from "../../../../../src/core/model/base/text.ts";

test.each([
  [3, "a…"],
  [4, "a😀…"],
  [5, "a😀😀"],
])("truncating to %i UTF-16 code units splits no surrogate pair", (lengthMax, text) => {
  expect(truncate("a😀😀", lengthMax)).toBe(text);
});

test("quoting long text splits no surrogate pair", () => {
  expect(quoted(`a${"😀".repeat(50)}`)).toBe(`"a${"😀".repeat(49)}…"`);
  expect(quoted("😀".repeat(51))).toBe(`"${"😀".repeat(50)}…"`);
});

test("quoting escapes an invisible character above U+FFFF in braces", () => {
  expect(quoted("a\u200B\u{E0041}")).toBe(String.raw`"a\u200b\u{e0041}"`);
});
