import { LRUCache } from "lru-cache";
import { checkFileSize } from "../files/file-content.ts";
import type { ObjectStore } from "./object-store.ts";

const CACHED_BYTES_MAX = 64 * 1024 * 1024;

/** Reads blobs, the recent ones from memory. */
export class BlobReader {
  readonly #store: ObjectStore;
  readonly #recent = new LRUCache<string, Uint8Array>({
    maxSize: CACHED_BYTES_MAX,
    sizeCalculation: (bytes) => bytes.length + 1,
  });

  constructor(store: ObjectStore) {
    this.#store = store;
  }

  /** @throws {SourceError} `too-large` over 128 MiB. */
  async readBytes(blob: string): Promise<Uint8Array> {
    const known = this.#recent.get(blob);
    if (known !== undefined) return known;
    const stored = await this.#store.read(blob, "blob");
    checkFileSize(stored.length);
    // Copied, because a view would keep its whole backing buffer in the cache.
    const bytes = new Uint8Array(stored);
    this.#recent.set(blob, bytes);
    return bytes;
  }
}
