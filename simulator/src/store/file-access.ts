import { closeSync, constants, fstatSync, openSync, readFileSync } from "node:fs";
import { EmbeddedError } from "../base/embedded-error.ts";

/** The result of reading a path. */
export type ReadFileResult =
  | { readonly kind: "absent" }
  /** A folder, pipe, socket or device, or a file above the size limit. */
  | { readonly kind: "unusable" }
  | { readonly kind: "file"; readonly bytes: Buffer; readonly modifiedMs: number };

/**
 * Reads a file after checking its type and size, because reading a pipe would never end. File
 * system errors are thrown unchanged.
 */
export function readRegularFile(path: string, bytesMax: number): ReadFileResult {
  const descriptor = openToRead(path);
  if (typeof descriptor !== "number") return descriptor;
  try {
    const stats = fstatSync(descriptor);
    if (!stats.isFile() || stats.size > bytesMax) return { kind: "unusable" };
    return { kind: "file", bytes: readFileSync(descriptor), modifiedMs: stats.mtimeMs };
  } finally {
    closeSync(descriptor);
  }
}

function openToRead(path: string): number | ReadFileResult {
  try {
    // Without O_NONBLOCK, opening a pipe would block until it has a writer.
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    const code = systemCode(error);
    if (code === "ENOENT") return { kind: "absent" };
    // ENXIO means a socket, or a device that does not exist.
    if (code === "ENXIO") return { kind: "unusable" };
    throw error;
  }
}

/** The system error codes that mean a path is not writable. */
const NOT_WRITABLE_CODES = [
  "EACCES",
  "EPERM",
  "EROFS",
  "ENOTDIR",
  "EEXIST",
  "ENOSPC",
  "EDQUOT",
  "EISDIR",
  "ENOENT",
  "ELOOP",
  "ENAMETOOLONG",
];

/**
 * Converts a system error about an unwritable path to an `EmbeddedError`, and returns other errors
 * unchanged.
 * @param targetPhrase The words after "cannot write" in the message, such as `into its folder /x`.
 */
export function toNotWritableError(error: unknown, targetPhrase: string): unknown {
  const code = systemCode(error);
  if (code === undefined || !NOT_WRITABLE_CODES.includes(code)) return error;
  return new EmbeddedError(
    "folder-not-writable",
    `The embedded cluster cannot write ${targetPhrase} (${code}): make it writable, or change agent.workDir.`,
    error,
  );
}

/** The error for a path that should be a small regular file and is not. */
export function notRegularFileError(path: string): EmbeddedError {
  return new EmbeddedError(
    "folder-not-writable",
    `The embedded cluster cannot use ${path}, which is not a regular file or is too large: remove it, or change agent.workDir.`,
  );
}

/** The code of a system error, such as `ENOSPC`. Returns `undefined` for other errors. */
export function systemCode(error: unknown): string | undefined {
  if (!(error instanceof Error) || !("code" in error) || !("syscall" in error)) return undefined;
  return typeof error.code === "string" ? error.code : undefined;
}
