import { createTask } from "node-cron";
import type { SchedulePort } from "../../ports/schedule-port.ts";

/**
 * The longest wait before the next run time is computed again. The system clock can jump, and
 * machines can sleep.
 */
const RECHECK_MS_MAX = 60_000;

/**
 * Cron schedules in UTC, which has no repeated hour. node-cron only parses the expressions: its own
 * timer would replay every missed run, and would stall after the clock is set back. Here, missed
 * runs collapse into one.
 */
export const cronSchedule: SchedulePort = {
  repeat(expression, callback) {
    const task = createTask(expression, () => {}, { timezone: "UTC" });
    let timer: NodeJS.Timeout | undefined;
    function scheduleNext(): void {
      const [next] = task.getNextRuns(1);
      if (next !== undefined) waitFor(next.getTime());
    }
    function waitFor(dueMs: number): void {
      const waitMs = Math.min(Math.max(0, dueMs - Date.now()), RECHECK_MS_MAX);
      timer = setTimeout(() => {
        if (Date.now() >= dueMs) callback();
        scheduleNext();
      }, waitMs);
      timer.unref();
    }
    scheduleNext();
    return () => {
      clearTimeout(timer);
      void task.destroy();
    };
  },
};
