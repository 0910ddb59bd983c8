import { closeSync, constants, fstatSync, openSync, readFileSync } from "node:fs";
import { EmbeddedError } from "../base/embedded-error.ts";

/** What stands at a path. */
export type FoundFile =
  | { readonly kind: "absent" }
  /** A folder, a pipe, a socket, a device, or a file that is larger than it can be. */
  | { readonly kind: "odd" }
  | { readonly kind: "file"; readonly bytes: Buffer; readonly changedMs: number };

/** Reads a file whole once it is known to be one and not too large: a pipe would never end. Errors of the file system as they come. */
export function readRegularFile(path: string, bytesMax: number): FoundFile {
  const file = openToRead(path);
  if (typeof file !== "number") return file;
  try {
    const found = fstatSync(file);
    if (!found.isFile() || found.size > bytesMax) return { kind: "odd" };
    return { kind: "file", bytes: readFileSync(file), changedMs: found.mtimeMs };
  } finally {
    closeSync(file);
  }
}

function openToRead(path: string): number | FoundFile {
  try {
    // Without the second flag this would wait for somebody to write into a pipe.
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    const code = systemCode(error);
    if (code === "ENOENT") return { kind: "absent" };
    if (code === "ENXIO") return { kind: "odd" };
    throw error;
  }
}

/** What the system says when a place is not ours to write. */
const CODES = [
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

/** The refusal that an error of the file system stands for; the error itself when it means something else. `where`: `into its folder /x`. */
export function notWritable(error: unknown, where: string): unknown {
  const code = systemCode(error);
  if (code === undefined || !CODES.includes(code)) return error;
  return new EmbeddedError(
    "folder-not-writable",
    `The embedded cluster cannot write ${where} (${code}): make it writable, or change agent.workDir.`,
    error,
  );
}

/** The refusal of something that stands where a small file of ours should. */
export function noFile(path: string): EmbeddedError {
  return new EmbeddedError(
    "folder-not-writable",
    `The embedded cluster cannot use ${path}, which is not a regular file or is too large: remove it, or change agent.workDir.`,
  );
}

/** The code that the system gave an error, such as `ENOSPC`; `undefined` for an error of ours. */
export function systemCode(error: unknown): string | undefined {
  if (!(error instanceof Error) || !("code" in error) || !("syscall" in error)) return undefined;
  return typeof error.code === "string" ? error.code : undefined;
}
