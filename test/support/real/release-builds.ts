import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ENVIRONMENT } from "./environment.ts";

/** The commit of the last release, from which the live upgrade starts. */
export const LAST_RELEASE = "06d0799";

const ROOT = join(import.meta.dirname, "../../..");

const BUILD = [
  "tar -xf source.tar",
  "rm source.tar",
  "npm ci --ignore-scripts --no-audit --no-fund",
  "npm run build",
].join(" && ");

/**
 * The folder in the cache with a release's files, the packages of its own lock file, and its `dist`.
 * It is built on first use. A shallow clone lacks the commit: run `git fetch --unshallow`.
 * @throws {Error} if the commit is missing or the build fails.
 */
export function buildRelease(commit: string): string {
  const folder = join(ENVIRONMENT.cacheDir, `release-${commit}`);
  if (existsSync(folder)) return folder;

  process.stderr.write(`Building the release ${commit} into ${folder}\n`);
  mkdirSync(ENVIRONMENT.cacheDir, { recursive: true });
  const cwd = mkdtempSync(`${folder}.unfinished-`);
  try {
    const source = ["archive", "--output", join(cwd, "source.tar"), commit, ":!test", ":!*/test"];
    execFileSync("git", source, { cwd: ROOT });
    execFileSync("sh", ["-c", BUILD], { cwd });
    // The rename is atomic, so concurrent and interrupted builds leave no partial folder.
    if (!existsSync(folder)) renameSync(cwd, folder);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
  return folder;
}

/** The entry point of a release's program. */
export function mainOfRelease(commit: string): string {
  return join(buildRelease(commit), "dist/main.js");
}
