import { expect, test } from "vitest";
import { renderDiff } from "../../../../src/core/report/entries/adoption.ts";

// A diff has no context lines, because they might belong to a Secret in the same file.
test.each([
  ["changed", "a\nsecret\nb\n", "A\nsecret\nB\n", "@@ -1 +1 @@\n-a\n+A\n@@ -3 +3 @@\n-b\n+B\n"],
  ["added", "secret", "secret\na\nb", "@@ -1,0 +2,2 @@\n+a\n+b\n"],
  ["removed", "a\nsecret\n", "secret\n", "@@ -1 +0,0 @@\n-a\n"],
])("%s lines are shown without their neighbours", (_, before, after, hunks) => {
  expect(renderDiff("f", before, after)).toBe(`--- a/f\n+++ b/f\n${hunks}`);
});

test("two changes far apart do not reveal the lines between them", () => {
  const between = "secret\n".repeat(2_500);
  expect(renderDiff("f", `a\n${between}b\n`, `A\n${between}B\n`)).not.toContain("secret");
});

test("up to 4,000 changed lines are shown", () => {
  expect(renderDiff("f", "", "a\n".repeat(4_000))).toContain("@@ -0,0 +1,4000 @@");
  expect(renderDiff("f", "", "a\n".repeat(4_001))).toContain("More than 4000 lines differ");
});
