import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { inflateSync } from "node:zlib";
import { errorCode } from "../../files/errors.ts";
import { checkFileSize, FILE_BYTES_MAX } from "../../files/folder-source.ts";
import { DamagedStoreError } from "./errors.ts";
import { type GitObject, OBJECT_TYPES } from "./pack-reader.ts";

/** Room for the type, a space, the size in decimal and a NUL. */
const HEADER_BYTES_MAX = 32;

/**
 * Reads an object that has a file of its own, as the newest ones in a local repository do.
 * @returns `undefined` if the file cannot be read. `git gc` may just have moved the object to a pack.
 * @throws {DamagedStoreError} if it is corrupt.
 * @throws {SourceError} `too-large` over 128 MiB.
 */
export function readLoose(gitdir: string, oid: string): GitObject | undefined {
  const deflated = readIfPossible(`${gitdir}/objects/${oid.slice(0, 2)}/${oid.slice(2)}`);
  if (deflated === undefined) return undefined;
  const stored = inflate(deflated) ?? Buffer.alloc(0);
  const start = stored.indexOf(0) + 1;
  const bytes = stored.subarray(start);
  const header = stored.toString("latin1", 0, Math.min(start, HEADER_BYTES_MAX));
  const type = OBJECT_TYPES.find((each) => header === `${each} ${bytes.length}\0`);
  if (type === undefined || hash("sha1", stored, "hex") !== oid) {
    throw new DamagedStoreError(`an object in ${gitdir} is corrupt`);
  }
  checkFileSize(bytes.length);
  return { type, bytes };
}

function readIfPossible(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if (errorCode(error) === undefined) throw error;
    return undefined;
  }
}

function inflate(deflated: Buffer): Buffer | undefined {
  const maxOutputLength = FILE_BYTES_MAX + HEADER_BYTES_MAX;
  try {
    return inflateSync(deflated, { maxOutputLength });
  } catch (error) {
    if (errorCode(error) === "ERR_BUFFER_TOO_LARGE") checkFileSize(maxOutputLength);
    return undefined;
  }
}
