import type { ClockPort } from "../../ports/clock-port.ts";
import { pause, untilAborted } from "../runtime/timers.ts";

/** How long a parent waits for them. It also delays a revert of the parent's own objects. */
const WAIT_MS_MAX = 500;

/** The children that were given a commit, until each has a pass that needs no other at once. */
export class WokenChildren {
  readonly #names = new Set<string>();
  #wait: AbortController | undefined;

  add(name: string): void {
    this.#names.add(name);
  }

  delete(name: string): void {
    this.#names.delete(name);
    if (this.#names.size === 0) this.#wait?.abort();
  }

  /** Resolves when none is left, or after `WAIT_MS_MAX`. Calls must not overlap. */
  async wait(clock: ClockPort, signal: AbortSignal): Promise<void> {
    if (this.#names.size === 0) return;
    this.#wait = new AbortController();
    await untilAborted(pause(clock, WAIT_MS_MAX, this.#wait.signal), signal);
    this.#wait.abort();
    this.#names.clear();
  }
}
