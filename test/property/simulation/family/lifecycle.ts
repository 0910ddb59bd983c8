import type { ClockPort } from "../../../../src/ports/clock-port.ts";

/** Decides when the code of one agent process runs: not while it is frozen, and never after it has ended. */
export class Lifecycle {
  readonly #clock: ClockPort;
  readonly #stop = new AbortController();
  #hasEnded = false;
  #lastFreeze = { forMs: 0, untilMs: 0 };
  /** What has become due during the freeze, in order. `undefined` unless the process is frozen. */
  #overdue: (() => void)[] | undefined;

  constructor(clock: ClockPort) {
    this.#clock = clock;
  }

  /** Aborts when the process is asked to stop. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get isFrozen(): boolean {
    return this.#overdue !== undefined;
  }

  /** Whether the process answers requests for its page. */
  get isServing(): boolean {
    return !this.#hasEnded && !this.isFrozen && !this.signal.aborted;
  }

  /** The length of a freeze that has ended this recently, or 0. */
  frozenMsWithin(recentMs: number): number {
    const { forMs, untilMs } = this.#lastFreeze;
    return !this.isFrozen && this.#clock.now() - untilMs < recentMs ? forMs : 0;
  }

  /** Calls back now, or after the freeze. */
  run(callback: () => void): void {
    if (this.#hasEnded) return;
    if (this.#overdue === undefined) callback();
    else this.#overdue.push(callback);
  }

  /** A timer of the process. It can still be cancelled while it is overdue. */
  after(delayMs: number, callback: () => void): () => void {
    let isCancelled = false;
    const cancel = this.#clock.after(delayMs, () => {
      this.run(() => {
        if (!isCancelled) callback();
      });
    });
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  /** Like SIGSTOP, with SIGCONT after `forMs`. */
  freeze(forMs: number): void {
    const overdue: (() => void)[] = [];
    this.#overdue = overdue;
    this.#lastFreeze = { forMs, untilMs: this.#clock.now() + forMs };
    this.#clock.after(forMs, () => {
      this.#overdue = undefined;
      for (const callback of overdue) this.after(0, callback);
    });
  }

  /** Like SIGTERM. */
  stop(): void {
    this.#stop.abort();
  }

  /** Like SIGKILL, or the exit after `stop`. */
  end(): void {
    this.#hasEnded = true;
  }
}
