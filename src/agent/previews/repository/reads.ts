import { LRUCache } from "lru-cache";

/** Caches reads by key, and shares a running read between callers. Failures are not cached. */
export class SharedReads<Value> {
  readonly #reads: LRUCache<string, { readonly result: Promise<Value> }>;
  readonly #sizeOf: (value: Value) => number;

  /** @param sizeMax The maximum total size of the cached results, as measured by `sizeOf`. */
  constructor(sizeMax: number, sizeOf: (value: Value) => number) {
    this.#reads = new LRUCache({ maxSize: sizeMax });
    this.#sizeOf = sizeOf;
  }

  async get(key: string, read: () => Promise<Value>): Promise<Value> {
    const cached = this.#reads.get(key);
    if (cached !== undefined) return cached.result;
    const entry = { result: read() };
    this.#reads.set(key, entry, { size: 1 });
    try {
      // Add 1, because `LRUCache` rejects a size of 0.
      const size = this.#sizeOf(await entry.result) + 1;
      // Store a copy, because `LRUCache` updates the size only if the value is a different object.
      if (this.#reads.peek(key) === entry) this.#reads.set(key, { ...entry }, { size });
    } catch {
      if (this.#reads.peek(key) === entry) this.#reads.delete(key);
    }
    return entry.result;
  }

  delete(key: string): void {
    this.#reads.delete(key);
  }

  clear(): void {
    this.#reads.clear();
  }
}
