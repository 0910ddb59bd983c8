import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { cp, mkdir, mkdtemp, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import { manifestFiles, settings } from "../../support/manifests/kube-manifests.ts";
import { pathWith } from "../../support/real/programs.ts";

const ROOT = join(import.meta.dirname, "../../..");
const exec = promisify(execFile);
const folder = await mkdtemp(join(tmpdir(), "lockstep-package-"));
const listed = await git(ROOT, ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
const sources = listed.split("\0").filter((path) => path !== "" && existsSync(join(ROOT, path)));

beforeAll(async () => {
  const clone = join(folder, "clone");
  for (const path of sources) await cp(join(ROOT, path), join(clone, path));
  await git(clone, ["init", "--quiet"]);
  await git(clone, ["add", "."]);
  await git(clone, ["commit", "--quiet", "--message=Snapshot"]);
  await symlink(join(ROOT, "node_modules"), join(clone, "node_modules"));
  const { stdout } = await exec("npm", ["pack", "--silent", "--offline"], { cwd: clone });
  await install("tarball", join(clone, stdout.trim()));
  await install("git", `git+file://${clone}`);
  await rm(clone, { recursive: true });
}, 230_000);
afterAll(async () => rm(folder, { recursive: true, force: true }));

/** With the project's lock file, npm finds every dependency in the cache that `npm ci` filled. */
async function install(name: string, spec: string): Promise<void> {
  const cwd = join(folder, name);
  await mkdir(cwd);
  await writeFile(join(cwd, "package.json"), "{}");
  await cp(join(ROOT, "package-lock.json"), join(cwd, "package-lock.json"));
  await exec("npm", ["install", "--offline", "--no-audit", spec], { cwd });
}

async function installedFiles(name: string): Promise<string[]> {
  const root = join(folder, name, "node_modules/lockstep");
  return (await readdir(root, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    .filter((path) => !path.startsWith("node_modules/"));
}

test.each(["tarball", "git"])(
  "the %s install holds the program and its data, but no source or test",
  async (name) => {
    const files = await installedFiles(name);
    const data = sources.filter(
      (path) => /^(src|simulator\/src|charts)\//.test(path) && !/\.(ts|md)$/.test(path),
    );
    const needed = [...data, "dist/web/page/page.js", "dist/THIRD-PARTY-LICENSES.txt"];
    expect(needed.filter((path) => !files.includes(path))).toEqual([]);
    expect(files.filter((path) => /^((simulator\/)?test\/|\.)|\.(ts|map)$/.test(path))).toEqual([]);
  },
);

test.concurrent.each([
  ["tarball", "node-20"],
  ["git", "node-24"],
  ["tarball", "node-26"],
] as const)(
  "the %s install runs demo and sync on %s",
  async (name, node) => {
    const cwd = await mkdtemp(join(folder, "work-"));
    const lockstep = join(folder, name, "node_modules/.bin/lockstep");
    const options = { cwd, env: { PATH: pathWith(node) }, timeout: 110_000 };

    const demo = await exec(lockstep, ["demo", "--fast"], options);
    expect(demo.stderr).toBe("");
    expect(demo.stdout).toContain("no object was ahead of its dependencies");

    const url = await makeRepository(join(cwd, "repository"));
    await commitFiles(url, { files: manifestFiles(settings("colours", { sky: "blue" })) });
    const config = {
      cluster: { name: "test", connect: "embedded" },
      stacks: [{ name: "shop", namespace: "default", source: { url } }],
    };
    await writeFile(join(cwd, "agent.config.yaml"), JSON.stringify(config));
    const sync = await exec(lockstep, ["sync", "--output", "json"], options);
    expect(JSON.parse(sync.stdout)).toMatchObject({
      stacks: [{ inSync: true, objects: [{ id: "ConfigMap/default/colours" }] }],
    });
  },
  120_000,
);
