import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorCode } from "../../files/errors.ts";

/**
 * The age at which a lock of Lockstep's counts as abandoned. It is less than the time that the
 * successor of a killed agent waits for the Lease.
 */
const ABANDONED_AFTER_MS = 10_000;

const VALUE_FILE_PREFIX = "tmp_lockstep_";
const VALUE_FILE_NAME = new RegExp(`^${VALUE_FILE_PREFIX}[0-9a-f-]{36}$`);

/**
 * Git's lock on one ref, `<ref>.lock`, in a form that can be recovered after `kill -9`. The new
 * value is written to a separate file, whose name is the content of the lock. So Lockstep can tell
 * its locks from Git's, and can delete the value of a holder that was only paused. The lock is
 * handled synchronously, so that the stacks of one process cannot interleave.
 *
 * @see https://git-scm.com/docs/api-lockfile
 */
export class RefLock {
  readonly #gitdir: string;
  readonly #refPath: string;
  readonly #lockPath: string;
  readonly #valueFile = VALUE_FILE_PREFIX + randomUUID();

  constructor(gitdir: string, ref: string) {
    this.#gitdir = gitdir;
    this.#refPath = join(gitdir, ref);
    this.#lockPath = `${this.#refPath}.lock`;
  }

  /** Stores the value and takes the lock. @returns false if the ref is locked. */
  async acquire(value: string): Promise<boolean> {
    await writeFile(join(this.#gitdir, this.#valueFile), `${value}\n`, { flush: true });
    const holder = this.#readHolder();
    if (holder !== undefined && Date.now() - holder.sinceMs > ABANDONED_AFTER_MS) {
      this.#remove(holder.valueFile);
    }
    try {
      mkdirSync(dirname(this.#lockPath), { recursive: true });
      writeFileSync(this.#lockPath, this.#valueFile, { flag: "wx" });
      return true;
    } catch (error) {
      const code = errorCode(error);
      const syscall = error instanceof Error && "syscall" in error ? error.syscall : undefined;
      // After ENOENT, git has removed the empty folder between `mkdir` and `open`.
      if (code === "ENOENT" || (code === "EEXIST" && syscall === "open")) return false;
      // On a full disk, an empty lock would stay and look like Git's.
      if (syscall === "write") rmSync(this.#lockPath, { force: true });
      throw error;
    }
  }

  /** Moves the ref to the value. @returns false if another process has taken the lock over. */
  async commit(): Promise<boolean> {
    try {
      await rename(join(this.#gitdir, this.#valueFile), this.#refPath);
      return true;
    } catch (error) {
      if (errorCode(error) === "ENOENT") return false;
      throw error;
    }
  }

  /** Must follow every `acquire`, whatever its result. It leaves another holder's lock in place. */
  release(): void {
    this.#remove(this.#valueFile);
  }

  #remove(valueFile: string): void {
    // The value goes first, so that its owner cannot commit without the lock.
    rmSync(join(this.#gitdir, valueFile), { force: true });
    if (this.#readHolder()?.valueFile === valueFile) rmSync(this.#lockPath, { force: true });
  }

  /** `undefined` unless there is a readable lock of Lockstep's. */
  #readHolder(): { readonly valueFile: string; readonly sinceMs: number } | undefined {
    try {
      const valueFile = readFileSync(this.#lockPath, "utf8");
      if (!VALUE_FILE_NAME.test(valueFile)) return undefined;
      return { valueFile, sinceMs: statSync(this.#lockPath).mtimeMs };
    } catch (error) {
      if (errorCode(error) === undefined) throw error;
      return undefined;
    }
  }
}
