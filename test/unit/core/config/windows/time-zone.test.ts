import { expect, test } from "vitest";
import { checkTimeZone, offsetAt } from "../../../../../src/core/config/values/time-zone.ts";

const HOUR_MS = 3_600_000;

test.each([
  ["UTC", "UTC"],
  ["europe/berlin", "europe/berlin"],
  ["Asia/Calcutta", "Asia/Calcutta"],
  ["JST", "Asia/Tokyo"],
])("the time zone %s is accepted as %s", (text, value) => {
  expect(checkTimeZone(text)).toEqual({ ok: true, value });
});

test.each(["", "Mars/Olympus", "+01:00", "2026-01-01T00:00Z"])("%j is no time zone", (text) => {
  expect(checkTimeZone(text).ok).toBe(false);
});

test("an offset lasts until the clocks change", () => {
  const changeMs = Date.parse("2026-03-29T01:00Z");
  expect(offsetAt("Europe/Berlin", changeMs - 0.5)).toEqual({
    offsetMs: HOUR_MS,
    untilMs: changeMs,
  });
  expect(offsetAt("Europe/Berlin", changeMs).offsetMs).toBe(2 * HOUR_MS);
});

test("an offset that never changes lasts at most a week", () => {
  expect(offsetAt("UTC", 0)).toEqual({ offsetMs: 0, untilMs: 7 * 24 * HOUR_MS });
});
