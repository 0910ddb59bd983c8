import { basename, join } from "node:path";
import type { SourceRef } from "../../../core/config/git/ref.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { CommitRelation } from "../../../ports/source-port.ts";
import { needsSeeding } from "../example/repository.ts";
import { CommitReader } from "../store/commit-reader.ts";
import { DamagedStoreError } from "../store/errors.ts";
import { ObjectStore } from "../store/object-store.ts";
import { findRef, missingRefError, peelRef, readCommitTimeIn, TAGS } from "../store/refs.ts";
import { expandCommit, shortCommitOf } from "../store/short-commit.ts";
import { findGitdir } from "./gitdir.ts";
import { BROKEN_REF_ID, listLocalRefs, readRef, readTextOrEmpty } from "./ref-files.ts";
import { RefWatcher } from "./ref-watcher.ts";

export interface LocalRepositoryOptions {
  readonly folder: string;
  readonly ref: SourceRef;
  readonly clock: ClockPort;
  /** The value of PATH. */
  readonly searchPath: string;
  /**
   * Set only for the example repository: the folder of manifests from which the agent creates that
   * repository on its first start.
   */
  readonly seedFolder?: string | undefined;
}

/** A repository in a folder, bare or not, read in place: no clone, no work tree, no network. */
export class LocalRepository {
  readonly #options: LocalRepositoryOptions;
  #reader: CommitReader | undefined;
  readonly #watchers: RefWatcher[] = [];

  constructor(options: LocalRepositoryOptions) {
    this.#options = options;
  }

  async findTip(): Promise<string> {
    const { commit } = this.#options.ref;
    await this.#open();
    if (commit === undefined) {
      return this.read(undefined, async ({ store }) => this.#resolve(store));
    }
    // Reading the commit checks that it exists.
    await this.read(commit, async (reader) => reader.readCommit(commit));
    return commit;
  }

  /** Only a bare repository has one. The `HEAD` of a work tree is whatever is checked out. */
  async findDefaultBranch(): Promise<string | undefined> {
    const { gitdir } = (this.#reader ?? (await this.#open())).store;
    if (gitdir !== this.#options.folder || basename(gitdir) === ".git") return undefined;
    const [, branch] =
      /^ref: refs\/heads\/(\S+)/.exec(await readTextOrEmpty(join(gitdir, "HEAD"))) ?? [];
    return (await readRef(gitdir, "HEAD")) === undefined ? undefined : branch;
  }

  /**
   * Runs a read. It retries once after a missing or corrupt object, because a concurrent `git gc`
   * moves objects between packs.
   * @param commit The commit that is read, if any.
   */
  async read<Result>(
    commit: string | undefined,
    work: (reader: CommitReader) => Promise<Result>,
  ): Promise<Result> {
    const reader = this.#reader ?? (await this.#open());
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await work(reader);
      } catch (error) {
        if (!(error instanceof DamagedStoreError)) throw error;
        if (isRetry) throw await this.#toSourceError(error, commit);
      }
    }
  }

  async relate(commit: string, other: string): Promise<CommitRelation> {
    return await this.read(undefined, async (reader) => reader.relate(commit, other));
  }

  async isTagged(commit: string): Promise<boolean> {
    return await this.read(undefined, async ({ store }) => {
      for (const tag of await listLocalRefs(store.gitdir, TAGS)) {
        if ((await peelRef(store, tag).catch(tolerate(SourceError))) === commit) return true;
      }
      return false;
    });
  }

  watch(onChange: () => void): () => void {
    const watcher = new RefWatcher({ ...this.#options, onChange });
    this.#watchers.push(watcher);
    return () => watcher.stop();
  }

  async close(): Promise<void> {
    for (const watcher of this.#watchers.splice(0)) watcher.stop();
    this.#reader?.store.closePacks();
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
  async #open(): Promise<CommitReader> {
    const { folder, seedFolder } = this.#options;
    if (seedFolder !== undefined && needsSeeding({ repository: folder, manifests: seedFolder })) {
      throw new SourceError(
        "not-found",
        `there is no repository at ${folder} yet: npm start creates it from ${basename(seedFolder)}`,
      );
    }
    const gitdir = await findGitdir(folder);
    if (this.#reader?.store.gitdir !== gitdir) {
      this.#reader = new CommitReader(new ObjectStore(gitdir, this.#options));
    }
    return this.#reader;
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
    return damagedRepositoryError(folder, cause);
  }
}

export function damagedRepositoryError(folder: string, cause: DamagedStoreError): SourceError {
  const message = `${folder}: ${cause.message}; run git fsck for details`;
  return new SourceError("not-found", message, cause);
}

async function isMissing(store: ObjectStore, commit: string): Promise<boolean> {
  try {
    return (await store.find(commit)) === undefined;
  } catch (error) {
    if (error instanceof DamagedStoreError) return false;
    throw error;
  }
}
