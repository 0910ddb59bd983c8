import { LRUCache } from "lru-cache";

const BASE_BYTES_MAX = 4 * 1024 * 1024;

interface Unpacked {
  readonly object: Uint8Array;
}

/**
 * The open packs of a Git folder, and the objects last unpacked from them. Git stores similar files as chains of up to 50
 * deltas. isomorphic-git reuses their bases only while it indexes a pack, and otherwise unpacks the whole chain for each file.
 */
export class PackCache {
  /**
   * The `cache` option of isomorphic-git's calls. The library keeps the packs here, in a map under
   * a private symbol.
   */
  readonly option: Record<symbol, unknown> = {};
  readonly #unpacked = new LRUCache<string, Unpacked>({
    maxSize: BASE_BYTES_MAX,
    sizeCalculation: ({ object }) => object.length + 1,
  });
  readonly #prepared = new WeakSet<Promise<unknown>>();

  /** Makes the packs that have been opened so far reuse delta bases. This sets private fields, so a test checks its effect. */
  async reuseBases(): Promise<void> {
    const packs = Object.getOwnPropertySymbols(this.option)
      .map((key) => this.option[key])
      .filter((each): each is Map<string, Promise<unknown>> => each instanceof Map)
      .flatMap((each) => [...each]);
    for (const [file, opening] of packs) {
      if (this.#prepared.has(opening)) continue;
      this.#prepared.add(opening);
      // The read that opened the pack reports its error.
      const pack = await opening.catch(() => undefined);
      Object.assign(pack ?? {}, { readDepth: Infinity, offsetCache: this.#byOffset(file) });
    }
  }

  #byOffset(file: string): object {
    return new Proxy(this.#unpacked, {
      get: (cache, offset: string) => cache.get(offset + file),
      set: (cache, offset: string, value: Unpacked) => Boolean(cache.set(offset + file, value)),
    });
  }
}
