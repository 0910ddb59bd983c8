import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorCode, syscallOf } from "../../files/errors.ts";

/**
 * The age at which a lock that Lockstep created counts as abandoned. A killed agent's Lease takes
 * longer than this to expire, so the next leader is not blocked by a lock that the agent left.
 */
const ABANDONED_AFTER_MS = 10_000;

const VALUE_FILE_PREFIX = "tmp_lockstep_";
const VALUE_FILE_NAME = new RegExp(`^${VALUE_FILE_PREFIX}[0-9a-f-]{36}$`);

/**
 * Git's lock on one ref, `<ref>.lock`, in a form that can be recovered after `kill -9`.
 *
 * The ref's new value is written to a separate value file, and the lock file holds that file's
 * name. This tells Lockstep's locks apart from Git's. Breaking an abandoned lock also deletes its
 * value file, so a holder that was only paused can no longer move the ref. The lock file is handled
 * synchronously, so that two stacks of one process cannot both break and take it.
 *
 * @see https://git-scm.com/docs/api-lockfile
 */
export class RefLock {
  readonly #gitdir: string;
  readonly #refPath: string;
  readonly #lockPath: string;
  readonly #valueFileName = VALUE_FILE_PREFIX + randomUUID();

  constructor(gitdir: string, ref: string) {
    this.#gitdir = gitdir;
    this.#refPath = join(gitdir, ref);
    this.#lockPath = `${this.#refPath}.lock`;
  }

  /** Stores the value and takes the lock. @returns false if the ref is locked. */
  async acquire(value: string): Promise<boolean> {
    await writeFile(join(this.#gitdir, this.#valueFileName), `${value}\n`, { flush: true });
    const holder = this.#readHolder();
    if (holder !== undefined && Date.now() - holder.lockedAtMs > ABANDONED_AFTER_MS) {
      this.#removeValueFileAndLock(holder.valueFile);
    }
    try {
      mkdirSync(dirname(this.#lockPath), { recursive: true });
      writeFileSync(this.#lockPath, this.#valueFileName, { flag: "wx" });
      return true;
    } catch (error) {
      const code = errorCode(error);
      const syscall = syscallOf(error);
      // ENOENT means that Git removed the empty folder between `mkdir` and `open`. The caller
      // retries.
      if (code === "ENOENT" || (code === "EEXIST" && syscall === "open")) return false;
      // A failed write, as on a full disk, leaves an empty lock file. It would look like one of
      // Git's, and so never be removed.
      if (syscall === "write") rmSync(this.#lockPath, { force: true });
      throw error;
    }
  }

  /** Moves the ref to the value. @returns false if the lock was broken as abandoned. */
  async commit(): Promise<boolean> {
    try {
      await rename(join(this.#gitdir, this.#valueFileName), this.#refPath);
      return true;
    } catch (error) {
      if (errorCode(error) === "ENOENT") return false;
      throw error;
    }
  }

  /** Removes our value file, and the lock if it is ours. Call this even if `acquire` failed. */
  release(): void {
    this.#removeValueFileAndLock(this.#valueFileName);
  }

  #removeValueFileAndLock(valueFile: string): void {
    // Remove the value file first, so that its owner cannot move the ref after losing the lock.
    rmSync(join(this.#gitdir, valueFile), { force: true });
    if (this.#readHolder()?.valueFile === valueFile) rmSync(this.#lockPath, { force: true });
  }

  /** Reads the lock file. Returns `undefined` if it is missing, unreadable or not Lockstep's. */
  #readHolder(): { readonly valueFile: string; readonly lockedAtMs: number } | undefined {
    try {
      const valueFile = readFileSync(this.#lockPath, "utf8");
      if (!VALUE_FILE_NAME.test(valueFile)) return undefined;
      return { valueFile, lockedAtMs: statSync(this.#lockPath).mtimeMs };
    } catch (error) {
      if (errorCode(error) === undefined) throw error;
      return undefined;
    }
  }
}
