import { randomUUID } from "node:crypto";
import { appendFileSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { indexPack } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { atomicFs } from "../store/atomic-fs.ts";
import { DamagedStoreError } from "../store/errors.ts";
import { type GitProcess, startGit } from "../store/git-program.ts";
import { CloneLimitError } from "./limit-error.ts";

/** The subfolder of a clone for packs that are still arriving. */
export const INCOMING = "incoming";
/** Starts the names of this process's files in `INCOMING`. */
export const OWN_PREFIX: string = randomUUID();

const MIB = 2 ** 20;
/** isomorphic-git needs about five times a pack's size in memory. */
const LIBRARY_PACK_MIB_MAX = 100;
const INDEX_TIMEOUT_MS = 600_000;

/** The system's errors as Git prints them, with their codes. */
const FILE_ERRORS: readonly (readonly [RegExp, string])[] = [
  [/No space left on device|Out of diskspace/, "ENOSPC"],
  [/Disk quota exceeded/, "EDQUOT"],
  [/File too large|^SIGXFSZ/, "EFBIG"],
  [/Read-only file system/, "EROFS"],
  [/Permission denied/, "EACCES"],
];

/**
 * Keeps a process within the memory that programs may use.
 * @param stop Receives the cause for the user, and whether a later attempt could succeed.
 * @returns a function to call when the process has ended.
 */
export type WatchMemory = (
  pid: number,
  stop: (cause: string, isTransient: boolean) => void,
) => () => void;

interface PackTarget {
  readonly gitdir: string;
  /** The repository, for messages. */
  readonly url: string;
  /** The git program. */
  readonly git: string | undefined;
  readonly watchMemory: WatchMemory | undefined;
}

/** Stores a pack as it arrives, with its index. Readers see it only once it is complete. */
export class PackWriter {
  readonly #target: PackTarget;
  /** The path without an extension. */
  readonly #path: string;
  #process: GitProcess | undefined;
  #stopReason: SourceError | undefined;
  #bytes = 0;

  constructor(target: PackTarget) {
    this.#target = target;
    this.#path = join(target.gitdir, INCOMING, `${OWN_PREFIX}-${randomUUID()}`);
  }

  /** Resolves when the next chunk may follow. */
  async write(chunk: Buffer): Promise<void> {
    const { git, gitdir, url } = this.#target;
    if (this.#bytes === 0) mkdirSync(join(gitdir, INCOMING), { recursive: true });
    this.#bytes += chunk.length;
    if (git === undefined) {
      if (this.#bytes > LIBRARY_PACK_MIB_MAX * MIB) {
        const message = `${url}: the clone has more than ${LIBRARY_PACK_MIB_MAX} MiB; install git to fetch it`;
        throw new SourceError("program-missing", message);
      }
      appendFileSync(`${this.#path}.pack`, chunk);
      return;
    }
    this.#process ??= this.#startIndexing(git);
    const { child, failure } = this.#process;
    const isWritten = await new Promise((resolve) => {
      child.stdin.write(chunk, (error) => resolve(!error));
    });
    if (!isWritten) throw this.#errorFor((await failure) ?? "it has data after its end");
  }

  /** @throws {DamagedStoreError} if the pack builds on objects that the clone should have, but lacks. */
  async finish(): Promise<void> {
    const { gitdir } = this.#target;
    if (this.#bytes === 0) throw this.#errorFor("it is empty");
    if (this.#process === undefined) {
      const filepath = join(INCOMING, `${basename(this.#path)}.pack`);
      await indexPack({ fs: atomicFs, dir: gitdir, gitdir, filepath }).catch((error: unknown) => {
        throw error instanceof Error && "syscall" in error ? error : this.#errorFor(String(error));
      });
    } else {
      this.#process.child.stdin.end();
      const cause = await this.#process.failure;
      if (cause !== undefined) throw this.#errorFor(cause);
    }
    // Readers look for the index, so it comes last.
    const name = `pack-${randomUUID()}`;
    for (const extension of [".pack", ".idx"]) {
      renameSync(this.#path + extension, join(gitdir, "objects/pack", name + extension));
    }
  }

  /** Removes what `finish` has not stored. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#process?.child.kill("SIGKILL");
    await this.#process?.failure;
    for (const extension of [".pack", ".idx"]) rmSync(this.#path + extension, { force: true });
  }

  #startIndexing(git: string): GitProcess {
    const { gitdir, url, watchMemory } = this.#target;
    const args = ["index-pack", "--stdin", "--fix-thin", `${this.#path}.pack`];
    const started = startGit(git, gitdir, args);
    const { child, failure } = started;
    child.stdout.resume();
    const stop = (error: SourceError): void => {
      this.#stopReason ??= error;
      child.kill("SIGKILL");
    };
    const unwatch = watchMemory?.(child.pid ?? 0, (cause, isTransient) => {
      const message = `${url}: to index a clone of ${Math.ceil(this.#bytes / MIB)} MiB or more, git ${cause}`;
      stop(isTransient ? new SourceError("unreachable", message) : new CloneLimitError(message));
    });
    let timer: NodeJS.Timeout | undefined;
    child.stdin.on("finish", () => {
      const error = new SourceError("timed-out", `${url}: git took too long to index the clone`);
      timer = setTimeout(stop, INDEX_TIMEOUT_MS, error).unref();
    });
    void failure.finally(() => {
      unwatch?.();
      clearTimeout(timer);
    });
    return started;
  }

  #errorFor(cause: string): Error {
    if (this.#stopReason !== undefined) return this.#stopReason;
    const code = FILE_ERRORS.find(([pattern]) => pattern.test(cause))?.[1];
    if (code !== undefined) return Object.assign(new Error(cause), { code });
    if (/unresolved delta|corrupt|a git repository/.test(cause)) {
      return new DamagedStoreError(`the clone lacks what a new pack builds on`, { cause });
    }
    const reason = cause.split("\n", 1)[0]?.replace(/^(?:fatal|error): /, "");
    return new SourceError("unreachable", `${this.#target.url}: the pack is incomplete: ${reason}`);
  }
}
