import { expect, onTestFinished, test, vi } from "vitest";
import { cronSchedule } from "../../src/adapters/clock/cron-schedule.ts";

test("a schedule does not pause when summer time ends in the machine's time zone", () => {
  vi.stubEnv("TZ", "Europe/Berlin");
  vi.useFakeTimers({ now: Date.parse("2026-10-24T23:30:30Z") });
  onTestFinished(() => {
    vi.useRealTimers();
    vi.unstubAllEnvs();
  });
  const callback = vi.fn<() => void>();
  const stop = cronSchedule.repeat("*/10 * * * *", callback);
  vi.advanceTimersByTime(3 * 3_600_000);
  stop();
  expect(callback).toHaveBeenCalledTimes(18);
});
