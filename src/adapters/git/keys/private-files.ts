import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { translateFileError } from "../../files/errors.ts";
import { removeAbandoned } from "../store/clone-folder.ts";

/**
 * Runs `work` with a temporary folder of files that only this user can read. The folder is under `workDir`, because that
 * may be the only writable place in a container.
 */
export async function withPrivateFiles<Result>(
  workDir: string,
  files: Readonly<Record<string, string | Uint8Array | undefined>>,
  work: (folder: string) => Promise<Result>,
): Promise<Result> {
  const base = join(workDir, "keys");
  let folder: string | undefined;
  try {
    await removeAbandoned(base);
    folder = await mkdtemp(`${base}.new-`);
    for (const [name, content] of Object.entries(files)) {
      if (content !== undefined) await writeFile(join(folder, name), content, { mode: 0o600 });
    }
    return await work(folder);
  } catch (error) {
    throw translateFileError(error, workDir);
  } finally {
    if (folder !== undefined) await rm(folder, { recursive: true, force: true });
  }
}
