import { LRUCache } from "lru-cache";
import type { RenderedFile } from "../../core/render/rendered-file.ts";

/** In characters of rendered text. Parsed objects live as long as their text and take several times as much. */
const TOTAL_SIZE_MAX = 96 * 2 ** 20;
const PATH_SIZE_MAX = 4 * 2 ** 20;
/** The active output and the one before it are kept even if they exceed the size for one path. */
const VERSIONS_MIN = 2;
const VERSIONS_MAX = 20;

/** Counted for each path, so that the total size also bounds their number. */
const PATH_OVERHEAD = 256;

interface Version<Value> {
  readonly key: string;
  readonly value: Value;
  readonly size: number;
}

/** The recently used versions of each file or build. */
export class VersionCache<Value> {
  readonly #sizeOf: (value: Value) => number;
  readonly #byPath = new LRUCache<string, readonly Version<Value>[]>({
    maxSize: TOTAL_SIZE_MAX,
    sizeCalculation: totalSize,
  });

  constructor(sizeOf: (value: Value) => number) {
    this.#sizeOf = sizeOf;
  }

  find(path: string, key: string): Value | undefined {
    const known = this.#byPath.get(path) ?? [];
    const version = known.find((each) => each.key === key);
    if (version !== undefined && version !== known[0]) this.set(path, key, version.value);
    return version?.value;
  }

  set(path: string, key: string, value: Value): Value {
    const others = (this.#byPath.get(path) ?? []).filter((each) => each.key !== key);
    const kept = [{ key, value, size: this.#sizeOf(value) }, ...others].slice(0, VERSIONS_MAX);
    while (kept.length > VERSIONS_MIN && totalSize(kept) > PATH_SIZE_MAX) kept.pop();
    this.#byPath.set(path, kept);
    return value;
  }

  async get(path: string, key: string, load: () => Promise<Value>): Promise<Value> {
    return this.find(path, key) ?? this.set(path, key, await load());
  }

  delete(path: string): void {
    this.#byPath.delete(path);
  }
}

export class RenderCache extends VersionCache<readonly RenderedFile[]> {
  constructor() {
    super((files) => files.reduce((sum, { text }) => sum + text.length, 0));
  }
}

function totalSize(versions: readonly Version<unknown>[]): number {
  return versions.reduce((sum, { size }) => sum + size, PATH_OVERHEAD);
}
