import type { Credentials } from "./credentials.ts";

/**
 * How long credentials without an expiry are cached. As in client-go, the time is short, because a
 * token file may be rotated at any time.
 */
const TTL_MS = 60_000;

/** A load that is in progress or finished. */
interface CacheEntry {
  readonly promise: Promise<Credentials>;
  expiresAtMs: number;
  /** Set when the load has succeeded. */
  credentials?: Credentials;
}

/**
 * Credentials that all requests share. They are loaded again when they expire, or after a minute if
 * they have no `expiresAtMs`.
 */
export class CredentialCache {
  readonly #closeController = new AbortController();
  readonly #load: (signal: AbortSignal) => Promise<Credentials>;
  #current: CacheEntry | undefined;

  constructor(load: (signal: AbortSignal) => Promise<Credentials>) {
    this.#load = load;
  }

  async get(): Promise<Credentials> {
    if (this.#current === undefined || Date.now() > this.#current.expiresAtMs) {
      this.#current = { promise: this.#load(this.#closeController.signal), expiresAtMs: Infinity };
    }
    const entry = this.#current;
    if (entry.credentials !== undefined) return entry.credentials;
    try {
      entry.credentials = await entry.promise;
      entry.expiresAtMs = entry.credentials.expiresAtMs ?? Date.now() + TTL_MS;
      return entry.credentials;
    } catch (error) {
      // Failures are not cached, so the next request tries again.
      if (this.#current === entry) this.#current = undefined;
      throw error;
    }
  }

  /** Stops a credential plugin that is still running. */
  close(): void {
    this.#closeController.abort();
  }

  /** Forgets rejected credentials, unless they have already been replaced. */
  drop(rejected: Credentials): void {
    if (this.#current?.credentials === rejected) this.#current = undefined;
  }
}
