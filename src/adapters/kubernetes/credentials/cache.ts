import type { Credentials } from "./credentials.ts";

/** A token file may change at any time; client-go looks as often. */
const TTL_MS = 60_000;

/** One load, under way or done. */
interface Loading {
  readonly promise: Promise<Credentials>;
  expiresAtMs: number;
  /** Once it is there. */
  credentials: Credentials | undefined;
}

/** Credentials that all requests share; loaded again when they expire, or after a minute. */
export class CredentialCache {
  readonly #closed = new AbortController();
  readonly #load: (signal: AbortSignal) => Promise<Credentials>;
  #current: Loading | undefined;

  constructor(load: (signal: AbortSignal) => Promise<Credentials>) {
    this.#load = load;
  }

  async get(): Promise<Credentials> {
    if (this.#current === undefined || Date.now() > this.#current.expiresAtMs) {
      this.#current = {
        promise: this.#load(this.#closed.signal),
        expiresAtMs: Infinity,
        credentials: undefined,
      };
    }
    const loading = this.#current;
    if (loading.credentials !== undefined) return loading.credentials;
    try {
      loading.credentials = await loading.promise;
      loading.expiresAtMs = loading.credentials.expiresAtMs ?? Date.now() + TTL_MS;
      return loading.credentials;
    } catch (error) {
      // A failure is not kept: the next request tries again.
      if (this.#current === loading) this.#current = undefined;
      throw error;
    }
  }

  /** Stops a credential plugin that is still running. */
  close(): void {
    this.#closed.abort();
  }

  /** Forgets the credentials that were refused, unless others have come meanwhile. */
  drop(refused: Credentials): void {
    if (this.#current?.credentials === refused) this.#current = undefined;
  }
}
