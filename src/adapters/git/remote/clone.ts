import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { addRemote, Errors, fetch as fetchPack, init } from "isomorphic-git";
import { LRUCache } from "lru-cache";
import pLimit from "p-limit";
import { followsBranch, type SourceRef } from "../../../core/config/git/ref.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { translateFileError } from "../../files/errors.ts";
import { atomicFs } from "../store/atomic-fs.ts";
import {
  countPacks,
  hasTooManyLooseObjects,
  largestPackBytes,
  removeAbandonedFolders,
} from "../store/clone-folder.ts";
import { hasCommit } from "../store/commit-format.ts";
import type { WrittenCommit } from "../store/commit-writer.ts";
import { DamagedStoreError, ObjectStore } from "../store/object-store.ts";
import {
  findRef,
  type GitRef,
  HEADS,
  missingRefError,
  peelRef,
  readCommitTimeIn,
  TAGS,
} from "../store/refs.ts";
import { expandCommit, shortCommitOf } from "../store/short-commit.ts";
import { type GitTransport, isomorphicGitUrl } from "../transport/transport.ts";
import {
  findRemoteDefaultBranch,
  findRemoteTip,
  listRemoteRefs,
  openRemote,
  type Remote,
  withHeadSymref,
} from "./advertised-refs.ts";
import { DefaultBranch } from "./default-branch.ts";
import { translateGitError } from "./errors.ts";
import type { GitLimits } from "./limits.ts";
import { pushCommit } from "./push.ts";

const REMOTE = "origin";
/**
 * With more packs than this, the clone is replaced. isomorphic-git never repacks, and searches
 * every pack for each object.
 */
const PACKS_MAX = 256;
/** The history depths at which to search for a commit that the server does not serve by its id. */
const FETCH_DEPTHS: readonly number[] = [50, 500, 5_000];
/** Added to the size of the clone's largest pack, to give the limit for a fetch of history. */
const HISTORY_MARGIN_BYTES = 4 * 1024 * 1024;
const COMMIT_TIMES_MAX = 1_000;

/** One branch, tag or commit of a remote repository, and where its clone lives. */
interface CloneOptions {
  readonly url: string;
  readonly ref: SourceRef;
  readonly gitdir: string;
  readonly transport: GitTransport;
  readonly limits: GitLimits;
}

/**
 * A bare, shallow clone that runs one network operation at a time. It is only a cache: it is
 * replaced when it is damaged.
 */
export class RemoteClone {
  readonly store: ObjectStore;
  readonly defaultBranch: DefaultBranch;
  readonly #options: CloneOptions;
  readonly #remote: Remote;
  readonly #queue = pLimit(1);
  /** Fetches of history enter `#queue` one at a time, so that a poll for the tip waits for at most one. */
  readonly #historyQueue = pLimit(1);
  /**
   * Incremented for each new clone, so that two readers of a damaged clone replace it only once.
   */
  #generation = 0;
  #fetchedDepth = 0;
  /**
   * Set by a push, whose commit leaves loose objects. It starts as true, because an earlier process
   * may have pushed from this clone.
   */
  #mayHaveNewLooseObjects = true;
  /**
   * The last tip that was found. Unless the source follows a branch, there may be no
   * remote-tracking ref, so a fetch offers this commit as the base for an incremental download.
   */
  #lastTip: string | undefined;
  /** The times of the commits of tags, by the tag's object id. */
  readonly #commitTimes = new LRUCache<string, number>({ max: COMMIT_TIMES_MAX });
  /** The remote's refs when a short commit id was last searched for in vain. */
  #searchedRefs = "";

  constructor(options: CloneOptions) {
    this.#options = options;
    this.#remote = openRemote(options.url, options.transport, options.limits);
    this.store = new ObjectStore(options.gitdir);
    this.defaultBranch = new DefaultBranch(`${options.gitdir}.head`, async () =>
      this.#exclusively(async () => findRemoteDefaultBranch(this.#remote)),
    );
  }

  /**
   * The commit of the branch or tag, fetched unless the clone has it. `undefined` if the remote has
   * no such ref.
   */
  async findAndFetchTip(): Promise<string | undefined> {
    const { gitdir, ref } = this.#options;
    if (ref.commit !== undefined) {
      await this.withRepair(this.fetchCommit.bind(this, ref.commit));
      return ref.commit;
    }
    const tip = await this.#exclusively(async () => {
      const found = await this.#findRemoteRef();
      if (found === undefined) return undefined;
      const needsNewClone = this.#mayHaveNewLooseObjects && (await hasTooManyLooseObjects(gitdir));
      this.#mayHaveNewLooseObjects = false;
      this.#lastTip = needsNewClone
        ? await this.#reclone(found.ref)
        : ((await this.#localCommitOf(found)) ?? (await this.#fetchTip(found.ref)));
      return this.#lastTip;
    });
    await this.defaultBranch.refresh();
    const prefix = shortCommitOf(ref.revision);
    if (tip !== undefined || prefix === undefined) return tip;
    return await this.withRepair(async () =>
      this.#exclusively(async () => this.#findShortCommit(prefix)),
    );
  }

  async buildMissingRefError(): Promise<SourceError> {
    const { url, ref } = this.#options;
    // Protocol version 1, because a SHA-256 repository sends nothing at all in version 2.
    return await this.#exclusively(async () =>
      missingRefError(url, ref, async (prefix) => listRemoteRefs(this.#remote, prefix, 1)),
    );
  }

  /**
   * Runs `work`. If the clone is damaged, clones again and retries once.
   *
   * @throws {SourceError} `unreachable` if the new clone is damaged too.
   */
  async withRepair<Result>(work: () => Promise<Result>): Promise<Result> {
    const generation = this.#generation;
    const { gitdir, url } = this.#options;
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof DamagedStoreError)) throw translateFileError(error, gitdir);
        const message = `${url}: a fresh clone is incomplete: ${error.message}`;
        if (isRetry) throw new SourceError("unreachable", message, error);
      }
      await this.#exclusively(async () => {
        if (this.#generation === generation) await this.#repair();
      });
    }
  }

  /**
   * Fetches a commit unless the clone has it. Throws `lost-commit` if the remote does not have it
   * either.
   */
  async fetchCommit(commit: string): Promise<void> {
    await this.#fetchHistory(async () => this.#fetchCommitWithFallbacks(commit));
  }

  /**
   * Fetches history to the depth `FETCH_DEPTHS[1]`. Returns false if the clone is already that
   * deep, the ref is missing, or the history is too large.
   */
  async deepen(): Promise<boolean> {
    return await this.#fetchHistory(async () => {
      const depth = FETCH_DEPTHS[1] ?? 0;
      const found = this.#fetchedDepth < depth ? await this.#findRemoteRef() : undefined;
      if (found === undefined) return false;
      try {
        await this.#deepenTo(found.ref, depth, await this.#historyBytesMax());
        return true;
      } catch (error) {
        if (isTooLarge(error)) return false;
        throw error;
      }
    });
  }

  /** The tip of another branch, without fetching it. */
  async findTipOfBranch(branch: string): Promise<string | undefined> {
    return await this.#exclusively(async () => await findRemoteTip(this.#remote, branch));
  }

  /** Fetches a commit by its id. Returns false if the server refuses, or is unreachable. */
  async tryFetch(commit: string): Promise<boolean> {
    return await this.#exclusively(
      async () => (await this.#hasCommit(commit)) || this.#tryFetchById(commit),
    );
  }

  /**
   * Pushes a commit to `branch`, which defaults to the clone's branch. The remote must already have
   * the commit's parent. Returns false if the branch has moved.
   */
  async push(push: {
    readonly commit: WrittenCommit;
    /** The branch's expected tip, or `undefined` if it must not exist. */
    readonly expected: string | undefined;
    readonly branch?: string;
  }): Promise<boolean> {
    const { ref, gitdir } = this.#options;
    return await this.#exclusively(async () => {
      this.#mayHaveNewLooseObjects = true;
      const { cache } = this.store;
      return await pushCommit({ ...this.#remote, branch: ref.branch, ...push, gitdir, cache });
    });
  }

  /** Creates an empty clone if there is none, for the first commit of a new branch. */
  async ensureInitialized(): Promise<void> {
    await this.#exclusively(async () => this.#initializeIfMissing());
  }

  async close(): Promise<void> {
    await this.#options.transport.close();
  }

  async #exclusively<Result>(work: () => Promise<Result>): Promise<Result> {
    return await this.#queue(async () => {
      try {
        return await work();
      } catch (error) {
        throw translateGitError(translateFileError(error, this.#options.gitdir), this.#remote);
      } finally {
        await this.#options.transport.release?.();
      }
    });
  }

  async #fetchHistory<Result>(work: () => Promise<Result>): Promise<Result> {
    return await this.#historyQueue(async () => this.#exclusively(work));
  }

  async #findRemoteRef(): Promise<GitRef | undefined> {
    return await findRef(
      this.#options.ref,
      async (prefix) => listRemoteRefs(this.#remote, prefix),
      async (tag) => this.#commitTimes.get(tag.oid) ?? this.#fetchCommitTime(tag),
    );
  }

  async #fetchCommitTime(tag: GitRef): Promise<number> {
    const commit = (await this.#localCommitOf(tag)) ?? (await this.#fetchTip(tag.ref));
    const timeMs = await readCommitTimeIn(this.store, commit);
    this.#commitTimes.set(tag.oid, timeMs);
    return timeMs;
  }

  /** A server finds commits only by their full id, so this searches the history of all refs. */
  async #findShortCommit(prefix: string): Promise<string | undefined> {
    if (this.#lastTip?.startsWith(prefix) === true) return this.#lastTip;
    await this.#initializeIfMissing();
    let commit = await expandCommit(this.store, prefix);
    if (commit === undefined) {
      const refs = [
        ...(await listRemoteRefs(this.#remote, HEADS)),
        ...(await listRemoteRefs(this.#remote, TAGS)),
      ];
      const [state, remoteRef] = [JSON.stringify(refs), refs[0]?.ref];
      if (remoteRef === undefined || state === this.#searchedRefs) return undefined;
      for (const depth of FETCH_DEPTHS) {
        await this.#fetch({ remoteRef, depth, allRefs: true });
        commit = await expandCommit(this.store, prefix);
        if (commit !== undefined) break;
      }
      if (commit === undefined) this.#searchedRefs = state;
    }
    this.#lastTip = commit;
    return commit;
  }

  /** The commit that a ref points to, or `undefined` if the clone does not have it yet. */
  async #localCommitOf(ref: GitRef): Promise<string | undefined> {
    const commit = ref.peeled ?? (await peelRef(this.store, ref).catch(ignoreDamage));
    return commit !== undefined && (await this.#hasCommit(commit)) ? commit : undefined;
  }

  async #fetchTip(remoteRef: string): Promise<string> {
    const packCount = await countPacks(this.#options.gitdir);
    if (packCount === 0 || packCount > PACKS_MAX) return await this.#reclone(remoteRef);
    try {
      // A fetch with a depth makes the server send all of the commit's files. So set a depth only
      // if the clone has no earlier commit to use as the base of an incremental download.
      const fetchLimits =
        remoteRef.startsWith(HEADS) || this.#lastTip !== undefined
          ? { bytesMax: await this.#historyBytesMax() }
          : { depth: 1 };
      const fetched = await this.#fetch({ remoteRef, ...fetchLimits });
      const tip = fetched && (await this.#localCommitOf(fetched));
      if (tip !== undefined) return tip;
    } catch (error) {
      if (!isTooLarge(error) && !(error instanceof DamagedStoreError)) throw error;
    }
    return await this.#reclone(remoteRef);
  }

  /**
   * The download limit for a fetch of history. Beyond it, a new clone is cheaper. A fetch can
   * exceed the limit if a commit merges a branch that began before our shallow history, because the
   * server then sends all older history.
   */
  async #historyBytesMax(): Promise<number> {
    const { gitdir, limits } = this.#options;
    return Math.min(limits.fetchBytesMax, HISTORY_MARGIN_BYTES + (await largestPackBytes(gitdir)));
  }

  /**
   * Fetches a commit by its id. Not every server allows that, so the fallbacks are an annotated tag
   * that points to the commit, and then the history of our ref.
   */
  async #fetchCommitWithFallbacks(commit: string): Promise<void> {
    if (await this.#hasCommit(commit)) return;
    await this.#initializeIfMissing();
    if (await this.#tryFetchById(commit)) return;
    const tag = (await listRemoteRefs(this.#remote, TAGS)).find(({ peeled }) => peeled === commit);
    if (tag !== undefined) await this.#fetch({ remoteRef: tag.ref, depth: 1 });
    if (await this.#hasCommit(commit)) return;
    const found = await this.#findRemoteRef();
    if (found !== undefined) {
      // If the ref has moved since the last deep fetch, its history must be searched again.
      if ((await this.#localCommitOf(found)) === undefined) this.#fetchedDepth = 0;
      for (const depth of FETCH_DEPTHS) {
        await this.#deepenTo(found.ref, depth);
        if (await this.#hasCommit(commit)) return;
      }
    }
    // The first fetch by id may have failed only because of a brief outage.
    if (await this.#tryFetchById(commit)) return;
    const searchedSuffix =
      found === undefined ? "" : ` or in the last ${this.#fetchedDepth} commits of ${found.ref}`;
    throw new SourceError(
      "lost-commit",
      `${this.#options.url}: commit ${commit} was not found by its SHA${searchedSuffix}`,
    );
  }

  /** Replaces a damaged clone. */
  async #repair(): Promise<void> {
    const { ref, gitdir } = this.#options;
    if (followsBranch(ref) && ref.mayBeTag !== true) {
      await this.#reclone(HEADS + ref.branch);
      return;
    }
    await rm(gitdir, { recursive: true, force: true });
    await this.#initialize(gitdir);
    this.#resetForNewClone();
    const tip = ref.commit ?? this.#lastTip;
    if (tip !== undefined) await this.#fetchCommitWithFallbacks(tip);
  }

  #resetForNewClone(): void {
    this.store.dropCache();
    this.#generation += 1;
    this.#fetchedDepth = 1;
  }

  /**
   * Clones into a new folder and then replaces the old clone, so that a crash leaves no partial
   * clone in its place.
   */
  async #reclone(remoteRef: string): Promise<string> {
    const { gitdir, url } = this.#options;
    await removeAbandonedFolders(gitdir);
    const newGitdir = `${gitdir}.new-${randomUUID()}`;
    try {
      await this.#initialize(newGitdir);
      const fetched = await this.#fetch({ gitdir: newGitdir, remoteRef, depth: 1 });
      const store = new ObjectStore(newGitdir);
      const tip = fetched && (await peelRef(store, fetched));
      if (tip === undefined || !(await hasCommit(store, tip))) {
        throw new SourceError("unreachable", `${url}: the server sent an incomplete pack`);
      }
      await rm(gitdir, { recursive: true, force: true });
      await rename(newGitdir, gitdir);
      this.#resetForNewClone();
      return tip;
    } catch (error) {
      if (!(error instanceof DamagedStoreError)) throw error;
      throw new SourceError("unreachable", `${url}: the server sent a damaged pack`, error);
    } finally {
      await rm(newGitdir, { recursive: true, force: true });
    }
  }

  async #initializeIfMissing(): Promise<void> {
    const { gitdir } = this.#options;
    if (!existsSync(join(gitdir, "config"))) await this.#initialize(gitdir);
  }

  async #initialize(gitdir: string): Promise<void> {
    await mkdir(gitdir, { recursive: true });
    await init({ fs: atomicFs, gitdir, bare: true });
    await addRemote({ fs: atomicFs, gitdir, remote: REMOTE, url: this.#options.url, force: true });
  }

  /**
   * Tries to fetch a commit by its id, and ignores `unreachable`. Servers reject such a fetch in
   * many ways that look like an outage; a real outage also fails the caller's next fetch.
   * @returns whether the clone has the commit now.
   */
  async #tryFetchById(commit: string): Promise<boolean> {
    await this.#fetch({ remoteRef: commit, depth: 1 }).catch((error: unknown) => {
      const translated = translateGitError(error, this.#remote);
      if (!(translated instanceof SourceError) || translated.code !== "unreachable") throw error;
    });
    return await this.#hasCommit(commit);
  }

  async #deepenTo(remoteRef: string, depth: number, bytesMax?: number): Promise<void> {
    if (this.#fetchedDepth >= depth) return;
    await this.#fetch({ remoteRef, depth, bytesMax });
    this.#fetchedDepth = depth;
  }

  /** Returns the fetched ref, or `undefined` if the server does not have it. */
  async #fetch(request: {
    readonly gitdir?: string;
    readonly remoteRef: string;
    readonly depth?: number;
    /** The default is the limit for a clone. */
    readonly bytesMax?: number | undefined;
    /** Whether to fetch all other branches and tags too. */
    readonly allRefs?: boolean;
  }): Promise<GitRef | undefined> {
    const { url, ref, transport, limits } = this.#options;
    const { branch } = ref;
    const { gitdir = this.#options.gitdir, remoteRef, depth, allRefs = false } = request;
    const { bytesMax = limits.cloneBytesMax } = request;
    const requestLimits = { responseBytesMax: bytesMax, timeoutMs: limits.packTimeoutMs };
    const fetched = await fetchPack({
      fs: atomicFs,
      gitdir,
      cache: gitdir === this.#options.gitdir ? this.store.cache : {},
      http: withHeadSymref(transport.client(requestLimits), branch),
      url: isomorphicGitUrl(url),
      remote: REMOTE,
      // isomorphic-git tells the server that we already have this ref. It must be a full ref name
      // or a commit id.
      ref: (followsBranch(ref) ? undefined : this.#lastTip) ?? `refs/remotes/${REMOTE}/${branch}`,
      remoteRef,
      singleBranch: !allRefs,
      tags: allRefs,
      ...(depth === undefined ? {} : { depth }),
    }).catch(async (error: unknown) => {
      if (error instanceof Errors.NotFoundError) return undefined;
      if (!(error instanceof Errors.NoRefspecError)) throw error;
      // Another process with the same work folder may have removed the clone, to replace it.
      await this.#initialize(gitdir);
      throw new SourceError("unreachable", `${url}: the clone was replaced during a fetch`, error);
    });
    const oid = fetched?.fetchHead ?? undefined;
    return oid === undefined ? undefined : { ref: remoteRef, oid };
  }

  async #hasCommit(commit: string): Promise<boolean> {
    return (await hasCommit(this.store, commit).catch(ignoreDamage)) === true;
  }
}

function ignoreDamage(error: unknown): undefined {
  if (error instanceof DamagedStoreError) return undefined;
  throw error;
}

function isTooLarge(error: unknown): boolean {
  return error instanceof SourceError && error.code === "too-large";
}
