import type { Memos } from "../../core/model/base/memoize.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import type { SourceCache } from "../source/render/source-cache.ts";

/** How long the watches wait for the next run. It starts its own only after its first render. */
const KEEP_MS = 30_000;

/** Beyond this many restarts at once, the others start with nothing, because each kept run holds memory. */
const STACKS_MAX = 16;

interface KeptRun {
  readonly stopWatches: () => void;
  readonly workingSet: Memos;
  /** While it is kept, so are its parsed documents, which all stacks share. */
  readonly source: SourceCache;
}

/**
 * Saves work when a stack restarts with new settings, as a HelmRelease does for each change of its values.
 *
 * The next run takes over only what follows from content alone, such as digests. Watches just stay open: the next
 * run asks for them with its own account and limits, and needs no list for one that this account already has.
 */
export class KeptRuns {
  readonly #clock: ClockPort;
  readonly #kept = new Map<string, KeptRun>();

  constructor(clock: ClockPort) {
    this.#clock = clock;
  }

  keep({ cache, setup, source }: Reconciler): void {
    const { name } = setup.config;
    const watches = cache.detachWatches();
    if (watches.length === 0) return;
    this.release(name);
    const cancelTimer = this.#clock.after(KEEP_MS, () => this.release(name));
    function stopWatches(): void {
      cancelTimer();
      for (const watch of watches) watch.stop();
    }
    const { workingSet } = setup;
    this.#kept.set(name, { stopWatches, workingSet, source: source.renderOptions.cache });
    if (this.#kept.size > STACKS_MAX) this.release(name);
  }

  /** Call it before the next run does anything. */
  handOverTo({ setup, source }: Reconciler): void {
    const kept = this.#kept.get(setup.config.name);
    if (kept === undefined) return;
    setup.workingSet.continueFrom(kept.workingSet);
    source.renderOptions.cache.builder.continueFrom(kept.source.builder);
  }

  release(stack: string): void {
    this.#kept.get(stack)?.stopWatches();
    this.#kept.delete(stack);
  }

  releaseAll(): void {
    for (const stack of this.#kept.keys()) this.release(stack);
  }
}
