import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { join } from "node:path";
import { ENVIRONMENT } from "./environment.ts";

const PAGE_BUILD = "tsc -p tsconfig.page.json --noCheck";

/**
 * The build command of each release, by commit. A shallow clone lacks these commits: run `git fetch
 * --unshallow`.
 */
const BUILDS = new Map([
  ["e4b1e2e", `tsc -p tsconfig.build.json --noCheck && ${PAGE_BUILD}`],
  ["3eaf4ae", `rolldown -c && ${PAGE_BUILD}`],
  ["a0193d6", `rolldown -c && ${PAGE_BUILD}`],
  ["87d3b7f", `rolldown -c && ${PAGE_BUILD}`],
  ["5f90722", `rolldown -c && ${PAGE_BUILD}`],
  ["069eb07", `rolldown -c && ${PAGE_BUILD}`],
]);
const ROOT = join(import.meta.dirname, "../../..");

/** The commits of the earlier releases, oldest first. */
export const RELEASES = [...BUILDS.keys()];

/** Lets a release in this folder use the installed packages, so that no registry is needed. */
export function linkPackages(folder: string): void {
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
}

/**
 * The path of a tar archive in the cache folder, with a release's files and its `dist`. It is built on
 * first use, and again when the packages change.
 * @throws {Error} if the commit is missing or the build fails.
 */
export function releaseArchivePath(release: string): string {
  const command = BUILDS.get(release);
  const packages = createHash("sha256").update(readFileSync(join(ROOT, "package-lock.json")));
  const name = `release-${release}-${packages.digest("hex").slice(0, 16)}.tar`;
  const path = join(ENVIRONMENT.cacheDir, name);
  if (existsSync(path)) return path;

  process.stderr.write(`Building the release ${release} into ${path}\n`);
  mkdirSync(ENVIRONMENT.cacheDir, { recursive: true });
  const cwd = mkdtempSync(`${path}.unfinished-`);
  try {
    const source = ["archive", "--output", join(cwd, "source.tar"), release, ":!test", ":!*/test"];
    execFileSync("git", source, { cwd: ROOT });
    linkPackages(cwd);
    const script = `tar -xf source.tar && PATH="$PWD/node_modules/.bin:$PATH" && ${command} && tar -rf source.tar dist`;
    execFileSync("sh", ["-c", script], { cwd });
    // The rename is atomic, so concurrent and interrupted builds leave no partial archive.
    renameSync(join(cwd, "source.tar"), path);
  } finally {
    rmSync(cwd, { recursive: true });
  }
  return path;
}
