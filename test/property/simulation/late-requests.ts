import { ClusterError } from "../../../src/core/model/base/errors.ts";

/** Requests that a killed process had already sent. They arrive before the next process writes. */
export class LateRequests {
  #waiting: (() => void)[] = [];

  isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  add(send: () => void): void {
    this.#waiting.push(send);
  }

  arrive(): void {
    const all = this.#waiting;
    this.#waiting = [];
    for (const send of all) serveLateRequests(send);
  }
}

/** Serves a request whose sender is dead, and discards any API error. */
export function serveLateRequests(send: () => void): void {
  try {
    send();
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
  }
}
