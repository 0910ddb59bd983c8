import { LRUCache } from "lru-cache";
import {
  ancestorsOf,
  normalizeFolder,
  type TreeEntry,
} from "../../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { CommitHistory, CommitRelation } from "../../../ports/source-port.ts";
import { relateCommits } from "./ancestry.ts";
import { type GitCommit, parseGitCommit } from "./commit-format.ts";
import { DamagedStoreError } from "./errors.ts";
import type { ObjectStore } from "./object-store.ts";
import { TreeReader } from "./tree-reader.ts";

/**
 * The size of the blob cache. It serves the files that charts and kustomizations read at every
 * commit; parsed files are cached elsewhere.
 */
const CACHED_BYTES_MAX = 16 * 1024 * 1024;
const ANCESTORS_MAX = 10_000;
const HISTORY_MAX = 500;

/**
 * Reads commits, trees and blobs of one object store. Throws `DamagedStoreError` for a missing
 * object.
 */
export class CommitReader {
  readonly store: ObjectStore;
  readonly #trees: TreeReader;
  readonly #blobs = new LRUCache<string, Uint8Array>({
    maxSize: CACHED_BYTES_MAX,
    sizeCalculation: (bytes) => bytes.length + 1,
  });
  /**
   * A short-lived cache. Loading a revision reads its commit several times, and all children of a
   * stack read the same commit.
   */
  readonly #commits = new LRUCache<string, GitCommit>({ max: 4, ttl: 1_000 });
  /**
   * Caches each commit's parents, because after a failover every child stack searches the same
   * history for its recorded commit.
   */
  readonly #parents = new LRUCache<string, readonly string[]>({
    maxSize: 1_000,
    sizeCalculation: () => 1,
  });

  constructor(store: ObjectStore) {
    this.store = store;
    this.#trees = new TreeReader(store, (oid) => this.#blobs.delete(oid));
  }

  /** Reads a commit, or returns `undefined` if the store does not have it. */
  async findCommit(id: string): Promise<GitCommit | undefined> {
    const found = await this.store.find(id);
    if (found === undefined) return undefined;
    const commit = found.type === "commit" ? parseGitCommit(found.bytes) : undefined;
    if (commit === undefined) throw new DamagedStoreError(`${id} is not a commit`);
    return commit;
  }

  async readCommit(id: string): Promise<GitCommit> {
    const cached = this.#commits.get(id);
    if (cached !== undefined) return cached;
    const commit = await this.findCommit(id);
    if (commit === undefined) {
      throw new DamagedStoreError(`commit ${id} is missing in ${this.store.gitdir}`);
    }
    this.#commits.set(id, commit);
    return commit;
  }

  /**
   * The entries at or below `path`, or the submodule that it is in. Throws `not-found` when the commit has
   * no such path.
   */
  async readTree(id: string, path: string): Promise<readonly TreeEntry[]> {
    const { tree } = await this.readCommit(id);
    const found = await this.#trees.find(tree, path);
    if (found === undefined) {
      for (const folder of ancestorsOf(normalizeFolder(path))) {
        const above = await this.#trees.find(tree, folder);
        if (above?.kind === "submodule") {
          return [{ path: folder, kind: above.kind, oid: above.oid }];
        }
      }
      throw new SourceError(
        "not-found",
        `commit ${id} has no folder or file ${path}: check source.path of the stack`,
      );
    }
    const { kind, oid } = found;
    const location = { oid, path: normalizeFolder(path) };
    return kind === "folder" ? await this.#trees.list(location) : [{ ...location, kind }];
  }

  async findFile(id: string, path: string): Promise<TreeEntry | undefined> {
    const found = await this.#trees.find((await this.readCommit(id)).tree, path);
    return found?.kind === "file" ? { path, kind: "file", oid: found.oid } : undefined;
  }

  /** @throws {SourceError} `too-large` over 128 MiB. */
  async readBytes(blobId: string): Promise<Uint8Array> {
    const cachedBytes = this.#blobs.get(blobId);
    if (cachedBytes !== undefined) return cachedBytes;
    const stored = await this.store.read(blobId, "blob");
    // Copied, because a view would keep its whole backing buffer in the cache.
    const bytes = new Uint8Array(stored);
    this.#blobs.set(blobId, bytes);
    return bytes;
  }

  /** The commit and its nearest ancestors, as far as the store has them. */
  async listAncestors(commit: string | undefined): Promise<Set<string>> {
    const found = new Set(commit === undefined ? [] : [commit]);
    for (const id of found) {
      if (found.size > ANCESTORS_MAX) break;
      for (const parent of (await this.findCommit(id))?.parents ?? []) found.add(parent);
    }
    return found;
  }

  /**
   * The newest commits that lead to `tip`. The walk goes by time, so that the long history behind a merged
   * branch does not displace recent commits.
   */
  async readHistory(
    tip: string,
  ): Promise<Pick<CommitHistory, "commits"> & { readonly isShallow: boolean }> {
    const commits: CommitHistory["commits"][number][] = [];
    const open = [{ id: tip, ...(await this.readCommit(tip)) }];
    const seen = new Set([tip]);
    let isShallow = false;
    for (let next = open.shift(); next && commits.length < HISTORY_MAX; next = open.shift()) {
      commits.push(next);
      for (const id of next.parents.filter((each) => !seen.has(each))) {
        seen.add(id);
        const parent = await this.findCommit(id);
        if (parent === undefined) isShallow = true;
        else open.push({ id, ...parent });
      }
      open.sort((a, b) => b.committedAtMs - a.committedAtMs);
    }
    return { commits, isShallow };
  }

  async relate(commit: string, other: string): Promise<CommitRelation> {
    return relateCommits(commit, other, async (id) => {
      const parents = this.#parents.get(id) ?? (await this.findCommit(id))?.parents;
      this.#parents.set(id, parents);
      return parents;
    });
  }
}
