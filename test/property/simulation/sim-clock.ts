import type { ClockPort } from "../../../src/ports/clock-port.ts";

interface SimTimer {
  readonly dueMs: number;
  readonly callback: () => void;
}

/** The clock of a scenario. Timers fire only when the scenario runs them. */
export class SimClock implements ClockPort {
  #nowMs = 1_000_000;
  readonly #timers = new Set<SimTimer>();

  now(): number {
    return this.#nowMs;
  }

  advance(byMs: number): void {
    this.#nowMs += byMs;
  }

  after(delayMs: number, callback: () => void): () => void {
    const timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  random(): number {
    return 0.5;
  }

  /** Advances to the first timer that is due by `untilMs` and fires it, or else to `untilMs`. */
  fireNextTimer(untilMs: number): boolean {
    let next: SimTimer | undefined;
    for (const timer of this.#timers) {
      if (timer.dueMs <= untilMs && timer.dueMs < (next?.dueMs ?? Infinity)) next = timer;
    }
    this.#nowMs = Math.max(this.#nowMs, next?.dueMs ?? untilMs);
    if (next === undefined) return false;
    this.#timers.delete(next);
    next.callback();
    return true;
  }

  fireDueTimers(): void {
    for (const timer of [...this.#timers].filter(({ dueMs }) => dueMs <= this.#nowMs)) {
      this.#timers.delete(timer);
      timer.callback();
    }
  }
}
