import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { ENVIRONMENT } from "../../support/real/environment.ts";
import { LAST_RELEASE } from "../../support/real/release-builds.ts";
import { run } from "../../support/real/run.ts";
import { cached } from "./cache.ts";
import { buildImage, engineInputs, saveImage } from "./engine.ts";

export const ROOT = join(import.meta.dirname, "../../..");

export const IMAGES = {
  agent: "registry.example/lockstep:test",
  earlierAgent: `registry.example/lockstep:${LAST_RELEASE}`,
  gitServer: "registry.example/git-server:test",
};

/** An archive with the image of the checkout, or with the one that `LOCKSTEP_TEST_IMAGE` names. */
export async function agentImage(): Promise<string> {
  const { image } = ENVIRONMENT;
  if (image !== undefined) {
    // A tag may have moved, so only a digest finds an earlier archive.
    const inputs = [image, image.includes("@") ? "" : String(Date.now())];
    return cached("agent", inputs, async (path) => saveImage(image, IMAGES.agent, path));
  }
  const inputs = await contentOf(ROOT, [":!test", ":!simulator/test", ":!docs/*.md"]);
  return cached("agent", inputs, async (path) => buildImage(ROOT, IMAGES.agent, path));
}

/** An archive with the image of the last release, built from Git history with its own Dockerfile and lock file. */
export async function earlierAgentImage(): Promise<string> {
  return cached("earlier-agent", [...engineInputs(), LAST_RELEASE], async (path) => {
    // If the build is interrupted, the next one removes this folder from the cache.
    const folder = await mkdtemp(`${path}-source-`);
    try {
      await extractEarlierRelease(folder, ".");
      await buildImage(folder, IMAGES.earlierAgent, path);
    } finally {
      await rm(folder, { recursive: true });
    }
  });
}

export async function extractEarlierRelease(folder: string, path: string): Promise<void> {
  const archive = join(folder, "source.tar");
  await run(["git", "archive", "--output", archive, LAST_RELEASE, path], { cwd: ROOT });
  await run(["tar", "-xf", archive], { cwd: folder });
}

export async function gitServerImage(): Promise<string> {
  const context = join(import.meta.dirname, "git-server");
  const inputs = await contentOf(context, []);
  return cached("git-server", inputs, async (path) => buildImage(context, IMAGES.gitServer, path));
}

/** The engine, and the names and contents of the files in a folder that Git does not ignore. */
async function contentOf(cwd: string, pathspecs: readonly string[]) {
  const list = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--"];
  const names = (await run([...list, ...pathspecs], { cwd })).split("\0").filter(Boolean);
  const content: (string | Buffer)[] = engineInputs();
  for (const name of names.toSorted()) {
    if (existsSync(join(cwd, name))) content.push(name, await readFile(join(cwd, name)));
  }
  return content;
}
