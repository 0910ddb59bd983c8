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

  serveAll(): void {
    const all = this.#waiting;
    this.#waiting = [];
    for (const send of all) serveLateRequest(send);
  }
}

/** Serves a request whose sender is dead, and discards any API error. */
export function serveLateRequest(send: () => void): void {
  try {
    send();
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
  }
}
