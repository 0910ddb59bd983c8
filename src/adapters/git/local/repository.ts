import { basename, join } from "node:path";
import type { SourceRef } from "../../../core/config/git/ref.ts";
import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { CommitRelation, SourcePort } from "../../../ports/source-port.ts";
import { needsSeeding } from "../example/repository.ts";
import type { CommitVerifier } from "../signing/commit-verifier.ts";
import { relateCommits } from "../store/ancestry.ts";
import { CommitReader } from "../store/commit-reader.ts";
import { DamagedStoreError, ObjectStore } from "../store/object-store.ts";
import { findRef, missingRefError, peelRef, readCommitTimeIn } from "../store/refs.ts";
import { expandCommit, shortCommitOf } from "../store/short-commit.ts";
import { findGitdir } from "./gitdir.ts";
import { BROKEN_REF_ID, listLocalRefs, readRef, readTextOrEmpty } from "./ref-files.ts";
import { RefWatcher } from "./ref-watcher.ts";

interface LocalRepositoryOptions {
  readonly folder: string;
  readonly ref: SourceRef;
  readonly verifier: CommitVerifier | undefined;
  readonly path: string;
  readonly clock: ClockPort;
  /**
   * Set only for the example repository: the folder of manifests from which the agent creates that
   * repository on its first start.
   */
  readonly seedFolder?: string | undefined;
}

interface OpenedStore {
  readonly store: ObjectStore;
  readonly reader: CommitReader;
}

/** A repository in a folder, bare or not, read in place: no clone, no work tree, no network. */
export class LocalRepository implements SourcePort {
  readonly #options: LocalRepositoryOptions;
  #openedStore: OpenedStore | undefined;
  readonly #watchers = new Set<RefWatcher>();

  constructor(options: LocalRepositoryOptions) {
    this.#options = options;
  }

  async findTip(): Promise<string> {
    const { ref } = this.#options;
    const { store } = await this.#open();
    const tip =
      ref.commit ?? (await this.#readWithRetry(undefined, async () => this.#resolve(store)));
    // Reading the commit checks that it exists, and verifies its signature if that is configured.
    if (ref.commit !== undefined || this.#options.verifier !== undefined) {
      await this.readCommit(tip);
    }
    return tip;
  }

  /** Only a bare repository has one. The `HEAD` of a work tree is whatever is checked out. */
  async findDefaultBranch(): Promise<string | undefined> {
    const { gitdir } = (this.#openedStore ?? (await this.#open())).store;
    if (gitdir !== this.#options.folder || basename(gitdir) === ".git") return undefined;
    const [, branch] =
      /^ref: refs\/heads\/(\S+)/.exec(await readTextOrEmpty(join(gitdir, "HEAD"))) ?? [];
    return (await readRef(gitdir, "HEAD")) === undefined ? undefined : branch;
  }

  async readTree(commit: string, path: string = this.#options.path): Promise<readonly TreeEntry[]> {
    return await this.#readWithRetry(commit, async (reader) => await reader.readTree(commit, path));
  }

  async readRepositoryTree(commit: string): Promise<readonly TreeEntry[]> {
    return await this.readTree(commit, ".");
  }

  async findFile(commit: string, path: string): Promise<TreeEntry | undefined> {
    return await this.#readWithRetry(commit, async (reader) => await reader.findFile(commit, path));
  }

  async readBytes(blob: string): Promise<Uint8Array> {
    return await this.#readWithRetry(undefined, async (reader) => await reader.readBytes(blob));
  }

  async readText(blob: string): Promise<string> {
    return await this.#readWithRetry(undefined, async (reader) => await reader.readText(blob));
  }

  async readCommit(commit: string): Promise<{ readonly message: string; readonly author: string }> {
    return await this.#readWithRetry(commit, async (reader) => await reader.readCommit(commit));
  }

  async readSignedCommit(commit: string): Promise<string | undefined> {
    const { store } = this.#openedStore ?? (await this.#open());
    return await this.#readWithRetry(commit, async () =>
      this.#options.verifier?.copy(store, commit),
    );
  }

  async verifySignedCommit(commit: string, signed: string): Promise<void> {
    await this.#options.verifier?.verifyCopy(commit, signed);
  }

  async relate(commit: string, other: string): Promise<CommitRelation> {
    return await this.#readWithRetry(
      undefined,
      async (reader) =>
        await relateCommits({ commit, other }, async (id) => await reader.readParents(id)),
    );
  }

  watch(onChange: () => void): () => void {
    const { folder, ref, clock } = this.#options;
    const watcher = new RefWatcher({ folder, ref, clock, onChange });
    this.#watchers.add(watcher);
    return () => {
      this.#watchers.delete(watcher);
      watcher.stop();
    };
  }

  async close(): Promise<void> {
    for (const watcher of this.#watchers) watcher.stop();
    this.#watchers.clear();
  }

  async #resolve(store: ObjectStore): Promise<string> {
    const { ref, folder } = this.#options;
    const listRefs = listLocalRefs.bind(undefined, store.gitdir);
    const found = await findRef(ref, listRefs, async (tag) =>
      readCommitTimeIn(store, await peelRef(store, tag)),
    );
    if (found?.oid === BROKEN_REF_ID) {
      const message = `${folder}: ${found.ref} is broken; run git fsck for details`;
      throw new SourceError("not-found", message);
    }
    if (found !== undefined) return await peelRef(store, found);
    const prefix = shortCommitOf(ref.revision);
    const commit = prefix === undefined ? undefined : await expandCommit(store, prefix);
    if (commit === undefined) throw await missingRefError(folder, ref, listRefs);
    return commit;
  }

  /**
   * Opens the object store. Every `findTip` calls this, because the repository may be created or
   * replaced while the agent runs.
   */
  async #open(): Promise<OpenedStore> {
    const { folder, seedFolder } = this.#options;
    if (seedFolder !== undefined && needsSeeding({ repository: folder, manifests: seedFolder })) {
      throw new SourceError(
        "not-found",
        `there is no repository at ${folder} yet: npm start creates it from ${basename(seedFolder)}`,
      );
    }
    const gitdir = await findGitdir(folder);
    if (this.#openedStore?.store.gitdir !== gitdir) {
      const store = new ObjectStore(gitdir);
      this.#openedStore = { store, reader: new CommitReader(store) };
    }
    return this.#openedStore;
  }

  /**
   * Runs a read, after verifying the signature of `commit` if one is given. It retries once after a
   * missing or corrupt object, because a concurrent `git gc` moves objects between packs.
   */
  async #readWithRetry<Result>(
    commit: string | undefined,
    work: (reader: CommitReader) => Promise<Result>,
  ): Promise<Result> {
    const { reader, store } = this.#openedStore ?? (await this.#open());
    const { verifier } = this.#options;
    async function attempt(): Promise<Result> {
      if (commit !== undefined) await verifier?.verify(store, commit);
      return await work(reader);
    }
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof DamagedStoreError)) throw error;
    }
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof DamagedStoreError)) throw error;
      throw await this.#toSourceError(error, commit);
    }
  }

  async #toSourceError(cause: DamagedStoreError, commit: string | undefined): Promise<SourceError> {
    const { folder } = this.#options;
    const { store } = await this.#open();
    if (commit !== undefined && (await isMissing(store, commit))) {
      return new SourceError(
        "lost-commit",
        `${folder}: commit ${commit} is not in the repository`,
        cause,
      );
    }
    return new SourceError(
      "not-found",
      `${folder}: ${cause.message}; run git fsck for details`,
      cause,
    );
  }
}

async function isMissing(store: ObjectStore, commit: string): Promise<boolean> {
  try {
    return (await store.find(commit)) === undefined;
  } catch (error) {
    if (error instanceof DamagedStoreError) return false;
    throw error;
  }
}
