import { LRUCache } from "lru-cache";
import type { Variables } from "../../core/inputs/variables/substitution.ts";
import type { LeftOut, ParsedFile } from "../../core/manifest/manifest.ts";
import type { RenderedFile } from "../../core/render/rendered-file.ts";
import { Backoff } from "./backoff.ts";
import { RenderCache, VersionCache } from "./cache.ts";
import { DesiredStateBuilder } from "./desired-state.ts";

const FILES_MAX = 60_000;

/** What was parsed before: a new commit costs only the blobs that it changed. */
export interface SourceCache {
  readonly renders: RenderCache;
  readonly parsed: WeakMap<
    RenderedFile,
    { readonly variables: Variables | undefined; readonly result: ParsedFile }
  >;
  /** Plain files without variables, by path and blob id. */
  readonly blobs: VersionCache<{ readonly parsed: ParsedFile; readonly textLength: number }>;
  readonly builder: DesiredStateBuilder;
  readonly backoff: Backoff;
  /** What files that no renderer reads were found to be, by path and blob id. */
  readonly unread: LRUCache<string, readonly LeftOut[]>;
}

export function openSourceCache(): SourceCache {
  return {
    renders: new RenderCache(),
    parsed: new WeakMap(),
    backoff: new Backoff(),
    blobs: new VersionCache(({ textLength }) => textLength),
    builder: new DesiredStateBuilder(),
    // `max` would allocate room for all entries in advance, for every stack.
    unread: new LRUCache({ maxSize: FILES_MAX, sizeCalculation: () => 1 }),
  };
}
