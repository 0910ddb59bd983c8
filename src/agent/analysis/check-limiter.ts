import pLimit, { type LimitFunction } from "p-limit";
import type { ClockPort } from "../../ports/clock-port.ts";
import { pause } from "../runtime/timers.ts";

// A stack or a server whose checks all hang takes only its share of the agent's slots.
const RUNNING_PER_STACK_MAX = 4;
const RUNNING_PER_SERVER_MAX = 16;
const RUNNING_MAX = 64;

const STARTS_PER_SECOND_MAX = 50;

interface Turn {
  readonly stack: string;
  readonly server: string;
  readonly clock: ClockPort;
  readonly signal: AbortSignal;
}

/** Limits how many checks the stacks of one process run at once, and in a second. */
export class CheckLimiter {
  readonly #stacks = new KeyedLimit(RUNNING_PER_STACK_MAX);
  readonly #servers = new KeyedLimit(RUNNING_PER_SERVER_MAX);
  readonly #all = pLimit(RUNNING_MAX);
  #second = { startMs: -Infinity, starts: 0 };

  /** Runs the work when it is its turn. Returns `undefined` if the signal has aborted by then. */
  async run<Result>(turn: Turn, work: () => Promise<Result>): Promise<Result | undefined> {
    return this.#stacks.run(turn.stack, async () =>
      this.#servers.run(turn.server, async () =>
        this.#all(async () => ((await this.#waitForStart(turn)) ? work() : undefined)),
      ),
    );
  }

  async #waitForStart({ clock, signal }: Turn): Promise<boolean> {
    while (!signal.aborted) {
      const elapsedMs = clock.now() - this.#second.startMs;
      if (elapsedMs >= 1000 || elapsedMs < 0) this.#second = { startMs: clock.now(), starts: 0 };
      if (this.#second.starts < STARTS_PER_SECOND_MAX) {
        this.#second.starts += 1;
        return true;
      }
      await pause(clock, 1000 - elapsedMs, signal);
    }
    return false;
  }
}

/** A limit for each key. It keeps nothing for a key that has no work. */
class KeyedLimit {
  readonly #concurrency: number;
  readonly #limits = new Map<string, { readonly limit: LimitFunction; users: number }>();

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  async run<Result>(key: string, work: () => Promise<Result>): Promise<Result> {
    const entry = this.#limits.get(key) ?? { limit: pLimit(this.#concurrency), users: 0 };
    this.#limits.set(key, entry);
    entry.users += 1;
    try {
      return await entry.limit(work);
    } finally {
      entry.users -= 1;
      if (entry.users === 0) this.#limits.delete(key);
    }
  }
}
