import { access, constants } from "node:fs/promises";

/** The first of these paths that this process may execute. */
export async function findExecutable(paths: readonly string[]): Promise<string | undefined> {
  for (const path of paths) {
    try {
      await access(path, constants.X_OK);
      return path;
    } catch {
      // Missing or not executable: try the next one.
    }
  }
  return undefined;
}
