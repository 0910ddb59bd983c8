import { expect, test } from "vitest";
import { markdownSentence } from "../../../../../src/core/report/messages/markdown.ts";

test("a truncated sentence keeps its end, which says what to do", () => {
  const text = markdownSentence(`no order: ${"a → ".repeat(1_000)}; in Git, drop one`);
  expect(text).toMatch(/^`no order: a → .*….*; in Git, drop one`$/);
  // The limit, plus the ellipsis and two backticks.
  expect(Array.from(text)).toHaveLength(2_000 + 3);
  expect(markdownSentence("short")).toBe("`short`");
});
