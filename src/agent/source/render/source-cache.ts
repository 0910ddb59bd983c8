import { LRUCache } from "lru-cache";
import { CommonMetadataCache } from "../../../core/manifests/inputs/common-metadata.ts";
import type { Variables } from "../../../core/manifests/inputs/variables/substitution.ts";
import type { ParsedFile, ParsedManifest, SkippedInput } from "../../../core/manifests/manifest.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { type Backoff, nextAttemptAtMs } from "../../runtime/backoff.ts";
import { DeclarationCache } from "./declarations.ts";
import { DesiredStateBuilder } from "./desired-state.ts";
import { DocumentCache, type ParsedText } from "./documents.ts";
import { SelectionCache } from "./selection-cache.ts";

const CACHED_FILES_MAX = 60_000;

interface ParsedOutput extends ParsedText {
  readonly variables: Variables | undefined;
  /** Set for a result of `withoutText`. */
  readonly isFinal?: true;
}

/** Cached renders and parsed files, so that a new commit costs only the blobs that it changed. */
export interface SourceCache {
  readonly renders: RenderCache;
  /** Set if another cache shares `renders`, and parses them itself. */
  readonly keepsOutputs?: boolean;
  readonly parsed: WeakMap<RenderedFile, ParsedOutput>;
  readonly documents: DocumentCache;
  /** Unencrypted plain files without variables, by path and blob id. */
  readonly blobs: VersionCache<{
    readonly parsed: ParsedFile;
    readonly textLength: number;
    readonly hasSkipMarker: boolean;
  }>;
  readonly selection: SelectionCache;
  readonly builder: DesiredStateBuilder;
  readonly commonMetadata: CommonMetadataCache;
  readonly declarations: DeclarationCache;
  readonly failures: FailureCache;
  /** The results of inspecting files that no renderer reads, by path and blob id. */
  readonly inspectedFiles: LRUCache<string, readonly SkippedInput[]>;
  /** For a stack with `helm.chart`: whether a file contains Helm values, by blob id. */
  readonly valuesFiles: LRUCache<string, boolean>;
  /** The manifest for `createNamespace`, keyed by its metadata, so that each commit gets the same object. */
  readonly namespaces: Map<string, readonly ParsedManifest[]>;
}

/** All stacks share it, because a HelmRelease restarts with a new cache for each change of its values. */
const DOCUMENTS = new DocumentCache();

export function openSourceCache(): SourceCache {
  return {
    renders: new RenderCache(),
    parsed: new WeakMap(),
    documents: DOCUMENTS,
    failures: new FailureCache(),
    blobs: new VersionCache(({ textLength }) => textLength),
    namespaces: new Map(),
    selection: new SelectionCache(),
    builder: new DesiredStateBuilder(),
    commonMetadata: new CommonMetadataCache(),
    declarations: new DeclarationCache(),
    // Count with `maxSize`, because `max` would allocate room for all entries in advance, for every
    // stack.
    inspectedFiles: new LRUCache({ maxSize: CACHED_FILES_MAX, sizeCalculation: () => 1 }),
    valuesFiles: new LRUCache({ maxSize: CACHED_FILES_MAX, sizeCalculation: () => 1 }),
  };
}

/**
 * The size of each cache, in characters of the text that was parsed. The objects take up to several
 * times as much memory.
 */
const TOTAL_SIZE_MAX = 96 * 2 ** 20;
const SIZE_PER_PATH_MAX = 4 * 2 ** 20;
/** This many of a path's most recently used versions are kept even above `SIZE_PER_PATH_MAX`. */
const VERSIONS_MIN = 2;
const VERSIONS_MAX = 20;

/** The size that is added for each path, so that the total size also limits the number of paths. */
const PATH_OVERHEAD = 256;

interface Version<Value> {
  readonly key: string;
  readonly value: Value;
  readonly size: number;
}

/** The recently used versions of each file or build. */
class VersionCache<Value> {
  readonly #sizeOf: (value: Value) => number;
  readonly #byPath = new LRUCache<string, readonly Version<Value>[]>({
    maxSize: TOTAL_SIZE_MAX,
    sizeCalculation: totalSize,
  });

  constructor(sizeOf: (value: Value) => number) {
    this.#sizeOf = sizeOf;
  }

  get isEmpty(): boolean {
    return this.#byPath.size === 0;
  }

  find(path: string, key: string): Value | undefined {
    const versions = this.#byPath.get(path) ?? [];
    const version = versions.find((each) => each.key === key);
    if (version !== undefined && version !== versions[0]) {
      this.#byPath.set(path, [version, ...versions.filter((each) => each !== version)]);
    }
    return version?.value;
  }

  set(path: string, key: string, value: Value): Value {
    const otherVersions = (this.#byPath.get(path) ?? []).filter((each) => each.key !== key);
    const keptVersions = [{ key, value, size: this.#sizeOf(value) }, ...otherVersions].slice(
      0,
      VERSIONS_MAX,
    );
    while (keptVersions.length > VERSIONS_MIN && totalSize(keptVersions) > SIZE_PER_PATH_MAX) {
      keptVersions.pop();
    }
    this.#byPath.set(path, keptVersions);
    return value;
  }

  async get(path: string, key: string, load: () => Promise<Value>): Promise<Value> {
    return this.find(path, key) ?? this.set(path, key, await load());
  }

  /** Replaces each version of a path with an equivalent one. */
  update(path: string, change: (value: Value) => Value): void {
    const versions = this.#byPath
      .get(path)
      ?.map((each) => ({ ...each, value: change(each.value) }));
    if (versions !== undefined) this.#byPath.set(path, versions);
  }

  delete(path: string): void {
    this.#byPath.delete(path);
  }
}

export interface CachedRender {
  readonly files: readonly RenderedFile[];
  /** The APIs that the render's charts were given. */
  readonly apiVersions?: readonly string[] | undefined;
}

export class RenderCache extends VersionCache<CachedRender> {
  constructor() {
    super(({ files }) => files.reduce((sum, { text }) => sum + text.length, 0));
  }
}

function totalSize(versions: readonly Version<unknown>[]): number {
  return versions.reduce((sum, { size }) => sum + size, PATH_OVERHEAD);
}

const BACKOFF: Backoff = { firstMs: 5_000, maxMs: 300_000 };
const FAILURES_MAX = 1_000;

interface Failure {
  readonly error: Error;
  readonly count: number;
  readonly retryAtMs: number;
}

/**
 * Caches recent errors and rethrows them until their backoff ends, so that passes do not overload a
 * registry or wait for a hung program.
 */
class FailureCache {
  readonly #failures = new LRUCache<string, Failure>({
    maxSize: FAILURES_MAX,
    sizeCalculation: () => 1,
  });

  async attempt<Result>(
    key: string,
    now: () => number,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const lastFailure = this.#failures.get(key);
    if (lastFailure !== undefined && now() < lastFailure.retryAtMs) throw lastFailure.error;
    try {
      const result = await work();
      this.#failures.delete(key);
      return result;
    } catch (error) {
      if (error instanceof RenderError || error instanceof SourceError) {
        const count = (lastFailure?.count ?? 0) + 1;
        const retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: now(), count });
        this.#failures.set(key, { error, count, retryAtMs });
      }
      throw error;
    }
  }

  /** The earliest time at which the backoff of one of these errors ends. */
  retryAtMs(errors: readonly Error[]): number | undefined {
    const failures = [...this.#failures.values()].filter(({ error }) => errors.includes(error));
    return failures.length === 0
      ? undefined
      : Math.min(...failures.map(({ retryAtMs }) => retryAtMs));
  }
}
