import { existsSync } from "node:fs";
import { mkdir, readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { errorCode } from "../../files/errors.ts";

/** A temporary folder older than this was left by a crashed process. */
const ABANDONED_AFTER_MS = 3_600_000;

/** Most loose objects are small, and take one block of the disk each. */
const BLOCK_BYTES = 4_096;

/** Loose objects up to this total size never cause a new clone, however small the repository. */
const LOOSE_BYTES_ALLOWED = 2 * 1024 * 1024;

/**
 * Whether the loose objects from our own commits use more disk space than a new clone would. The
 * threshold grows with the repository, so a large one is cloned again less often.
 */
export async function hasTooManyLooseObjects(gitdir: string): Promise<boolean> {
  try {
    const paths = await readdir(join(gitdir, "objects"), { recursive: true });
    const looseBytes = paths.filter((path) => /[0-9a-f]{38}$/.test(path)).length * BLOCK_BYTES;
    return looseBytes > LOOSE_BYTES_ALLOWED && looseBytes > (await largestPackBytes(gitdir));
  } catch (error) {
    if (errorCode(error) === "ENOENT") return false;
    throw error;
  }
}

/** The number of packs in a clone, or 0 if there is no clone. */
export async function countPacks(gitdir: string): Promise<number> {
  const folder = join(gitdir, "objects/pack");
  if (!existsSync(folder)) return 0;
  return (await readdir(folder)).filter((name) => name.endsWith(".idx")).length;
}

/** The size of the largest pack, which is about what a new shallow clone would download. */
export async function largestPackBytes(gitdir: string): Promise<number> {
  const folder = join(gitdir, "objects/pack");
  const packs = (await readdir(folder)).filter((name) => name.endsWith(".pack"));
  const sizes = packs.map(async (name) => (await stat(join(folder, name))).size);
  return Math.max(0, ...(await Promise.all(sizes)));
}

/** Removes the temporary folders (`<basePath>.new-…`) that crashed processes left. */
export async function removeAbandonedFolders(basePath: string): Promise<void> {
  const parent = dirname(basePath);
  await mkdir(parent, { recursive: true });
  const temporaryFolders = (await readdir(parent)).filter((name) =>
    name.startsWith(`${basename(basePath)}.new-`),
  );
  for (const name of temporaryFolders) {
    const path = join(parent, name);
    if (await isAbandoned(path)) await rm(path, { recursive: true, force: true });
  }
}

async function isAbandoned(path: string): Promise<boolean> {
  // The process that created the folder may have removed it since it was listed.
  const stats = await stat(path).catch(() => undefined);
  return stats !== undefined && stats.mtimeMs < Date.now() - ABANDONED_AFTER_MS;
}
