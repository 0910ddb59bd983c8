/** Calls back at the times of a cron expression (5 fields, or 6 with seconds first). */
export interface SchedulePort {
  /** Starts the schedule. @returns a function that stops it. */
  repeat(expression: string, callback: () => void): () => void;
}
