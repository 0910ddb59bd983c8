import { LRUCache } from "lru-cache";
import type { Variables } from "../core/inputs/substitution.ts";
import type { LeftOut } from "../core/manifest/manifest.ts";
import type { ParsedFile } from "../core/manifest/written-manifest.ts";
import type { RenderedFile } from "../core/render/rendered-file.ts";
import { Backoff } from "./render/backoff.ts";

/** Parsed files kept at most; a repository with more is parsed again where it exceeds this. */
const FILES_MAX = 60_000;

/** Characters of rendered text kept at most. */
const TEXT_MAX = 64 * 2 ** 20;

/** What was parsed before: a new commit costs only the blobs that it changed. */
export interface SourceCache {
  /** By the key of the render job. */
  readonly renders: LRUCache<string, readonly RenderedFile[]>;
  readonly parsed: WeakMap<
    RenderedFile,
    { readonly variables: Variables | undefined; readonly result: ParsedFile }
  >;
  readonly backoff: Backoff;
  /** What files that no renderer reads were found to be, by path and blob id. */
  readonly unread: LRUCache<string, readonly LeftOut[]>;
}

export function openSourceCache(): SourceCache {
  return {
    renders: new LRUCache({
      max: FILES_MAX,
      maxSize: TEXT_MAX,
      sizeCalculation: (files) => files.reduce((sum, { text }) => sum + text.length, 1),
    }),
    parsed: new WeakMap(),
    backoff: new Backoff(),
    unread: new LRUCache({ max: FILES_MAX }),
  };
}
