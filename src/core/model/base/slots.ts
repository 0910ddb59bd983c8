interface SlotLimits {
  /** The number of slots. A task needs one to start. */
  readonly count: number;
  /** After this time, a task gives up its slot and continues without one. */
  readonly slowMs: number;
  /** The maximum number of slow tasks that run without a slot. */
  readonly slowMax: number;
}

/** Calls `callback` after a delay. @returns a function that cancels the call. */
type StartTimer = (delayMs: number, callback: () => void) => () => void;

/** At most this many other tasks start ahead of the first deferrable one. */
const OVERTAKES_MAX = 10;

/** Limits concurrent tasks, in order of arrival. Up to `slowMax` slow tasks do not count. */
export class Slots {
  readonly #limits: SlotLimits;
  readonly #startTimer: StartTimer;
  readonly #waiting: (() => void)[] = [];
  readonly #deferred: (() => void)[] = [];
  #overtakeCount = 0;
  #runningCount = 0;
  #slowCount = 0;

  constructor(limits: SlotLimits, startTimer: StartTimer) {
    this.#limits = limits;
    this.#startTimer = startTimer;
  }

  /** @param isDeferrable Whether tasks that arrive later may start first. */
  async run<Result>(work: () => Promise<Result>, isDeferrable = false): Promise<Result> {
    await new Promise<void>((resolve) => {
      (isDeferrable ? this.#deferred : this.#waiting).push(resolve);
      this.#startWaitingTasks();
    });
    let isSlow = false;
    const cancelTimer = this.#startTimer(this.#limits.slowMs, () => {
      isSlow = true;
      this.#slowCount += 1;
      this.#startWaitingTasks();
    });
    try {
      return await work();
    } finally {
      cancelTimer();
      this.#runningCount -= 1;
      if (isSlow) this.#slowCount -= 1;
      this.#startWaitingTasks();
    }
  }

  #startWaitingTasks(): void {
    const { count, slowMax } = this.#limits;
    while (this.#runningCount < count + Math.min(this.#slowCount, slowMax)) {
      const overtaker = this.#overtakeCount < OVERTAKES_MAX ? this.#waiting.shift() : undefined;
      this.#overtakeCount = overtaker && this.#deferred.length > 0 ? this.#overtakeCount + 1 : 0;
      const start = overtaker ?? this.#deferred.shift();
      if (start === undefined) return;
      this.#runningCount += 1;
      start();
    }
  }
}
