import { mkdir, mkdtempDisposable, readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

/** A temporary folder older than this was left by a crashed process. */
const ABANDONED_AFTER_MS = 3_600_000;

/** Creates the folder `<basePath>.new-…`, and removes those that crashed processes left. */
export async function makeTemporaryFolder(basePath: string): ReturnType<typeof mkdtempDisposable> {
  const parent = dirname(basePath);
  await mkdir(parent, { recursive: true });
  const temporaryFolders = (await readdir(parent)).filter((name) =>
    name.startsWith(`${basename(basePath)}.new-`),
  );
  for (const name of temporaryFolders) {
    const path = join(parent, name);
    if (await isAbandoned(path)) await rm(path, { recursive: true, force: true });
  }
  return mkdtempDisposable(`${basePath}.new-`);
}

async function isAbandoned(path: string): Promise<boolean> {
  // The process that created the folder may have removed it since it was listed.
  const stats = await stat(path).catch(() => undefined);
  return stats !== undefined && stats.mtimeMs < Date.now() - ABANDONED_AFTER_MS;
}
