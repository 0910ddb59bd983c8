/** A pause is at most this long, divided by the number of pages that wait. */
const PAUSES_MS_MAX = 5_000;

/**
 * Lets the open pages render one at a time. After each it pauses nine times as long as that took,
 * so that all of them together leave about 90% of the time for passes.
 */
export class FrameQueue {
  readonly #now: () => number;
  readonly #waiting = new Set<() => void>();
  #isPausing = false;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** A function that already waits keeps its place. */
  add(render: () => void): void {
    this.#waiting.add(render);
    if (!this.#isPausing) this.#renderNext();
  }

  delete(render: () => void): void {
    this.#waiting.delete(render);
  }

  #renderNext(): void {
    const [render] = this.#waiting;
    this.#isPausing = render !== undefined;
    if (render === undefined) return;
    const pauseMsMax = PAUSES_MS_MAX / this.#waiting.size;
    this.#waiting.delete(render);
    const startedAtMs = this.#now();
    try {
      render();
    } finally {
      const pauseMs = Math.min(Math.max(0, this.#now() - startedAtMs) * 9, pauseMsMax);
      setTimeout(() => this.#renderNext(), pauseMs).unref();
    }
  }
}
