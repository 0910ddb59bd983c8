/** Wakes a loop. Firing is remembered while the loop is busy, and several firings count as one. */
export class Trigger {
  #hasFired = false;
  readonly #waiters: (() => void)[] = [];

  fire(): void {
    this.#hasFired = true;
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  async wait(): Promise<void> {
    if (!this.#hasFired) {
      await new Promise<void>((resolve) => {
        this.#waiters.push(resolve);
      });
    }
    this.#hasFired = false;
  }
}
