import { randomUUID } from "node:crypto";
import * as files from "node:fs/promises";
import { dirname, join } from "node:path";

/** The mode of Git objects, which are read-only. Other files follow the umask. */
const OBJECT_MODE = 0o444;
const FILE_MODE = 0o666;

/**
 * The file system for isomorphic-git. Writes are atomic, so `kill -9` leaves no partial pack, index
 * or ref. Like Git by default, it does not fsync each object. Temporary names start with `tmp_`, so
 * `git gc` removes them.
 */
export const atomicFs = { promises: { ...files, writeFile: writeAtomically } };

async function writeAtomically(path: string, data: Uint8Array | string): Promise<void> {
  const temporary = join(dirname(path), `tmp_obj_${randomUUID()}`);
  const mode = path.includes("/objects/") ? OBJECT_MODE : FILE_MODE;
  try {
    await writeNew(temporary, data, mode);
    await files.rename(temporary, path);
  } catch (error) {
    // On a full disk, a partial file would keep using space.
    await files.rm(temporary, { force: true });
    throw error;
  }
}

async function writeNew(path: string, data: Uint8Array | string, mode: number): Promise<void> {
  const file = await files.open(path, "wx", mode);
  try {
    await file.writeFile(data);
  } finally {
    await file.close();
  }
}
