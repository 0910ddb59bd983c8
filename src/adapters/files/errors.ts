import { SourceError } from "../../core/model/base/errors.ts";

/** File system errors that come from the environment, not from a bug. */
const REASON_BY_CODE: ReadonlyMap<string, string> = new Map([
  ["EACCES", "permission denied"],
  ["EPERM", "permission denied"],
  ["EROFS", "it is read-only"],
  ["ENOTDIR", "a part of its path is a file"],
  ["ELOOP", "too many levels of symbolic links"],
  ["ENAMETOOLONG", "its path is too long"],
  ["ENOSPC", "the disk is full"],
  ["EDQUOT", "disk quota exceeded"],
  ["EFBIG", "file too large"],
  ["EIO", "input/output error"],
  ["ESTALE", "stale file handle"],
  ["EMFILE", "this process has too many open files"],
  ["ENFILE", "the machine has too many open files"],
]);

/** The code of an error of the system or of Node, such as `ENOENT`. */
export function errorCode(error: unknown): string | undefined {
  return error instanceof Error && "code" in error ? String(error.code) : undefined;
}

/**
 * Turns a file system error in the work folder into a `SourceError`. Other errors are returned
 * unchanged.
 */
export function translateFileError(error: unknown, folder: string): unknown {
  if (!(error instanceof Error) || !("code" in error)) return error;
  const code = String(error.code);
  const reason =
    REASON_BY_CODE.get(code) ??
    (isMkdirInVirtualFileSystem(error) ? "it cannot be created" : undefined);
  if (reason === undefined) return error;
  return new SourceError("no-work-folder", `the work folder ${folder}: ${reason} (${code})`, error);
}

/**
 * Whether the error is a `mkdir` that failed with ENOENT, as it does in a virtual file system such
 * as `/proc`.
 */
function isMkdirInVirtualFileSystem(error: Error & { readonly code: unknown }): boolean {
  return error.code === "ENOENT" && "syscall" in error && error.syscall === "mkdir";
}
