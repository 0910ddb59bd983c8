import { onTestFinished } from "vitest";
import { runStack } from "../../../src/agent/manager/loop.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { FakeStack } from "./fake-stack.ts";

export interface RunningStack {
  /** The number of passes so far. */
  passCount(): number;
  /** The status after each pass. */
  readonly statuses: StackStatus[];
  /** Fires the cron schedule. */
  fireSchedule(): void;
  stop(): Promise<void>;
}

/** Runs the stack until the test ends. */
export function runFakeStack({ reconciler, clock }: FakeStack): RunningStack {
  const abortController = new AbortController();
  const statuses: StackStatus[] = [];
  const scheduleCallbacks: (() => void)[] = [];
  const loop = runStack(reconciler, {
    signal: abortController.signal,
    schedule: {
      repeat(_expression, callback) {
        scheduleCallbacks.push(callback);
        return () => {
          scheduleCallbacks.length = 0;
        };
      },
    },
    onStatus: (status) => void statuses.push(status),
  });
  async function stop(): Promise<void> {
    abortController.abort();
    await clock.advance(0);
    await loop;
  }
  onTestFinished(stop);
  function fireSchedule(): void {
    for (const callback of scheduleCallbacks) callback();
  }
  return { passCount: () => statuses.length, statuses, fireSchedule, stop };
}
