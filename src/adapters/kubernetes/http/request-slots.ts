import pLimit, { type LimitFunction } from "p-limit";

const SLOW_MS = 1_000;
/** Bounds the connections to a server that answers nothing at all. */
const SLOW_REQUESTS_MAX = 128;

/** Limits concurrent requests. A slow request gives up its slot, so that hanging requests do not block the others. */
export class RequestSlots {
  readonly #limit: LimitFunction;
  readonly #concurrency: number;
  #slow = 0;

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
    this.#limit = pLimit(concurrency);
  }

  async run<Result>(send: () => Promise<Result>): Promise<Result> {
    return this.#limit(async () => {
      let isSlow = false;
      const timer = setTimeout(() => {
        isSlow = true;
        this.#countSlow(1);
      }, SLOW_MS).unref();
      try {
        return await send();
      } finally {
        clearTimeout(timer);
        if (isSlow) this.#countSlow(-1);
      }
    });
  }

  #countSlow(change: number): void {
    this.#slow += change;
    this.#limit.concurrency = this.#concurrency + Math.min(this.#slow, SLOW_REQUESTS_MAX);
  }
}
