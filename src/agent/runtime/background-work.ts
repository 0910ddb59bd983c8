import type { ClockPort } from "../../ports/clock-port.ts";

/** Catches the internal errors of a stack's work that no loop awaits, such as a delivery or a timer. */
export class BackgroundWork {
  /** Set by the stack manager. Without it, such an error ends the process. */
  onError: ((error: unknown) => void) | undefined;

  /** Reports a rejection of `work`. Callers that await `work` still get the error. */
  watch(work: Promise<unknown>): void {
    if (this.onError !== undefined) work.catch(this.onError);
  }

  watchTimers(clock: ClockPort): ClockPort {
    return {
      now: () => clock.now(),
      random: () => clock.random(),
      ...(clock.takeTurn && { takeTurn: clock.takeTurn.bind(clock) }),
      after: (delayMs, callback) => clock.after(delayMs, () => this.run(callback)),
    };
  }

  run(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.report(error);
    }
  }

  report(error: unknown): void {
    if (this.onError === undefined) throw error;
    this.onError(error);
  }
}
