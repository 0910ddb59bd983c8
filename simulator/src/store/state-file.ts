import {
  closeSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { EmbeddedError } from "../base/embedded-error.ts";
import { StatusError } from "../base/status-error.ts";
import { readRegularFile, systemCode, toNotWritableError } from "./file-access.ts";
import { lockFolder } from "./folder-lock.ts";
import { encodeHeader, type ParsedState, parseState } from "./state-format.ts";

/** The system error codes for a full disk or quota. */
const DISK_FULL_CODES = ["ENOSPC", "EDQUOT", "EFBIG"];

/** The change log is compacted once it is larger than both the snapshot and this size. */
const LOG_BYTES_MIN = 8 * 1024 * 1024;

/** While compaction keeps failing, the log may grow to this multiple of its normal limit. */
const LOG_GROWTH_FACTOR_MAX = 4;

/**
 * The largest state file that is read. It is more than the largest snapshot plus the longest change
 * log, and below Node's limit for one read.
 */
const FILE_BYTES_MAX = 1024 * 1024 * 1024;

interface StateFileOptions {
  readonly folder: string;
  /** The revision of a new, empty state. */
  readonly firstRevision: number;
  /** The size that the change log may reach before it is compacted. The default is 8 MiB. */
  readonly logBytesMin?: number;
  /** Receives a log message for each repair of the file. */
  readonly report: (message: string) => void;
}

/**
 * The saved state: one file with a snapshot followed by a change log. Only this process writes it.
 */
export class StateFile {
  readonly #path: string;
  readonly #logBytesMin: number;
  readonly #unlock: () => void;
  /** The descriptor of the open state file, or `undefined` after `close`. */
  #descriptor: number | undefined;
  #snapshotBytes: number;
  /**
   * The size of the intact lines. Any bytes after them are from a failed write, and the next write
   * overwrites them.
   */
  #sizeBytes: number;
  /**
   * How far the log may exceed its normal limit before compaction is tried again. It grows with each
   * failed compaction.
   */
  #extraLogBytes = 0;
  readonly initialState: ParsedState;

  /** @throws {EmbeddedError} */
  constructor(options: StateFileOptions) {
    this.#path = join(options.folder, "state.jsonl");
    this.#logBytesMin = options.logBytesMin ?? LOG_BYTES_MIN;
    this.#unlock = createAndLockFolder(options.folder);
    try {
      this.initialState = this.#open(options);
    } catch (error) {
      this.#unlock();
      throw toNotWritableError(error, `into its folder ${options.folder}`);
    }
    this.#snapshotBytes = this.initialState.snapshotBytes;
    this.#sizeBytes = this.initialState.intactBytes;
  }

  /** Whether a new snapshot should be written before the next change. */
  get needsCompaction(): boolean {
    return this.#logBytes > Math.max(this.#logBytesMin, this.#snapshotBytes) + this.#extraLogBytes;
  }

  get #logBytes(): number {
    return this.#sizeBytes - this.#snapshotBytes;
  }

  /** @throws {StatusError} If the write fails. The saved state is then unchanged. */
  append(line: Buffer): void {
    try {
      writeFully(this.#requireDescriptor(), line, this.#sizeBytes);
    } catch (error) {
      throw asStatusError(error, this.#path);
    }
    this.#sizeBytes += line.length;
  }

  /**
   * Replaces the file with a new snapshot. If that fails, changes are still appended to the old file, so
   * that deletions can succeed on a full disk.
   * @throws {StatusError} If it fails and the log exceeds `LOG_GROWTH_FACTOR_MAX` times its normal
   * limit.
   */
  replace(lines: Iterable<Buffer>): void {
    const oldDescriptor = this.#requireDescriptor();
    try {
      const snapshot = writeSnapshot(this.#path, lines);
      this.#descriptor = snapshot.descriptor;
      this.#snapshotBytes = snapshot.sizeBytes;
      this.#sizeBytes = snapshot.sizeBytes;
      this.#extraLogBytes = 0;
      closeSync(oldDescriptor);
    } catch (error) {
      const statusError = asStatusError(error, this.#path);
      const logBytesMax = LOG_GROWTH_FACTOR_MAX * Math.max(this.#logBytesMin, this.#snapshotBytes);
      if (!(statusError instanceof StatusError) || this.#logBytes > logBytesMax) throw statusError;
      this.#extraLogBytes += this.#logBytesMin;
    }
  }

  close(): void {
    if (this.#descriptor === undefined) return;
    fsyncSync(this.#descriptor);
    closeSync(this.#descriptor);
    this.#descriptor = undefined;
    this.#unlock();
  }

  #requireDescriptor(): number {
    if (this.#descriptor === undefined) throw new Error("the store is closed");
    return this.#descriptor;
  }

  #open({ firstRevision, report }: StateFileOptions): ParsedState {
    const bytes = readBytes(this.#path);
    if (bytes === undefined) {
      const header = encodeHeader({ revision: firstRevision, objects: 0 });
      this.#descriptor = writeSnapshot(this.#path, [header]).descriptor;
      return parseState(header, this.#path);
    }
    const contents = parseState(bytes, this.#path);
    this.#descriptor = openSync(this.#path, "r+");
    const truncatedBytes = bytes.length - contents.intactBytes;
    if (truncatedBytes > 0) {
      ftruncateSync(this.#descriptor, contents.intactBytes);
      report(
        `Truncated ${String(truncatedBytes)} bytes from the end of ${this.#path}: the embedded cluster's last write was interrupted before it was acknowledged.`,
      );
    }
    return contents;
  }
}

function createAndLockFolder(folder: string): () => void {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    return lockFolder(folder);
  } catch (error) {
    throw toNotWritableError(error, `into its folder ${folder}`);
  }
}

function asStatusError(error: unknown, path: string): unknown {
  const code = systemCode(error);
  if (code === undefined) return error;
  const message = `the change was not made, because the state file ${path} could not be written (${code})`;
  return DISK_FULL_CODES.includes(code)
    ? new StatusError(507, { reason: "InsufficientStorage", message })
    : new StatusError(500, { reason: "InternalError", message });
}

/**
 * @throws {EmbeddedError} `state-damaged` if the path is not a regular file within the size limit.
 */
function readBytes(path: string): Buffer | undefined {
  const contents = readRegularFile(path, FILE_BYTES_MAX);
  switch (contents.kind) {
    case "absent":
      return undefined;
    case "unusable":
      throw new EmbeddedError(
        "state-damaged",
        `The embedded cluster's state file ${path} is not a regular file of at most ${String(FILE_BYTES_MAX / 2 ** 20)} MiB: remove it to start with an empty cluster, or restore a backup.`,
      );
    case "file":
      return contents.bytes;
  }
}

/**
 * Writes a temporary file and renames it, so that a crash leaves either the old or the new
 * snapshot.
 */
function writeSnapshot(
  path: string,
  lines: Iterable<Buffer>,
): { descriptor: number; sizeBytes: number } {
  const temporaryPath = `${path}.new`;
  rmSync(temporaryPath, { force: true });
  const descriptor = openSync(temporaryPath, "wx+", 0o600);
  try {
    let sizeBytes = 0;
    for (const line of lines) {
      writeFully(descriptor, line, sizeBytes);
      sizeBytes += line.length;
    }
    fsyncSync(descriptor);
    renameSync(temporaryPath, path);
    return { descriptor, sizeBytes };
  } catch (error) {
    closeSync(descriptor);
    rmSync(temporaryPath, { force: true });
    throw error;
  }
}

/** Writes the whole buffer. One system call may write only a part. */
function writeFully(descriptor: number, bytes: Buffer, position: number): void {
  let writtenBytes = 0;
  while (writtenBytes < bytes.length) {
    writtenBytes += writeSync(
      descriptor,
      bytes,
      writtenBytes,
      bytes.length - writtenBytes,
      position + writtenBytes,
    );
  }
}
