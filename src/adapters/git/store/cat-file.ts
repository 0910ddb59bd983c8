import { Socket } from "node:net";
import { SourceError } from "../../../core/model/base/errors.ts";
import { checkFileSize } from "../../files/folder-source.ts";
import { DamagedStoreError } from "./errors.ts";
import { type GitProcess, startGit } from "./git-program.ts";

const OBJECT_TYPES = ["blob", "commit", "tree", "tag"] as const;

export interface GitObject {
  readonly type: (typeof OBJECT_TYPES)[number];
  readonly bytes: Uint8Array;
}

/** An idle process ends after this time. */
const IDLE_MS = 30_000;
/** With more processes than this, each ends as soon as it is idle. */
const KEPT_PROCESSES_MAX = 16;
const ANSWER_TIMEOUT_MS = 60_000;
/** Git unpacks a delta's base in memory. It stops at a base of twice the size of the largest file. */
const LIMITS = { GIT_ALLOC_LIMIT: "256m" };
const LINE_FEED = 0x0a;

interface Read {
  readonly oid: string;
  readonly resolve: (found: GitObject | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** The readers by Git folder. They are global, so that all users of a folder share one process. */
const readers = new Map<string, CatFile>();

/**
 * Reads an object with `git cat-file`, which maps only the parts of a pack that it needs.
 * @throws {SourceError} `too-large` over 128 MiB.
 * @throws {DamagedStoreError}
 */
export async function readWithGit(
  program: string,
  gitdir: string,
  oid: string,
): Promise<GitObject | undefined> {
  return new Promise((resolve, reject) => {
    submit(program, gitdir, { oid, resolve, reject });
  });
}

/** Call it after removing packs, because a process keeps them open. Pending reads start again. */
export function closePacks(gitdir: string): void {
  readers.get(gitdir)?.stop();
}

function submit(program: string, gitdir: string, read: Read): void {
  try {
    const reader = readers.get(gitdir) ?? new CatFile(program, gitdir);
    readers.set(gitdir, reader);
    reader.add(read);
  } catch (error) {
    read.reject(error);
  }
}

/** @see https://git-scm.com/docs/git-cat-file#_batch_output */
class CatFile {
  readonly #program: string;
  readonly #gitdir: string;
  readonly #process: GitProcess;
  /** In the order of the answers. */
  readonly #reads = new Set<Read>();
  #header = "";
  /** The object that is arriving. `bytes` has room for the line feed after it. */
  #body: { readonly type: GitObject["type"]; readonly bytes: Buffer; length: number } | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(program: string, gitdir: string) {
    this.#program = program;
    this.#gitdir = gitdir;
    this.#process = startGit(program, gitdir, ["cat-file", "--batch"], LIMITS);
    this.#process.child.stdout.on("data", (chunk: Buffer) => {
      try {
        this.#receive(chunk);
      } catch (error) {
        this.stop(error);
      }
    });
    void this.#process.failure.then((cause = "") => this.#handleExit(cause));
  }

  add(read: Read): void {
    this.#reads.add(read);
    if (this.#reads.size === 1) this.#setBusy(true);
    this.#process.child.stdin.write(`${read.oid}\n`);
  }

  /** Ends the process. `error` fails the current read, and the others move to a new process. */
  stop(error?: unknown): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    readers.delete(this.#gitdir);
    clearTimeout(this.#timer);
    this.#process.child.kill("SIGKILL");
    const reads = [...this.#reads];
    if (error !== undefined) reads.shift()?.reject(error);
    for (const read of reads) submit(this.#program, this.#gitdir, read);
  }

  #receive(chunk: Buffer): void {
    this.#timer?.refresh();
    for (let offset = 0; offset < chunk.length && !this.#isStopped;) {
      const body = this.#body;
      if (body === undefined) {
        const end = chunk.indexOf(LINE_FEED, offset);
        this.#header += chunk.toString("latin1", offset, end === -1 ? undefined : end);
        if (end === -1) return;
        offset = end + 1;
        this.#endHeader();
      } else {
        const copied = chunk.copy(body.bytes, body.length, offset);
        offset += copied;
        body.length += copied;
        if (body.length < body.bytes.length) return;
        this.#answer({ type: body.type, bytes: body.bytes.subarray(0, -1) });
      }
    }
  }

  #endHeader(): void {
    const [, word, size] = this.#header.split(" ");
    this.#header = "";
    const type = OBJECT_TYPES.find((each) => each === word);
    if (type === undefined) {
      this.#answer(undefined);
      return;
    }
    checkFileSize(Number(size));
    this.#body = { type, bytes: Buffer.allocUnsafe(Number(size) + 1), length: 0 };
  }

  #answer(found: GitObject | undefined): void {
    this.#body = undefined;
    const [read] = this.#reads;
    if (read === undefined) return;
    this.#reads.delete(read);
    read.resolve(found);
    if (this.#reads.size === 0) this.#setBusy(false);
  }

  /** An idle process does not keep the program from exiting, and ends with it. */
  #setBusy(isBusy: boolean): void {
    const { child } = this.#process;
    for (const handle of [child, ...child.stdio.filter((each) => each instanceof Socket)]) {
      if (isBusy) handle.ref();
      else handle.unref();
    }
    clearTimeout(this.#timer);
    // Even a surplus process waits a moment, because the next read often follows at once.
    const idleMs = readers.size > KEPT_PROCESSES_MAX ? 100 : IDLE_MS;
    this.#timer = setTimeout(
      () => this.stop(new SourceError("timed-out", `${this.#gitdir}: git did not answer`)),
      isBusy ? ANSWER_TIMEOUT_MS : idleMs,
    ).unref();
  }

  #handleExit(cause: string): void {
    if (this.#isStopped) return;
    // A clone that was cleared has no objects until its next fetch.
    if (cause.includes("not a git repository")) {
      for (const read of this.#reads) read.resolve(undefined);
      this.#reads.clear();
    }
    this.stop(this.#errorFor(cause));
  }

  #errorFor(cause: string): Error {
    if (cause.includes("over limit")) {
      return new SourceError("too-large", "the file is derived from one of more than 256 MiB");
    }
    // A process that was killed or could not start says nothing about the packs.
    return /^(?:SIG(?:KILL|TERM|INT)|spawn )|out of memory|Too many open files/i.test(cause)
      ? new SourceError("unreachable", `${this.#gitdir}: git was interrupted: ${cause}`)
      : new DamagedStoreError(`an object in ${this.#gitdir} is corrupt`, { cause });
  }
}
