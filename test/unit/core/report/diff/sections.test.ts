import { expect, test } from "vitest";
import { joinSections } from "../../../../../src/core/report/diff/sections.ts";

/**
 * Fits sections of these lengths into 60,000 characters. Returns their final lengths, and any
 * truncation notice.
 */
function fit(lengths: readonly number[]): readonly (number | string)[] {
  const sections = lengths.map((length) => (max: number) => "x".repeat(Math.min(length, max)));
  const text = joinSections(sections, 60_000);
  expect(text.length).toBeLessThanOrEqual(60_000);
  return text
    .trimEnd()
    .split("\n")
    .map((line) => (line.startsWith("x") ? line.length : line));
}

test("a long section gets the room that short ones leave, wherever it is", () => {
  const short = Array<number>(9).fill(500);
  expect(fit([50_000, ...short])).toEqual([50_000, ...short]);
});

test("sections that are too long get equal shares", () => {
  const [first, short, last] = fit([90_000, 1_000, 40_000]);
  expect([short, last]).toEqual([1_000, first]);
  expect(first).toBeGreaterThan(28_000);
});

test("if there are too many sections, the last ones are omitted and counted", () => {
  const lines = fit(Array<number>(100).fill(5_000));
  // Of the 100 sections, `lines.length - 1` are shown. The last line is the notice.
  expect(lines.at(-1)).toContain(`of ${101 - lines.length} stacks do not fit`);
});
