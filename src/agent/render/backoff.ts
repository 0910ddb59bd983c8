import { LRUCache } from "lru-cache";
import { SourceError } from "../../core/base/errors.ts";
import { RenderError } from "../../core/render/error.ts";

const FIRST_DELAY_MS = 5_000;
const DELAY_MS_MAX = 300_000;
const FAILURES_MAX = 1_000;

interface Failure {
  readonly error: Error;
  readonly delayMs: number;
  readonly retryAtMs: number;
}

/** Repeats a recent error without repeating the work, so that passes do not hammer a registry or wait for a hung program. */
export class Backoff {
  readonly #failures = new LRUCache<string, Failure>({ max: FAILURES_MAX });

  async attempt<Result>(
    key: string,
    now: () => number,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const last = this.#failures.get(key);
    if (last !== undefined && now() < last.retryAtMs) throw last.error;
    try {
      const result = await work();
      this.#failures.delete(key);
      return result;
    } catch (error) {
      if (error instanceof RenderError || error instanceof SourceError) {
        const delayMs =
          last === undefined ? FIRST_DELAY_MS : Math.min(last.delayMs * 2, DELAY_MS_MAX);
        this.#failures.set(key, { error, delayMs, retryAtMs: now() + delayMs });
      }
      throw error;
    }
  }

  /** Epoch milliseconds at which the first of these errors expires. */
  retryAtMs(errors: readonly Error[]): number | undefined {
    if (errors.length === 0) return undefined;
    const failures = [...this.#failures.values()].filter(({ error }) => errors.includes(error));
    return failures.length === 0
      ? undefined
      : Math.min(...failures.map(({ retryAtMs }) => retryAtMs));
  }
}
