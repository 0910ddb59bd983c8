import { setImmediate } from "node:timers/promises";
import { Errors, readObject } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { once } from "../../../core/model/base/memoize.ts";
import { checkFileSize } from "../../files/folder-source.ts";
import { atomicFs } from "./atomic-fs.ts";
import { closePacks, type GitObject, readWithGit } from "./cat-file.ts";
import { DamagedStoreError } from "./errors.ts";
import { findGit } from "./git-program.ts";

/** isomorphic-git never evicts a pack from its cache, so that is dropped after serving this many bytes. */
const SERVED_BYTES_MAX = 256 * 1024 * 1024;

interface StoreOptions {
  /** The value of PATH. Without the git program, isomorphic-git loads each pack into memory. */
  readonly searchPath: string;
  /** Fetches a blob that a partial clone lacks, or throws. */
  readonly fetchBlob?: (oid: string) => Promise<void>;
}

/** Reads the objects of one Git folder. */
export class ObjectStore {
  readonly gitdir: string;
  readonly findGit: () => Promise<string | undefined>;
  readonly #options: StoreOptions;
  /**
   * Reads in progress, by object id. They are shared, because after a push every stack of the
   * repository reads the same commit and root tree.
   */
  readonly #pendingReads = new Map<string, Promise<GitObject | undefined>>();
  #libraryCache = {};
  #servedBytes = 0;

  constructor(gitdir: string, options: StoreOptions) {
    this.gitdir = gitdir;
    this.findGit = once(async () => findGit(options.searchPath));
    this.#options = options;
  }

  /** Forgets the folder's packs. The store can still be used. */
  closePacks(): void {
    closePacks(this.gitdir);
    this.#libraryCache = {};
    this.#servedBytes = 0;
  }

  /**
   * The object, or `undefined` if the store does not have it. Fetches nothing.
   *
   * @throws {DamagedStoreError} if it is corrupt.
   * @throws {SourceError} `too-large` over 128 MiB.
   */
  async find(oid: string): Promise<GitObject | undefined> {
    // Git would take any other text for an expression.
    if (!/^[0-9a-f]{40}$/.test(oid)) return undefined;
    const pendingRead = this.#pendingReads.get(oid);
    // If the shared read finds nothing, read again: a fetch may have added the object meanwhile.
    if (pendingRead !== undefined) return (await pendingRead) ?? this.#load(oid);
    const newRead = this.#load(oid).finally(() => this.#pendingReads.delete(oid));
    this.#pendingReads.set(oid, newRead);
    return newRead;
  }

  /**
   * Reads an object that must exist, after fetching it if a partial clone lacks it.
   * @throws {DamagedStoreError} if it is missing, corrupt or of another type.
   */
  async read(oid: string, type: GitObject["type"]): Promise<Uint8Array> {
    const { fetchBlob } = this.#options;
    let found = await this.find(oid);
    if (found === undefined && type === "blob" && fetchBlob !== undefined) {
      await fetchBlob(oid);
      found = await this.find(oid);
    }
    if (found?.type !== type) {
      throw new DamagedStoreError(`${type} ${oid} is missing in ${this.gitdir}`);
    }
    return found.bytes;
  }

  async #load(oid: string): Promise<GitObject | undefined> {
    const git = await this.findGit();
    return git === undefined ? this.#loadWithLibrary(oid) : readWithGit(git, this.gitdir, oid);
  }

  async #loadWithLibrary(oid: string): Promise<GitObject | undefined> {
    // Yields to the event loop. Objects are read synchronously, so a large checkout would starve timers.
    await setImmediate();
    if (this.#servedBytes > SERVED_BYTES_MAX) [this.#libraryCache, this.#servedBytes] = [{}, 0];
    const { gitdir } = this;
    const request = { fs: atomicFs, gitdir, cache: this.#libraryCache, oid };
    const found = await readObject({ ...request, format: "content" }).catch((error: unknown) => {
      if (error instanceof Errors.NotFoundError) return undefined;
      throw translateReadError(error, gitdir);
    });
    // Narrows the result type, which also allows formats that were not requested.
    if (found?.format !== "content") return undefined;
    checkFileSize(found.object.length);
    this.#servedBytes += found.object.length;
    return { type: found.type, bytes: found.object };
  }
}

/**
 * Translates a failed read. isomorphic-git throws many kinds of values for a corrupt file,
 * including plain strings.
 */
function translateReadError(error: unknown, gitdir: string): Error {
  if (error instanceof Error && "syscall" in error && "code" in error) {
    const isDenied = error.code === "EACCES" || error.code === "EPERM";
    return isDenied ? new SourceError("forbidden", `${gitdir} cannot be read`, error) : error;
  }
  return new DamagedStoreError(`an object in ${gitdir} is corrupt`, { cause: error });
}
