import type { PassOutcome } from "./reconciler.ts";

/** The pause between passes, which merges a burst of events. */
const PAUSE_MS = 20;

/** The pause while another client keeps writing against us. */
const CONTENDED_PAUSE_MS = 1_000;

/** Passes in a row that may lose every race before they slow down. */
const FUTILE_PASSES_MAX = 5;

const FUTILE_DELAY_MS_MAX = 10_000;

/** Passes per window that may do nothing but repeat earlier reverts before they slow down. */
const REPEATS_MAX = 60;

const WINDOW_MS = 60_000;

/** Slows the loop down in a fight. Edits of many different objects are all reverted at full speed. */
export class PassRateLimit {
  /** Oldest first. */
  readonly #revertedAtMs = new Map<string, number>();
  #repeatsAtMs: readonly number[] = [];
  #futilePasses = 0;

  get pauseMs(): number {
    return this.#repeatsAtMs.length > REPEATS_MAX || this.#futilePasses > FUTILE_PASSES_MAX
      ? CONTENDED_PAUSE_MS
      : PAUSE_MS;
  }

  /** The delay for a pass that the previous one requested. */
  get requeueDelayMs(): number {
    return Math.min(
      Math.max(0, this.#futilePasses - FUTILE_PASSES_MAX) * CONTENDED_PAUSE_MS,
      FUTILE_DELAY_MS_MAX,
    );
  }

  note({ steps, requeues }: Pick<PassOutcome, "steps" | "requeues">, nowMs: number): void {
    const written = steps.filter(({ kind }) => kind === "written");
    this.#futilePasses = requeues && written.length === 0 ? this.#futilePasses + 1 : 0;
    for (const [id, atMs] of this.#revertedAtMs) {
      if (nowMs - atMs < WINDOW_MS) break;
      this.#revertedAtMs.delete(id);
    }
    const reverts = written.filter(({ why }) => why === "revert");
    const isRepeat =
      written.length > 0 &&
      steps.every(({ why }) => why === "revert" || why === "answer") &&
      reverts.every(({ id }) => this.#revertedAtMs.has(id));
    for (const { id } of reverts) {
      this.#revertedAtMs.delete(id);
      this.#revertedAtMs.set(id, nowMs);
    }
    this.#repeatsAtMs = [...this.#repeatsAtMs, ...(isRepeat ? [nowMs] : [])].filter(
      (atMs) => nowMs - atMs < WINDOW_MS,
    );
  }
}
