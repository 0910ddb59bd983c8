import { SourceError } from "../../core/base/errors.ts";

/** What the system says when a folder cannot be written, whatever the program does. */
const REASONS: ReadonlyMap<string, string> = new Map([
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
 * What the system answered on the work folder, as a refusal; anything unknown comes back as it is.
 *
 * @param folder In the agent's work folder.
 */
export function translateFileError(error: unknown, folder: string): unknown {
  if (!(error instanceof Error) || !("code" in error)) return error;
  const code = String(error.code);
  const reason = REASONS.get(code) ?? (isUnmakeable(error) ? "it cannot be created" : undefined);
  if (reason === undefined) return error;
  return new SourceError("no-work-folder", `the work folder ${folder}: ${reason} (${code})`, error);
}

/** A folder in a file system that holds none but its own, such as `/proc`. */
function isUnmakeable(error: Error & { readonly code: unknown }): boolean {
  return error.code === "ENOENT" && "syscall" in error && error.syscall === "mkdir";
}
