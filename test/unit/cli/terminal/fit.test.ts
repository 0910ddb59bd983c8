import { expect, test } from "vitest";
import { ageText } from "../../../../src/cli/status/descriptions.ts";
import { fitLine, wrapText } from "../../../../src/cli/terminal/fit.ts";
import { type Line, paintLine } from "../../../../src/cli/terminal/line.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { ago, NOW_MS } from "../../../support/documents/status-builder.ts";

// Columns: the line, the width, and the result. A `tone` selects a colour.
const rows: readonly (readonly [Line, number, string])[] = [
  [["abcdef"], 6, "abcdef"],
  [["abcdef"], 5, "abcd…"],
  [["abc", { text: "def", tone: "bad" }, "ghi"], 6, "abcde…"],
  [["abc", { text: "def", tone: "bad" }], 4, "abc…"],
  [["日本語"], 6, "日本語"],
  [["日本語"], 5, "日本…"],
  [["a🚀b"], 4, "a🚀b"],
  [["a🚀b"], 3, "a…"],
  [["→ … █░"], 6, "→ … █░"],
  // An invisible character is printed as an escape sequence, which counts towards the width.
  [["\u202Eab"], 6, "\\u202…"],
  [["abc"], 0, ""],
];

test.each(rows)("%j cut to %d columns is %s", (line, columns, text) => {
  expect(paintLine(fitLine(line, columns), PLAIN)).toBe(text);
});

test.each([
  [0, "0s"],
  [-60, "0s"],
  [59, "59s"],
  [60, "1m"],
  [3599, "59m"],
  [3600, "1h"],
  [7500, "2h5m"],
  [86_399, "23h59m"],
  [86_400, "1d"],
  [10_000_000, "115d"],
])("%d seconds ago → %s", (seconds, text) => {
  expect(ageText(ago(seconds), NOW_MS)).toBe(text);
});

test("an invalid time has no age", () => {
  expect([ageText("", NOW_MS), ageText("yesterday", NOW_MS)]).toEqual(["", ""]);
});

test.each([
  { text: "one two three", columns: 7, lines: ["one two", "three"] },
  { text: "one two three", columns: 13, lines: ["one two three"] },
  { text: "a longer-than-the-row b", columns: 5, lines: ["a", "longer-than-the-row", "b"] },
  { text: "東京 大阪", columns: 7, lines: ["東京", "大阪"] },
  { text: "", columns: 5, lines: [""] },
  { text: "no room", columns: -3, lines: ["no", "room"] },
])("wraps $text to $columns columns", ({ text, columns, lines }) => {
  expect(wrapText(text, columns)).toEqual(lines);
});
