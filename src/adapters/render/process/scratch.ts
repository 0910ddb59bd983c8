import { rmSync } from "node:fs";
import { lstat, mkdir, mkdtemp, readdir, realpath, rm } from "node:fs/promises";
import { join } from "node:path";
import { SourceError } from "../../../core/model/base/errors.ts";
import { translateFileError } from "../../files/errors.ts";
import { onAbortRenders } from "./exit-handlers.ts";

const PREFIX = "lockstep-render-";
/** A scratch folder older than this was left by a killed process. No render takes that long. */
const ABANDONED_AFTER_MS = 600_000;
const RM_OPTIONS = { recursive: true, force: true };

/** Runs `use` with a folder that only this user can read, in the first writable parent, and removes it afterwards. */
export async function withScratchFolder<Result>(
  parents: readonly string[],
  use: (folder: string) => Promise<Result>,
): Promise<Result> {
  const folder = await createScratchFolder(parents);
  const unregister = onAbortRenders(() => rmSync(folder, RM_OPTIONS));
  try {
    return await use(folder);
  } catch (error) {
    throw translateFileError(error, join(folder, ".."));
  } finally {
    await rm(folder, RM_OPTIONS);
    unregister();
  }
}

async function createScratchFolder(parents: readonly string[]): Promise<string> {
  for (const parent of parents) {
    try {
      await mkdir(parent, { recursive: true });
      await removeAbandoned(parent);
      return await realpath(await mkdtemp(join(parent, PREFIX)));
    } catch {
      // The parent may be read-only, as /tmp is in a hardened container. Try the next one.
    }
  }
  throw new SourceError("no-work-folder", `cannot create a folder in ${parents.join(" or ")}`);
}

/**
 * Removes the scratch folders of killed processes. Failures are ignored, because a folder may
 * belong to another user.
 */
async function removeAbandoned(parent: string): Promise<void> {
  const names = (await readdir(parent)).filter((name) => name.startsWith(PREFIX));
  await Promise.allSettled(
    names.map(async (name) => {
      const { mtimeMs } = await lstat(join(parent, name));
      if (Date.now() - mtimeMs > ABANDONED_AFTER_MS) await rm(join(parent, name), RM_OPTIONS);
    }),
  );
}
