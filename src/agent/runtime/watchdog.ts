import type { ClockPort } from "../../ports/clock-port.ts";

/**
 * How long a loop may go without progress. It is well above the time-out of any single request,
 * fetch or render.
 */
const STUCK_MS = 15 * 60_000;

type Loop = "reconcile" | "source" | "lease";

/** Detects a loop that is busy but makes no progress. */
export class Watchdog {
  readonly #clock: ClockPort;
  readonly #progressAtMs = new Map<Loop, number>();

  constructor(clock: ClockPort) {
    this.#clock = clock;
  }

  get stuckLoops(): readonly Loop[] {
    const nowMs = this.#clock.now();
    return [...this.#progressAtMs].flatMap(([loop, atMs]) =>
      nowMs - atMs > STUCK_MS ? [loop] : [],
    );
  }

  async guard<Result>(loop: Loop, iteration: () => Promise<Result>): Promise<Result> {
    this.#progressAtMs.set(loop, this.#clock.now());
    try {
      return await iteration();
    } finally {
      this.#progressAtMs.delete(loop);
    }
  }

  recordProgress(loop: Loop): void {
    if (this.#progressAtMs.has(loop)) this.#progressAtMs.set(loop, this.#clock.now());
  }
}
