import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, rename, rm, stat, utimes } from "node:fs/promises";
import { join } from "node:path";
import { ENVIRONMENT } from "../../support/real/environment.ts";

const CACHE_FOLDER = join(ENVIRONMENT.cacheDir, "cluster");

/** Another checkout may still be using an entry that is younger than this. */
const UNUSED_MS_MAX = 30 * 60_000;

/**
 * The path of a file or folder in the cache. `make` creates it unless an earlier run did so for the
 * same inputs. A new entry replaces the unused ones of its name.
 */
export async function cached(
  name: string,
  inputs: readonly (string | Buffer)[],
  make: (path: string) => Promise<unknown>,
): Promise<string> {
  const hash = createHash("sha256");
  for (const input of inputs) hash.update(input).update("\0");
  const folder = join(CACHE_FOLDER, name);
  const path = join(folder, hash.digest("hex").slice(0, 16));
  if (!existsSync(path)) {
    await mkdir(folder, { recursive: true });
    await removeUnused(folder);
    process.stderr.write(`Building ${path}\n`);
    // The rename is atomic, so an interrupted build leaves no partial entry.
    const unfinished = `${path}-${process.pid}-unfinished`;
    try {
      await make(unfinished);
      if (!existsSync(path)) await rename(unfinished, path);
    } finally {
      await rm(unfinished, { recursive: true, force: true });
    }
  }
  await utimes(path, new Date(), new Date());
  return path;
}

async function removeUnused(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const { mtimeMs } = await stat(join(folder, name));
    if (Date.now() - mtimeMs > UNUSED_MS_MAX) await rm(join(folder, name), { recursive: true });
  }
}
