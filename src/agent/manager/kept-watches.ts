import type { ClockPort } from "../../ports/clock-port.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";

/** How long the watches wait for the next run. It starts its own only after its first render. */
const KEEP_MS = 30_000;

/** Beyond this many restarts at once, the others list again, because each kept run holds memory. */
const STACKS_MAX = 16;

/**
 * Keeps the watches of a stack open while it restarts with new settings, as a HelmRelease does for each change
 * of its values. Nothing is handed over: the next run asks for its watches with its own account and limits, and
 * needs no list for one that this account already has open.
 */
export class KeptWatches {
  readonly #clock: ClockPort;
  readonly #kept = new Map<string, { readonly release: () => void; readonly parsed: unknown }>();

  constructor(clock: ClockPort) {
    this.#clock = clock;
  }

  /** @param parsed Is only held, so that the next run finds its documents in the cache. */
  keep(stack: string, watches: readonly ResourceWatch[], parsed?: unknown): void {
    if (watches.length === 0) return;
    this.release(stack);
    const cancelTimer = this.#clock.after(KEEP_MS, () => this.release(stack));
    function release(): void {
      cancelTimer();
      for (const watch of watches) watch.stop();
    }
    this.#kept.set(stack, { release, parsed });
    if (this.#kept.size > STACKS_MAX) this.release(stack);
  }

  release(stack: string): void {
    this.#kept.get(stack)?.release();
    this.#kept.delete(stack);
  }

  releaseAll(): void {
    for (const stack of this.#kept.keys()) this.release(stack);
  }
}
