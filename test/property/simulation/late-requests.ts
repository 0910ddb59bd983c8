import { ClusterError } from "../../../src/core/model/base/errors.ts";

/** Requests that a killed process had already sent. They arrive before the next process writes. */
export class LateRequests {
  #pendingSends: (() => void)[] = [];

  isEmpty(): boolean {
    return this.#pendingSends.length === 0;
  }

  add(send: () => void): void {
    this.#pendingSends.push(send);
  }

  serveAll(): void {
    const sends = this.#pendingSends;
    this.#pendingSends = [];
    for (const send of sends) serveLateRequest(send);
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
