import { LRUCache } from "lru-cache";
import type { RenderedFile } from "../../core/render/rendered-file.ts";

const PATHS_MAX = 60_000;
/** In characters of rendered text. Parsed objects live as long as their text and take several times as much. */
const TOTAL_SIZE_MAX = 96 * 2 ** 20;
const PATH_SIZE_MAX = 4 * 2 ** 20;
/** The active output and the one before it are kept even if they exceed the size for one path. */
const VERSIONS_MIN = 2;
const VERSIONS_MAX = 20;

interface Version {
  readonly key: string;
  readonly files: readonly RenderedFile[];
}

/** The recently used outputs of each file or build. */
export class RenderCache {
  readonly #byPath = new LRUCache<string, readonly Version[]>({
    max: PATHS_MAX,
    maxSize: TOTAL_SIZE_MAX,
    sizeCalculation: sizeOf,
  });

  async get(
    path: string,
    key: string,
    render: () => Promise<readonly RenderedFile[]>,
  ): Promise<readonly RenderedFile[]> {
    const known = this.#byPath.get(path) ?? [];
    const version = known.find((each) => each.key === key) ?? { key, files: await render() };
    if (version === known[0]) return version.files;
    const others = (this.#byPath.get(path) ?? []).filter((each) => each.key !== key);
    const kept = [version, ...others].slice(0, VERSIONS_MAX);
    while (kept.length > VERSIONS_MIN && sizeOf(kept) > PATH_SIZE_MAX) kept.pop();
    this.#byPath.set(path, kept);
    return version.files;
  }
}

function sizeOf(versions: readonly Version[]): number {
  return versions.flatMap(({ files }) => files).reduce((sum, { text }) => sum + text.length, 1);
}
