import type { ClockPort } from "../../ports/clock-port.ts";

/** Waits for the delay or the signal, whichever comes first. */
export async function pause(
  clock: ClockPort,
  delayMs: number,
  signal?: AbortSignal,
): Promise<void> {
  if (signal?.aborted === true) return;
  await new Promise<void>((resolve) => {
    function finish(): void {
      cancelTimer();
      signal?.removeEventListener("abort", finish);
      resolve();
    }
    const cancelTimer = clock.after(delayMs, finish);
    signal?.addEventListener("abort", finish, { once: true });
  });
}

/**
 * Waits for the work or the signal, whichever comes first. After an abort, the work continues and its
 * result is ignored.
 */
export async function untilAborted(work: Promise<unknown>, signal: AbortSignal): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    function finish(): void {
      signal.removeEventListener("abort", finish);
      resolve();
    }
    signal.addEventListener("abort", finish);
    work.catch(reject).then(finish, finish);
    if (signal.aborted) finish();
  });
}

/**
 * Runs the work until it ends, the time is up or the signal aborts. In the last two cases it returns
 * `undefined` at once, even if the work hangs, and aborts the signal that the work was given.
 */
export async function withDeadline<Result>(
  clock: ClockPort,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result | undefined> {
  // `AbortSignal.timeout` would not do: inside `AbortSignal.any`, it can be garbage-collected.
  const deadline = new AbortController();
  const expiry = pause(clock, timeoutMs, AbortSignal.any([signal, deadline.signal]));
  try {
    return await Promise.race([expiry.then(() => undefined), work(deadline.signal)]);
  } finally {
    deadline.abort();
  }
}

/** One pending callback. Setting it again replaces the earlier one. */
export class Timer {
  readonly #clock: ClockPort;
  #cancel: (() => void) | undefined;

  constructor(clock: ClockPort) {
    this.#clock = clock;
  }

  set(delayMs: number, callback: () => void): void {
    this.stop();
    this.#cancel = this.#clock.after(Math.max(0, delayMs), () => {
      // The callback may hold on to a whole plan.
      this.#cancel = undefined;
      callback();
    });
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }
}

/**
 * Returns a function that runs the callback at most once per interval. The first call runs it at
 * once. Any further calls within the interval cause a single run when the interval ends.
 */
export function throttle(timer: Timer, intervalMs: number, callback: () => void): () => void {
  let state: "idle" | "cooling-down" | "call-pending" = "idle";
  function run(): void {
    state = "cooling-down";
    timer.set(intervalMs, () => {
      if (state === "call-pending") run();
      else state = "idle";
    });
    callback();
  }
  return () => {
    if (state === "idle") run();
    else state = "call-pending";
  };
}
