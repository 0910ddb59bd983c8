import { statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { setImmediate } from "node:timers/promises";
import { Errors, readObject } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { atomicFs } from "./atomic-fs.ts";
import { PackCache } from "./pack-cache.ts";

interface GitObject {
  readonly type: "blob" | "commit" | "tree" | "tag";
  readonly bytes: Uint8Array;
}

/** A required object is missing or corrupt. A remote repository's clone is then replaced. */
export class DamagedStoreError extends Error {
  override readonly name = "DamagedStoreError";
}

/**
 * The pack cache is dropped after serving this many bytes, because isomorphic-git never evicts
 * packs from it.
 */
const SERVED_BYTES_MAX = 256 * 1024 * 1024;

const NO_SUCH_FILE = Object.assign(new Error("no such file"), { code: "ENOENT" });

/**
 * A faster file system for object reads. For each packed object, isomorphic-git makes two calls to
 * `readFile` that fail: one without a path, and one for the loose object's file. Creating an
 * `Error` for each costs more than reading the object, so one prebuilt error is thrown instead.
 */
const lookupFs = {
  promises: {
    ...atomicFs.promises,
    async readFile(path?: string, options?: Parameters<typeof readFile>[1]) {
      if (path === undefined || !statSync(path, { throwIfNoEntry: false })) throw NO_SUCH_FILE;
      return readFile(path, options);
    },
  },
};

/** Reads the objects of one Git folder. */
export class ObjectStore {
  readonly gitdir: string;
  /**
   * Reads in progress, by object id. They are shared, because after a push every stack of the
   * repository reads the same commit and root tree.
   */
  readonly #pendingReads = new Map<string, Promise<GitObject | undefined>>();
  #packCache = new PackCache();
  #servedBytes = 0;

  constructor(gitdir: string) {
    this.gitdir = gitdir;
  }

  /** The `cache` option for other isomorphic-git calls on the same folder. */
  get cache(): object {
    return this.#packCache.option;
  }

  dropCache(): void {
    this.#packCache = new PackCache();
    this.#servedBytes = 0;
  }

  /**
   * The object, or `undefined` if the store does not have it.
   *
   * @throws {DamagedStoreError} if it is corrupt.
   */
  async find(oid: string): Promise<GitObject | undefined> {
    const pendingRead = this.#pendingReads.get(oid);
    // If the shared read finds nothing, read again: a fetch may have added the object meanwhile.
    if (pendingRead !== undefined) return (await pendingRead) ?? this.#load(oid);
    const newRead = this.#load(oid).finally(() => this.#pendingReads.delete(oid));
    this.#pendingReads.set(oid, newRead);
    return newRead;
  }

  async #load(oid: string): Promise<GitObject | undefined> {
    // Yields to the event loop. Packed objects are read synchronously, so a large checkout would
    // starve timers.
    await setImmediate();
    if (this.#servedBytes > SERVED_BYTES_MAX) this.dropCache();
    await this.#packCache.enableDeltaBaseCache();
    try {
      const found = await readObject({
        fs: lookupFs,
        gitdir: this.gitdir,
        cache: this.cache,
        oid,
        format: "content",
      });
      // Narrows the result type, which also allows formats that were not requested.
      if (found.format !== "content") return undefined;
      this.#servedBytes += found.object.length;
      return { type: found.type, bytes: found.object };
    } catch (error) {
      if (error instanceof Errors.NotFoundError) return undefined;
      throw translateReadError(error, this.gitdir);
    }
  }

  /**
   * Reads an object that must exist.
   * @throws {DamagedStoreError} if it is missing, corrupt or of another type.
   */
  async read(oid: string, type: GitObject["type"]): Promise<Uint8Array> {
    const found = await this.find(oid);
    if (found?.type !== type) {
      throw new DamagedStoreError(`${type} ${oid} is missing in ${this.gitdir}`);
    }
    return found.bytes;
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
