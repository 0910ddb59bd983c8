import type { Timers } from "../../../simulator/src/controllers/runtime/timers.ts";

/** Timers that fire only when a test advances them. */
export interface FakeTimers extends Timers {
  /** Advances by `ms` and runs the timers that become due, in order. */
  advance(ms: number): void;
}

interface PendingTimer {
  readonly id: number;
  readonly dueMs: number;
  readonly run: () => void;
}

const RUNS_MAX = 100_000;

/** Creates timers whose clock starts at 2026-01-01T00:00:00Z. */
export function fakeTimers(): FakeTimers {
  let now = Date.UTC(2026, 0, 1);
  let lastId = 0;
  let pendingTimers: readonly PendingTimer[] = [];

  function takeDue(endMs: number): PendingTimer | undefined {
    const [next] = pendingTimers.toSorted((a, b) => a.dueMs - b.dueMs || a.id - b.id);
    if (next === undefined || next.dueMs > endMs) return undefined;
    pendingTimers = pendingTimers.filter((each) => each !== next);
    return next;
  }

  return {
    now: () => now,
    after: (ms, run) => {
      lastId += 1;
      const entry = { id: lastId, dueMs: now + ms, run };
      pendingTimers = [...pendingTimers, entry];
      return () => {
        pendingTimers = pendingTimers.filter((each) => each !== entry);
      };
    },
    advance: (ms) => {
      const endMs = now + ms;
      for (let runs = 0; runs < RUNS_MAX; runs += 1) {
        const next = takeDue(endMs);
        if (next === undefined) {
          now = endMs;
          return;
        }
        now = Math.max(now, next.dueMs);
        next.run();
      }
      throw new Error(
        `more than ${RUNS_MAX} timers ran within ${ms} ms: a timer keeps rescheduling itself`,
      );
    },
  };
}
