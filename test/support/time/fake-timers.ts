import type { Timers } from "../../../simulator/src/controllers/runtime/timers.ts";

/** Timers that fire only when a test advances them. */
export interface FakeTimers extends Timers {
  /** Advances by `ms` and runs the timers that become due, in order. */
  pass(ms: number): void;
}

interface Waiting {
  readonly id: number;
  readonly at: number;
  readonly run: () => void;
}

const RUNS_MAX = 100_000;

/** Creates timers whose clock starts at 2026-01-01T00:00:00Z. */
export function fakeTimers(): FakeTimers {
  let now = Date.UTC(2026, 0, 1);
  let count = 0;
  let waiting: readonly Waiting[] = [];

  function takeDue(end: number): Waiting | undefined {
    const [next] = waiting.toSorted((a, b) => a.at - b.at || a.id - b.id);
    if (next === undefined || next.at > end) return undefined;
    waiting = waiting.filter((each) => each !== next);
    return next;
  }

  return {
    now: () => now,
    after: (ms, run) => {
      count += 1;
      const entry = { id: count, at: now + ms, run };
      waiting = [...waiting, entry];
      return () => {
        waiting = waiting.filter((each) => each !== entry);
      };
    },
    pass: (ms) => {
      const end = now + ms;
      for (let runs = 0; runs < RUNS_MAX; runs += 1) {
        const next = takeDue(end);
        if (next === undefined) {
          now = end;
          return;
        }
        now = Math.max(now, next.at);
        next.run();
      }
      throw new Error(
        `more than ${RUNS_MAX} timers ran within ${ms} ms: a timer keeps rescheduling itself`,
      );
    },
  };
}
