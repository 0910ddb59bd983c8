/** The clock of the controllers, and the only way in which they wait. */
export interface Timers {
  /** Epoch milliseconds. */
  now(): number;
  /** Calls `run` once, in a later turn, `ms` milliseconds from now at the earliest. @returns the function that calls it off. */
  after(ms: number, run: () => void): () => void;
}

/** The timers of the machine. They keep no process alive. */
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
