import { createTask } from "node-cron";
import type { SchedulePort } from "../../ports/schedule-port.ts";

/**
 * The next run time is recomputed at least this often, because a long timer would be wrong after
 * the system clock jumps or the machine sleeps.
 */
const RECHECK_MS_MAX = 60_000;

/**
 * Runs cron schedules in UTC, so that daylight saving time never repeats an hour. node-cron only
 * computes the run times. Its timer is not used, because it would replay every missed run, and
 * would stall after the clock is set back. Here, missed runs collapse into one.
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
