import { expect, test } from "vitest";
import { formatTimestamp, parseTimestamp } from "../../src/base/timestamps.ts";

test.each([
  ["whole seconds", 1_767_225_600_000, "2026-01-01T00:00:00Z"],
  ["fractions of a second are truncated", 1_767_225_600_999, "2026-01-01T00:00:00Z"],
  ["a time after the year 9999 is capped", 8_000_000_000_000_000, "9999-12-31T23:59:59Z"],
])("formats a timestamp (%s): %d becomes %s", (_, atMs, text) => {
  expect(formatTimestamp(atMs)).toBe(text);
});

test.each([
  ["2026-01-01T00:00:00Z", 1_767_225_600_000],
  ["2026-01-01T01:00:00+01:00", 1_767_225_600_000],
  ["soon", undefined],
  [undefined, undefined],
])("%s is parsed as %s", (text, atMs) => {
  expect(parseTimestamp(text)).toBe(atMs);
});
