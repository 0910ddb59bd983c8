import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { linkPackages, RELEASES, releaseArchivePath } from "../real/release-builds.ts";
import { run } from "../real/run.ts";

/**
 * Unpacks the earlier releases for the tests of one file. Returns a function that gives the path of a
 * release's file, by default its program.
 */
export function useReleases(): (release: string, file?: string) => string {
  let folder = "";
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "lockstep-release-"));
    for (const release of RELEASES) {
      const cwd = join(folder, release);
      await mkdir(cwd);
      await run(["tar", "-xf", releaseArchivePath(release)], { cwd });
      linkPackages(cwd);
    }
  }, 240_000);
  afterAll(async () => rm(folder, { recursive: true, force: true }));
  return (release, file = "dist/main.js") => join(folder, release, file);
}
