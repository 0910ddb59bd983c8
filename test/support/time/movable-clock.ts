import type { ClockPort } from "../../../src/ports/clock-port.ts";
import { SYSTEM_CLOCK } from "./system-ports.ts";

/** The real clock, plus an offset that skips time. Timers that are already set keep their delay. */
export interface MovableClock extends ClockPort {
  move(byMs: number): void;
}

export function movableClock(): MovableClock {
  let offsetMs = 0;
  return {
    now: () => SYSTEM_CLOCK.now() + offsetMs,
    after: (delayMs, callback) => SYSTEM_CLOCK.after(delayMs, callback),
    random: () => SYSTEM_CLOCK.random(),
    move(byMs) {
      offsetMs += byMs;
    },
  };
}
