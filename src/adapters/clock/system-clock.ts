import { setImmediate } from "node:timers/promises";
import pLimit from "p-limit";
import type { ClockPort } from "../../ports/clock-port.ts";

/**
 * The longest delay of one timer. Node fires a timer with a longer delay immediately.
 * @see https://nodejs.org/api/timers.html#settimeoutcallback-delay-args
 */
const DELAY_MAX_MS = 2 ** 31 - 1;

const oneAtATime = pLimit(1);
const oneUrgentAtATime = pLimit(1);

export function createSystemClock(): ClockPort {
  return { now: () => Date.now(), after, takeTurn, random: () => Math.random() };
}

/** See `ClockPort.takeTurn`. Callers queue up, so that each one resumes in its own iteration of the event loop. */
export async function takeTurn(isUrgent = false): Promise<void> {
  await (isUrgent ? oneUrgentAtATime : oneAtATime)(async () => setImmediate());
}

/** Calls back after a delay, without keeping the process alive. @returns a function that cancels it. */
export function after(delayMs: number, callback: () => void): () => void {
  let timer: NodeJS.Timeout | undefined;
  function startTimer(remainingMs: number): void {
    const stepMs = Math.min(Math.max(remainingMs, 0), DELAY_MAX_MS);
    timer = setTimeout(() => {
      if (remainingMs > stepMs) startTimer(remainingMs - stepMs);
      else callback();
    }, stepMs);
    timer.unref();
  }
  startTimer(delayMs);
  return () => clearTimeout(timer);
}
