import { LRUCache } from "lru-cache";

const UNPACKED_BYTES_MAX = 4 * 1024 * 1024;

interface UnpackedObject {
  readonly object: Uint8Array;
}

/**
 * The open packs of a Git folder, and a cache of their recently unpacked objects. Git stores
 * similar files as chains of up to 50 deltas. isomorphic-git caches delta bases only while it
 * indexes a pack, so without this cache it would unpack the whole chain for each file.
 */
export class PackCache {
  /**
   * The `cache` option of isomorphic-git's calls. The library keeps the packs here, in a map under
   * a private symbol.
   */
  readonly option: Record<symbol, unknown> = {};
  readonly #unpackedObjects = new LRUCache<string, UnpackedObject>({
    maxSize: UNPACKED_BYTES_MAX,
    sizeCalculation: ({ object }) => object.length + 1,
  });
  readonly #patchedPacks = new WeakSet<Promise<unknown>>();

  /**
   * Makes the open packs keep unpacked objects in this cache, for reuse as delta bases. This sets
   * private fields of isomorphic-git, so a test checks its effect.
   */
  async enableDeltaBaseCache(): Promise<void> {
    const packs = Object.getOwnPropertySymbols(this.option)
      .map((key) => this.option[key])
      .filter((value): value is Map<string, Promise<unknown>> => value instanceof Map)
      .flatMap((packsByFile) => [...packsByFile]);
    for (const [file, packPromise] of packs) {
      if (this.#patchedPacks.has(packPromise)) continue;
      this.#patchedPacks.add(packPromise);
      // An error is ignored here, because the read that opened the pack throws it.
      const pack = await packPromise.catch(() => undefined);
      // isomorphic-git writes to `offsetCache` only while `readDepth` is above 3.
      Object.assign(pack ?? {}, { readDepth: Infinity, offsetCache: this.#offsetCacheFor(file) });
    }
  }

  /** A view of the shared cache for isomorphic-git: one pack's objects, indexed by offset. */
  #offsetCacheFor(file: string): object {
    return new Proxy(this.#unpackedObjects, {
      get: (cache, offset: string) => cache.get(offset + file),
      set(cache, offset: string, value: UnpackedObject) {
        // A small Buffer is a slice of Node's pool, and would keep 8 KiB of it. A copy does not.
        const object = Buffer.from(new Uint8Array(value.object).buffer);
        return Boolean(cache.set(offset + file, { ...value, object }));
      },
    });
  }
}
