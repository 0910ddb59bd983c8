/** Wakes a loop. Firing is remembered while the loop is busy, and several firings count as one. */
export class Trigger {
  #hasFired = false;
  readonly #waiting: (() => void)[] = [];

  fire(): void {
    this.#hasFired = true;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  async wait(): Promise<void> {
    if (!this.#hasFired) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
    this.#hasFired = false;
  }
}
