import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { cronSchedule } from "../../../src/adapters/clock/cron-schedule.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const START = Date.parse("2026-11-30T12:02:30Z");

beforeEach(() => {
  vi.useFakeTimers({ now: START });
});

afterEach(() => {
  vi.useRealTimers();
});

/** Starts the schedule, and records the time of each callback in minutes from the start. */
function startSchedule(expression: string): {
  readonly minutes: readonly number[];
  readonly stop: () => void;
} {
  const minutes: number[] = [];
  const stop = cronSchedule.repeat(expression, () => {
    minutes.push(Math.round((Date.now() - START) / MINUTE_MS));
  });
  return { minutes, stop };
}

test("calls back at the times of the expression until it is stopped", () => {
  const { minutes, stop } = startSchedule("*/5 * * * *");
  vi.advanceTimersByTime(13 * MINUTE_MS);
  expect(minutes).toEqual([3, 8, 13]);
  stop();
  vi.advanceTimersByTime(13 * MINUTE_MS);
  expect(minutes).toHaveLength(3);
});

test("accepts a leading seconds field", () => {
  const { minutes, stop } = startSchedule("*/30 * * * * *");
  vi.advanceTimersByTime(2 * MINUTE_MS);
  stop();
  expect(minutes).toHaveLength(4);
});

test("keeps running when the clock is set back", () => {
  const { minutes, stop } = startSchedule("*/5 * * * *");
  vi.setSystemTime(START - 365 * DAY_MS);
  vi.advanceTimersByTime(11 * MINUTE_MS);
  stop();
  expect(minutes).toHaveLength(2);
});

test("does not make up for every missed run when the clock jumps two years ahead", () => {
  const { minutes, stop } = startSchedule("* * * * *");
  vi.setSystemTime(START + 730 * DAY_MS);
  vi.advanceTimersByTime(3 * MINUTE_MS);
  stop();
  expect(minutes.length).toBeGreaterThanOrEqual(3);
  expect(minutes.length).toBeLessThanOrEqual(4);
});
