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

/** The system call that failed, such as `open`. */
function syscallOf(error: unknown): string | undefined {
  return error instanceof Error && "syscall" in error ? String(error.syscall) : undefined;
}

/**
 * Turns a file system error in the work folder into a `SourceError`. Other errors are returned
 * unchanged.
 */
export function translateFileError(error: unknown, folder: string): unknown {
  const code = errorCode(error) ?? "";
  // In a virtual file system such as `/proc`, `mkdir` fails with ENOENT.
  const isVirtual = code === "ENOENT" && syscallOf(error) === "mkdir";
  const reason = isVirtual ? "it cannot be created" : REASON_BY_CODE.get(code);
  if (reason === undefined) return error;
  return new SourceError("no-work-folder", `the work folder ${folder}: ${reason} (${code})`, error);
}
