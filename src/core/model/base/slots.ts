import { once } from "./memoize.ts";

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

/**
 * An `urgent` task goes first, and no task of another kind starts until it has ended or `URGENT_MS`
 * have passed since it arrived. Later tasks may start ahead of a `deferrable` one.
 */
type SlotPriority = "urgent" | "normal" | "deferrable";

/** It is short, because the urgent task may itself wait for one that it holds back. */
const URGENT_MS = 1_000;

/** At most this many normal tasks start ahead of the first deferrable one. */
const OVERTAKES_MAX = 10;

/** Limits concurrent tasks, in order of arrival. Up to `slowMax` slow tasks do not count. */
export class Slots {
  readonly #limits: SlotLimits;
  readonly #startTimer: StartTimer;
  readonly #waiting: Record<SlotPriority, (() => void)[]> = {
    urgent: [],
    normal: [],
    deferrable: [],
  };
  /** The urgent tasks that hold back the others. */
  readonly #urgentTasks = new Set<object>();
  #overtakeCount = 0;
  #runningCount = 0;
  #slowCount = 0;

  constructor(limits: SlotLimits, startTimer: StartTimer) {
    this.#limits = limits;
    this.#startTimer = startTimer;
  }

  async run<Result>(work: () => Promise<Result>, priority?: SlotPriority): Promise<Result> {
    const release = await this.acquire(priority);
    try {
      return await work();
    } finally {
      release();
    }
  }

  /** Waits while an urgent task holds back the others, without keeping a slot. */
  async yieldToUrgent(): Promise<void> {
    if (this.#urgentTasks.size > 0) (await this.acquire())();
  }

  /** Waits for a slot. @returns a function that releases it. Further calls do nothing. */
  async acquire(priority: SlotPriority = "normal"): Promise<() => void> {
    const endUrgency = priority === "urgent" ? this.#holdBackOthers() : undefined;
    await new Promise<void>((resolve) => {
      this.#waiting[priority].push(resolve);
      this.#startWaitingTasks();
    });
    let isSlow = false;
    const cancelTimer = this.#startTimer(this.#limits.slowMs, () => {
      isSlow = true;
      this.#slowCount += 1;
      this.#startWaitingTasks();
    });
    return once(() => {
      cancelTimer();
      this.#runningCount -= 1;
      if (isSlow) this.#slowCount -= 1;
      endUrgency?.();
      this.#startWaitingTasks();
    });
  }

  #holdBackOthers(): () => void {
    const end = (): void => {
      cancelTimer();
      this.#urgentTasks.delete(end);
      this.#startWaitingTasks();
    };
    const cancelTimer = this.#startTimer(URGENT_MS, end);
    this.#urgentTasks.add(end);
    return end;
  }

  #startWaitingTasks(): void {
    const { count, slowMax } = this.#limits;
    while (this.#runningCount < count + Math.min(this.#slowCount, slowMax)) {
      const start = this.#takeNext();
      if (start === undefined) return;
      this.#runningCount += 1;
      start();
    }
  }

  #takeNext(): (() => void) | undefined {
    const { urgent, normal, deferrable } = this.#waiting;
    if (urgent.length + this.#urgentTasks.size > 0) return urgent.shift();
    const overtaker = this.#overtakeCount < OVERTAKES_MAX ? normal.shift() : undefined;
    this.#overtakeCount = overtaker && deferrable.length > 0 ? this.#overtakeCount + 1 : 0;
    return overtaker ?? deferrable.shift();
  }
}
