import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll } from "vitest";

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
]);
const ROOT = join(import.meta.dirname, "../../..");
const exec = promisify(execFile);

/** The commits of the earlier releases, oldest first. */
export const RELEASES = [...BUILDS.keys()];

/**
 * Builds the earlier releases for the tests of one file, against the installed packages, so that no
 * registry is needed. Returns a function that gives the path of a release's file, by default its program.
 */
export function useReleases(): (release: string, file?: string) => string {
  let folder = "";
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "lockstep-release-"));
    for (const [release, command] of BUILDS) {
      const cwd = join(folder, release);
      await mkdir(cwd);
      await exec("git", ["archive", "--output", join(cwd, "source.tar"), release], { cwd: ROOT });
      await exec("tar", ["-xf", "source.tar"], { cwd });
      await symlink(join(ROOT, "node_modules"), join(cwd, "node_modules"));
      await exec("sh", ["-c", `PATH="$PWD/node_modules/.bin:$PATH"; ${command}`], { cwd });
    }
  }, 240_000);
  afterAll(async () => rm(folder, { recursive: true, force: true }));
  return (release, file = "dist/main.js") => join(folder, release, file);
}
