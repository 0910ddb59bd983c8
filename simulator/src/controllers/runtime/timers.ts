/** The controllers' clock and timers. */
export interface Timers {
  /** Epoch milliseconds. */
  now(): number;
  /**
   * Calls `run` once, asynchronously, after at least `ms` milliseconds.
   * @returns A function that cancels the call.
   */
  after(ms: number, run: () => void): () => void;
}

/** Real timers, which do not keep the process alive. */
export function systemTimers(): Timers {
  return {
    now: () => Date.now(),
    after: (ms, run) => {
      const timer = setTimeout(run, ms);
      timer.unref();
      return () => clearTimeout(timer);
    },
  };
}
