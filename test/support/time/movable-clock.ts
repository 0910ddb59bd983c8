import type { ClockPort } from "../../../src/ports/clock-port.ts";
import { realClock } from "./real-clock.ts";

/** The real clock, plus an offset that skips time. Timers that are already set keep their delay. */
export interface MovableClock extends ClockPort {
  move(byMs: number): void;
}

export function movableClock(): MovableClock {
  let movedMs = 0;
  return {
    now: () => realClock.now() + movedMs,
    after: (delayMs, callback) => realClock.after(delayMs, callback),
    random: () => realClock.random(),
    move(byMs) {
      movedMs += byMs;
    },
  };
}
