import { expect, test } from "vitest";
import { matchesGlob } from "../../../../../src/core/model/base/glob.ts";

test.each([
  ["a*", "a/b", "b"],
  ["a?c", "abc", "ac"],
  ["[a-cx]", "x", "d"],
  ["[!a-c]", "d", "b"],
  ["{a,b{c,d*}}e", "bdxe", "be"],
  [String.raw`a\*,`, "a*,", "ab,"],
  [`${"*a".repeat(100)}b`, `${"a".repeat(200)}b`, "a".repeat(200)],
])("%s matches %s, but not %s", (pattern, matching, nonMatching) => {
  expect([matchesGlob(pattern, matching), matchesGlob(pattern, nonMatching)]).toEqual([
    true,
    false,
  ]);
});

test("only ** matches the separator", () => {
  expect(["*", "a?b", "**"].filter((each) => matchesGlob(each, "a/b", "/"))).toEqual(["**"]);
});

test("an unclosed group matches nothing", () => {
  expect(matchesGlob("{a", "a")).toBe(false);
});
