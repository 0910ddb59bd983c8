/** Time and timers. Tests pass a clock that they advance themselves. */
export interface ClockPort {
  /** Epoch milliseconds. */
  now(): number;
  /** Calls back once after the delay, unless the returned function is called before. Never keeps the process alive. */
  after(delayMs: number, callback: () => void): () => void;
  /**
   * Yields to the event loop, and resumes one caller per iteration. Await it before work that many
   * stacks may start at once, so that they do not starve fetches and Lease renewals. A simulated
   * clock can omit it.
   * @param isUrgent Whether to wait only behind other urgent callers.
   */
  takeTurn?(isUrgent?: boolean): Promise<void>;
  /** A number in [0, 1), for jitter. */
  random(): number;
}
