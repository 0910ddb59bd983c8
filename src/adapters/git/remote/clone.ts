import { LRUCache } from "lru-cache";
import pLimit from "p-limit";
import type { SourceRef } from "../../../core/config/git/ref.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { translateFileError } from "../../files/errors.ts";
import type { CloneCache } from "../clones/cache.ts";
import type { CloneFolder } from "../clones/folder.ts";
import { CloneLimitError } from "../clones/limit-error.ts";
import { readCloneState } from "../clones/state.ts";
import { hasCommit, parseGitCommit } from "../store/commit-format.ts";
import type { WrittenCommit } from "../store/commit-writer.ts";
import { DamagedStoreError } from "../store/errors.ts";
import { ObjectStore } from "../store/object-store.ts";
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
import { DefaultBranch } from "./default-branch.ts";
import { Fetcher } from "./fetcher.ts";
import { MissingFiles } from "./missing-files.ts";
import { pushCommit } from "./push.ts";
import type { Remote } from "./remote.ts";

/** The history depths at which to search for a commit that the server does not serve by its id. */
const FETCH_DEPTHS: readonly number[] = [50, 500, 5_000];
/** Added to the size of the clone's largest pack, to give the limit for a fetch of history. */
const HISTORY_MARGIN_BYTES = 4 * 1024 * 1024;
const COMMIT_TIMES_MAX = 1_000;

/** One branch, tag or commit of a remote repository, and where its clone lives. */
interface CloneOptions {
  readonly remote: Remote;
  readonly ref: SourceRef;
  readonly gitdir: string;
  readonly cache: CloneCache;
  readonly searchPath: string;
  readonly mayWrite?: (() => boolean) | undefined;
}

/** What is known about one generation of the clone. */
interface Progress {
  readonly generation: number;
  fetchedDepth: number;
  /** A tip that the clone has, so that an idle poll reads nothing from it. */
  presentTip?: string;
}

/**
 * Follows one ref in a shallow, partial clone that other refs may share. It runs one network operation
 * at a time. The clone is only a cache: it is replaced when it is damaged.
 */
export class RemoteClone {
  readonly store: ObjectStore;
  readonly defaultBranch: DefaultBranch;
  readonly missingFiles: MissingFiles;
  readonly #options: CloneOptions;
  readonly #remote: Remote;
  readonly #folder: CloneFolder;
  readonly #fetcher: Fetcher;
  readonly #queue = pLimit(1);
  /** Fetches of history enter `#queue` one at a time, so that a poll for the tip waits for at most one. */
  readonly #historyQueue = pLimit(1);
  #lastProgress: Progress = { generation: -1, fetchedDepth: 0 };
  /**
   * Set by a push, whose commit leaves loose objects. It starts as true, because an earlier process
   * may have pushed from this clone.
   */
  #mayHaveNewLooseObjects = true;
  #lastTip: string | undefined;
  /** The times of the commits of tags, by the tag's object id. */
  readonly #commitTimes = new LRUCache<string, number>({ max: COMMIT_TIMES_MAX });
  /** The remote's refs when a short commit id was last searched for in vain. */
  #searchedRefs = "";

  constructor(options: CloneOptions) {
    const { remote, gitdir, cache, searchPath } = options;
    const folder = cache.folderAt(gitdir);
    folder.users.add(this);
    const store = new ObjectStore(gitdir, {
      searchPath,
      fetchBlob: async (oid) => this.missingFiles.fetch(oid),
    });
    [this.#options, this.#remote, this.#folder, this.store] = [options, remote, folder, store];
    this.#fetcher = new Fetcher({ remote, folder, store, cache });
    this.defaultBranch = new DefaultBranch(`${gitdir}.head`, async () =>
      this.#exclusively(async () => remote.findDefaultBranch()),
    );
    this.missingFiles = new MissingFiles({
      url: remote.url,
      store,
      fetchObjects: async (oids) => this.#exclusively(async () => this.#fetcher.fetchObjects(oids)),
      findTipTree: async () => {
        const found = await store.find(this.#lastTip ?? "");
        return found && parseGitCommit(found.bytes)?.tree;
      },
      stopUsingFilters: () => {
        folder.usesFilters = false;
      },
    });
  }

  /** Whether the clone has this commit as its tip. It reads nothing. */
  hasTip(commit: string): boolean {
    return this.#progress.presentTip === commit;
  }

  /**
   * The commit of the branch or tag, fetched unless the clone has it. `undefined` if the remote has
   * no such ref.
   */
  async findAndFetchTip(): Promise<string | undefined> {
    const { commit, revision } = this.#options.ref;
    if (commit !== undefined) {
      await this.withRepair(async () => this.fetchCommit(commit));
      return this.#recordTip(commit);
    }
    const tip = await this.withRepair(async () =>
      this.#exclusively(async () => {
        const found = await this.#findRemoteRef();
        if (found === undefined) return undefined;
        if (this.#mayHaveNewLooseObjects && this.#folder.hasTooManyLooseObjects()) {
          this.#folder.clear();
        }
        this.#mayHaveNewLooseObjects = false;
        return this.#recordTip((await this.#localCommitOf(found)) ?? (await this.#fetchTip(found)));
      }),
    );
    await this.defaultBranch.refresh();
    const prefix = shortCommitOf(revision);
    if (tip !== undefined || prefix === undefined) return tip;
    return await this.withRepair(async () =>
      this.#exclusively(async () => this.#findShortCommit(prefix)),
    );
  }

  async listTags(): Promise<readonly GitRef[]> {
    return await this.#exclusively(async () => this.#remote.listRefs(TAGS));
  }

  async buildMissingRefError(): Promise<SourceError> {
    return await this.#exclusively(async () =>
      missingRefError(this.#remote.url, this.#options.ref, async (prefix) =>
        this.#remote.listRefs(prefix),
      ),
    );
  }

  /**
   * Runs `work`. If the clone is damaged, clears it and retries once, so `work` must fetch the commits
   * that it reads, other than the tip.
   *
   * @throws {SourceError} `unreachable` if the new clone is damaged too.
   */
  async withRepair<Result>(work: () => Promise<Result>): Promise<Result> {
    const { gitdir } = this.#options;
    const { generation } = this.#progress;
    try {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof DamagedStoreError)) throw error;
      }
      if (this.#folder.generation === generation) this.#folder.clear();
      await this.#restoreTip();
      return await work();
    } catch (error) {
      if (!(error instanceof DamagedStoreError)) throw translateFileError(error, gitdir);
      const message = `${this.#remote.url}: a fresh clone is incomplete: ${error.message}`;
      throw new SourceError("unreachable", message, error);
    }
  }

  /**
   * Fetches a commit unless the clone has it. Throws `lost-commit` if the remote does not have it
   * either.
   */
  async fetchCommit(commit: string): Promise<void> {
    if (this.hasTip(commit)) return;
    await this.#fetchHistory(async () => this.#fetchCommitWithFallbacks(commit));
  }

  /**
   * Fetches history to the depth `FETCH_DEPTHS[1]`. Returns false if the clone is already that
   * deep, the ref is missing, or the history is too large.
   */
  async deepen(): Promise<boolean> {
    return await this.withRepair(async () =>
      this.#fetchHistory(async () => {
        const depth = FETCH_DEPTHS[1] ?? 0;
        const found = this.#progress.fetchedDepth < depth ? await this.#findRemoteRef() : undefined;
        if (found === undefined) return false;
        try {
          await this.#deepenTo(found, depth, this.#historyBytesMax());
          return true;
        } catch (error) {
          if (isTooLarge(error)) return false;
          throw error;
        }
      }),
    );
  }

  /** The tip of another branch, without fetching it. */
  async findTipOfBranch(branch: string): Promise<string | undefined> {
    return await this.#exclusively(async () => this.#remote.findTip(branch));
  }

  /** Fetches a commit by its id. Returns false if the server refuses, or is unreachable. */
  async tryFetch(commit: string): Promise<boolean> {
    return await this.withRepair(async () =>
      this.#exclusively(async () => (await this.#hasCommit(commit)) || this.#tryFetchById(commit)),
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
    const { ref, gitdir, mayWrite } = this.#options;
    return await this.#exclusively(async () => {
      this.#mayHaveNewLooseObjects = true;
      return await pushCommit(this.#remote, { branch: ref.branch, ...push, gitdir, mayWrite });
    });
  }

  /** Creates an empty clone if there is none, for the first commit of a new branch. */
  async ensureInitialized(): Promise<void> {
    await this.#exclusively(async () => this.#folder.ensureInitialized());
  }

  async close(): Promise<void> {
    this.#folder.users.delete(this);
    if (this.#folder.users.size === 0) this.store.closePacks();
    await this.#remote[Symbol.asyncDispose]();
  }

  get #progress(): Progress {
    const { generation } = this.#folder;
    if (this.#lastProgress.generation !== generation) {
      if (generation > 0) this.store.closePacks();
      this.#lastProgress = { generation, fetchedDepth: 1 };
    }
    return this.#lastProgress;
  }

  #recordTip(commit: string): string {
    this.#lastTip = commit;
    this.#progress.presentTip = commit;
    return commit;
  }

  /** Fetches the last tip into a cleared clone. It may be gone, if the branch was force-pushed. */
  async #restoreTip(): Promise<void> {
    const tip = this.#lastTip;
    if (tip === undefined) return;
    await this.#exclusively(async () => (await this.#hasCommit(tip)) || this.#tryFetchById(tip));
  }

  async #exclusively<Result>(work: () => Promise<Result>): Promise<Result> {
    return await this.#queue(async () => this.#remote.run(this.#options.gitdir, work));
  }

  async #fetchHistory<Result>(work: () => Promise<Result>): Promise<Result> {
    return await this.#historyQueue(async () => this.#exclusively(work));
  }

  async #findRemoteRef(): Promise<GitRef | undefined> {
    return await findRef(
      this.#options.ref,
      async (prefix) => this.#remote.listRefs(prefix),
      async (tag) => this.#commitTimes.get(tag.oid) ?? this.#fetchCommitTime(tag),
    );
  }

  async #fetchCommitTime(tag: GitRef): Promise<number> {
    const commit = (await this.#localCommitOf(tag)) ?? (await this.#fetchTip(tag));
    const timeMs = await readCommitTimeIn(this.store, commit);
    this.#commitTimes.set(tag.oid, timeMs);
    return timeMs;
  }

  /** A server finds commits only by their full id, so this searches the history of all refs. */
  async #findShortCommit(prefix: string): Promise<string | undefined> {
    if (this.#lastTip?.startsWith(prefix) === true) return this.#lastTip;
    await this.#folder.ensureInitialized();
    let commit = await expandCommit(this.store, prefix);
    if (commit === undefined) {
      const wants = [
        ...(await this.#remote.listRefs(HEADS)),
        ...(await this.#remote.listRefs(TAGS)),
      ];
      const state = JSON.stringify(wants);
      if (wants.length === 0 || state === this.#searchedRefs) return undefined;
      for (const depth of FETCH_DEPTHS) {
        await this.#fetcher.fetchCommits({ wants, depth });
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
    if (this.hasTip(ref.peeled ?? ref.oid)) return ref.peeled ?? ref.oid;
    const commit = ref.peeled ?? (await peelRef(this.store, ref));
    return (await this.#hasCommit(commit)) ? commit : undefined;
  }

  /** Fetches what leads from the ref's last tip to this one, or else this commit alone. */
  async #fetchTip(ref: GitRef): Promise<string> {
    const folder = this.#folder;
    if (folder.hasTooManyFetches()) folder.clear();
    const { tips } = readCloneState(folder.gitdir);
    const hasEarlierTip = tips.some(([name, tip]) => name === ref.ref || tip === this.#lastTip);
    if (!hasEarlierTip) return await this.#fetchSnapshot(ref);
    try {
      return await this.#fetcher.fetchCommits({ wants: [ref], bytesMax: this.#historyBytesMax() });
    } catch (error) {
      if (!isTooLarge(error)) throw error;
    }
    try {
      return await this.#fetchSnapshot(ref);
    } catch (error) {
      // Only a ref that replaces files of its own may clear the clone, or two would evict each other.
      if (!(error instanceof CloneLimitError) || !error.mayFitAfterClearing) throw error;
    }
    folder.clear();
    this.#fetcher.forgetLimitErrors();
    return await this.#fetchSnapshot(ref);
  }

  /** Fetches one commit without its history, unless another ref has brought it meanwhile. */
  async #fetchSnapshot(ref: GitRef): Promise<string> {
    return await this.#folder.inTurn(
      async () =>
        (await this.#localCommitOf(ref)) ?? this.#fetcher.fetchCommits({ wants: [ref], depth: 1 }),
    );
  }

  /**
   * The download limit for a fetch of history. Beyond it, the commit alone is cheaper. A fetch can
   * exceed the limit if a commit merges a branch that began before our shallow history, because the
   * server then sends all older history.
   */
  #historyBytesMax(): number {
    const { fetchBytesMax } = this.#remote.limits;
    return Math.min(fetchBytesMax, HISTORY_MARGIN_BYTES + this.#folder.largestPackBytes);
  }

  /**
   * Fetches a commit by its id. Not every server allows that, so the fallbacks are an annotated tag
   * that points to the commit, and then the history of our ref.
   */
  async #fetchCommitWithFallbacks(commit: string): Promise<void> {
    if ((await this.#hasCommit(commit)) || (await this.#tryFetchById(commit))) return;
    const tag = (await this.#remote.listRefs(TAGS)).find(({ peeled }) => peeled === commit);
    if (tag !== undefined) await this.#fetchSnapshot(tag);
    if (await this.#hasCommit(commit)) return;
    const found = await this.#findRemoteRef();
    if (found !== undefined) {
      // If the ref has moved since the last deep fetch, its history must be searched again.
      if ((await this.#localCommitOf(found)) === undefined) this.#progress.fetchedDepth = 0;
      for (const depth of FETCH_DEPTHS) {
        await this.#deepenTo(found, depth);
        if (await this.#hasCommit(commit)) return;
      }
    }
    // The first fetch by id may have failed only because of a brief outage.
    if (await this.#tryFetchById(commit)) return;
    const searchedSuffix =
      found && ` or in the last ${this.#progress.fetchedDepth} commits of ${found.ref}`;
    throw new SourceError(
      "lost-commit",
      `${this.#remote.url}: commit ${commit} was not found by its SHA${searchedSuffix ?? ""}`,
    );
  }

  /**
   * Tries to fetch a commit by its id, and ignores `unreachable`. Servers reject such a fetch in
   * many ways that look like an outage; a real outage also fails the caller's next fetch.
   * @returns whether the clone has the commit now.
   */
  async #tryFetchById(commit: string): Promise<boolean> {
    if (!/^[0-9a-f]{40}$/.test(commit)) return false;
    await this.#fetchSnapshot({ ref: "", oid: commit }).catch((error: unknown) => {
      if (!(error instanceof SourceError) || error.code !== "unreachable") throw error;
    });
    return await this.#hasCommit(commit);
  }

  async #deepenTo(ref: GitRef, depth: number, bytesMax?: number): Promise<void> {
    const progress = this.#progress;
    if (progress.fetchedDepth >= depth) return;
    await this.#fetcher.fetchCommits({ wants: [ref], depth, bytesMax });
    progress.fetchedDepth = depth;
  }

  async #hasCommit(commit: string): Promise<boolean> {
    return await hasCommit(this.store, commit);
  }
}

function isTooLarge(error: unknown): boolean {
  return error instanceof SourceError && error.code === "too-large";
}
