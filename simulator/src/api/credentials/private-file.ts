import { readdirSync, renameSync, unlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import {
  notRegularFileError,
  type ReadFileResult,
  readRegularFile,
  toNotWritableError,
} from "../../store/file-access.ts";

const FILE_MODE = 0o600;

const BYTES_MAX = 1024 * 1024;
/**
 * Matches what follows a file's name in the name of its temporary copy: `.new`, or `.<pid>.new` as
 * earlier releases wrote it.
 */
const TEMPORARY_SUFFIX = /^(?:\.\d+)?\.new$/;

/**
 * The text of a file, or `undefined` if it does not exist.
 *
 * @throws {EmbeddedError} if it is unreadable or not a regular file.
 */
export function readPrivateFile(path: string): string | undefined {
  const result = readFileOrThrow(path);
  // The path is not a regular file, or the file is too large.
  if (result.kind === "unusable") throw notRegularFileError(path);
  return result.kind === "file" ? result.bytes.toString("utf8") : undefined;
}

function readFileOrThrow(path: string): ReadFileResult {
  try {
    return readRegularFile(path, BYTES_MAX);
  } catch (error) {
    throw toNotWritableError(error, `its file ${path}`);
  }
}

/**
 * Removes the temporary copies of `path` that killed processes left. Call it only while holding the lock
 * on the cluster's folder, or it could remove a file that another process is writing.
 * @throws {EmbeddedError}
 */
export function removeTemporaryFiles(path: string): void {
  try {
    for (const temporary of findTemporaryFiles(path)) unlinkSync(temporary);
  } catch (error) {
    throw toNotWritableError(error, `its file ${path}`);
  }
}

function findTemporaryFiles(path: string): readonly string[] {
  const folder = dirname(path);
  const name = basename(path);
  return readdirSync(folder)
    .filter(
      (entry) => entry.startsWith(`${name}.`) && TEMPORARY_SUFFIX.test(entry.slice(name.length)),
    )
    .map((entry) => join(folder, entry));
}

/**
 * Replaces a file atomically, with mode 0600.
 *
 * @throws {EmbeddedError}
 */
export function writePrivateFile(path: string, text: string): void {
  const temporary = `${path}.new`;
  // Remove a leftover temporary file first. Writing into it would keep its permissions, which may be too
  // wide.
  removeTemporaryFiles(path);
  try {
    writeFileSync(temporary, text, { mode: FILE_MODE, flag: "wx", flush: true });
    renameSync(temporary, path);
  } catch (error) {
    removeTemporaryFiles(path);
    throw toNotWritableError(error, `its file ${path}`);
  }
}
