import { LRUCache } from "lru-cache";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { CloneCache } from "../clones/cache.ts";
import type { CloneFolder } from "../clones/folder.ts";
import { CloneLimitError } from "../clones/limit-error.ts";
import { PackWriter } from "../clones/pack-writer.ts";
import { readCloneState, recordFetch } from "../clones/state.ts";
import { hasCommit } from "../store/commit-format.ts";
import { DamagedStoreError } from "../store/errors.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { type GitRef, peelRef } from "../store/refs.ts";
import { RefusalError } from "../transport/server-message.ts";
import { fetchPack, NO_FILES, type PackRequest, type PackResponse } from "./fetch.ts";
import type { Remote } from "./remote.ts";

/** New commits bring their small files, which saves most of them a second request. */
const SMALL_FILES = "blob:limit=65536";
/** What did not fit is not downloaded again for this long. */
const LIMIT_ERROR_TTL_MS = 600_000;

interface FetcherOptions {
  readonly remote: Remote;
  readonly folder: CloneFolder;
  readonly store: ObjectStore;
  readonly cache: CloneCache;
}

interface CommitRequest {
  readonly wants: readonly GitRef[];
  /** Without it, the server sends all history that the clone lacks. */
  readonly depth?: number;
  /** A lower limit than the disk's. Exceeding it is `too-large`. */
  readonly bytesMax?: number | undefined;
}

/** Fetches packs into a clone's folder, within the limits of its cache. */
export class Fetcher {
  readonly #options: FetcherOptions;
  readonly #limitErrors = new LRUCache<string, CloneLimitError>({
    max: 8,
    ttl: LIMIT_ERROR_TTL_MS,
  });

  constructor(options: FetcherOptions) {
    this.#options = options;
  }

  /**
   * Fetches commits with their trees. Their files come too only if the server has no filters.
   * @returns the commit of the first wanted ref.
   */
  async fetchCommits(request: CommitRequest): Promise<string> {
    const { folder, store } = this.#options;
    const hasGit = (await store.findGit()) !== undefined;
    const { generation, gitdir, usesFilters } = folder;
    const { tips, shallow, isPartial } = readCloneState(gitdir);
    const filter = request.depth === undefined ? SMALL_FILES : NO_FILES;
    let response: PackResponse;
    try {
      response = await this.download({
        ...request,
        filter: usesFilters ? filter : undefined,
        haves: tips.map(([, commit]) => commit),
        shallow,
        mayBeThin: hasGit && !isPartial,
      });
    } catch (error) {
      if (!(error instanceof RefusalError) || error.subject !== "filter" || !usesFilters) {
        throw error;
      }
      folder.usesFilters = false;
      return this.fetchCommits(request);
    }
    const [first = { ref: "", oid: "" }] = response.wants;
    const commit = await peelRef(store, first);
    if (!(await hasCommit(store, commit)) || folder.generation !== generation) {
      throw new DamagedStoreError(`commit ${commit} is missing after its fetch`);
    }
    await recordFetch(gitdir, { ...response, tips: [[first.ref || commit, commit]] });
    return commit;
  }

  /** Fetches trees or blobs. A tree comes without its files. */
  async fetchObjects(oids: readonly string[]): Promise<void> {
    const filter = this.#options.folder.usesFilters ? NO_FILES : undefined;
    await this.download({ wants: oids.map((oid) => ({ ref: "", oid })), filter });
  }

  /** Stores one pack, and records nothing about it. */
  async download(request: PackRequest & Pick<CommitRequest, "bytesMax">): Promise<PackResponse> {
    const { remote, folder, store, cache } = this.#options;
    const { url } = remote;
    const key = `${request.wants[0]?.oid} ${request.wants.length} ${request.depth}`;
    const limitError = this.#limitErrors.get(key);
    if (limitError !== undefined) throw limitError;
    await folder.ensureInitialized();
    folder.removeAbandonedPacks();
    const git = await store.findGit();
    const { gitdir, generation } = folder;
    await using writer = new PackWriter({ gitdir, url, git, watchMemory: cache.watchMemory });
    using download = cache.startDownload(folder, url);
    let bytes = 0;
    try {
      const response = await fetchPack(remote, request, async (chunk) => {
        bytes += chunk.length;
        if (bytes > (request.bytesMax ?? Infinity)) {
          const message = `${url}: the response is larger than ${request.bytesMax} bytes`;
          throw new SourceError("too-large", message);
        }
        download.add(chunk.length);
        await writer.write(chunk);
      });
      await writer.finish();
      folder.addPack(bytes);
      return response;
    } catch (error) {
      if (error instanceof CloneLimitError) this.#limitErrors.set(key, error);
      // Another ref, or another process with the same work folder, has cleared the clone.
      if (folder.generation === generation && !isMissingFile(error)) throw error;
      throw new DamagedStoreError("the clone was replaced during a fetch", { cause: error });
    }
  }

  /** Call it after freeing disk space. */
  forgetLimitErrors(): void {
    this.#limitErrors.clear();
  }
}

function isMissingFile(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ENOENT";
}
