import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, relative } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { readLockstepVersion } from "../../../src/adapters/files/version.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import { configMapManifest, manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { pathWith, programPath } from "../../support/real/programs.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";

const ROOT = join(import.meta.dirname, "../../..");
const exec = promisify(execFile);
const folder = await mkdtemp(join(tmpdir(), "lockstep-package-"));
const releaseFolder = join(folder, "released");
const version = await readLockstepVersion();
const fileList = await git(ROOT, ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
const sources = fileList.split("\0").filter((path) => path !== "" && existsSync(join(ROOT, path)));

/**
 * The install methods. Only `test:full` installs from Git, which also installs every development
 * dependency and builds.
 */
const INSTALLS = IS_SOAK ? ["tarball", "git"] : ["tarball"];

beforeAll(async () => {
  const clone = join(folder, "clone");
  await Promise.all(sources.map(async (path) => cp(join(ROOT, path), join(clone, path))));
  if (IS_SOAK) {
    await git(clone, ["init", "--quiet"]);
    await git(clone, ["add", "."]);
    await git(clone, ["commit", "--quiet", "--message=Snapshot"]);
  }
  await symlink(join(ROOT, "node_modules"), join(clone, "node_modules"));
  await exec("env", [`PATH=${pathWith("helm")}`, ".ci/release", "files", releaseFolder], {
    cwd: clone,
  });
  await install("tarball", join(releaseFolder, `lockstep-${version}.tgz`));
  if (IS_SOAK) await install("git", `git+file://${clone}`);
  await rm(clone, { recursive: true });
}, 230_000);
afterAll(async () => rm(folder, { recursive: true, force: true }));

/**
 * Installs the package offline. With the project's lock file, npm finds every dependency in the
 * cache that `npm ci` filled.
 */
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

test.each(INSTALLS)(
  "the %s install contains the program and its data, but no source or test",
  async (name) => {
    const files = await installedFiles(name);
    const dataFiles = sources.filter(
      (path) =>
        /^(src|simulator\/src|charts|manifests-example)\//.test(path) && !/\.(ts|md)$/.test(path),
    );
    const requiredFiles = [...dataFiles, "dist/web/page/page.js", "dist/THIRD-PARTY-LICENSES.txt"];
    expect(requiredFiles.filter((path) => !files.includes(path))).toEqual([]);
    expect(files.filter((path) => /^((simulator\/)?test\/|\.)|\.(ts|map)$/.test(path))).toEqual([]);
  },
);

test("the tarball has no script that npm would ask the user to allow", async () => {
  const manifest = await readFile(
    join(folder, "tarball/node_modules/lockstep/package.json"),
    "utf8",
  );
  expect(manifest).not.toMatch(/"(?:prepare|(?:pre|post)?install)":/);
});

test("a release has the chart, an SBOM and the tarball, with their checksums", async () => {
  const chart = `lockstep-chart-${version}.tgz`;
  const { stdout } = await exec("sha256sum", ["--check", "SHA256SUMS"], { cwd: releaseFolder });
  expect(stdout.trim().split("\n").toSorted()).toEqual(
    [`lockstep-${version}.tgz`, chart, "lockstep.cdx.json"].map((name) => `${name}: OK`),
  );
  const shown = await exec(programPath("helm"), ["show", "chart", chart], { cwd: releaseFolder });
  expect(shown.stdout).toContain(`\nversion: ${version}\n`);
});

test("the SBOM lists every bundled library, and no development tool", async () => {
  const sbom = JSON.parse(await readFile(join(releaseFolder, "lockstep.cdx.json"), "utf8"));
  const listed: string[] = sbom.components.map((each) => `${each.name}@${each.version}`);
  const licenses = join(folder, "tarball/node_modules/lockstep/dist/THIRD-PARTY-LICENSES.txt");
  const bundled = [
    ...(await readFile(licenses, "utf8")).matchAll(/^{"name":"(.+?)","version":"(.+?)"/gm),
  ].map((match) => `${match[1]}@${match[2]}`);
  expect(bundled).toContainEqual(expect.stringMatching(/^yaml@/));
  expect(bundled.filter((each) => !listed.includes(each))).toEqual([]);
  expect(listed.filter((each) => each.startsWith("vitest@"))).toEqual([]);
});

async function runInstalled(name: string, cwd: string, args: readonly string[]) {
  const PATH = [dirname(process.execPath), pathWith()].join(delimiter);
  const lockstep = join(folder, name, "node_modules/.bin/lockstep");
  return exec(lockstep, args, { cwd, env: { PATH }, timeout: 110_000 });
}

test.runIf(IS_SOAK).concurrent.each(INSTALLS)(
  "the %s install runs the demo",
  async (name) => {
    const cwd = await mkdtemp(join(folder, "work-"));
    const demo = await runInstalled(name, cwd, ["demo", "--fast"]);
    expect(demo.stderr).toBe("");
    expect(demo.stdout).toContain("no object was ahead of its dependencies");
  },
  120_000,
);

test.concurrent.each(INSTALLS)(
  "the %s install syncs a stack with a health script",
  async (name) => {
    const cwd = await mkdtemp(join(folder, "work-"));
    const url = await makeRepository(join(cwd, "repository"));
    await commitFiles(url, { files: manifestFiles(configMapManifest("colours", { sky: "blue" })) });
    // The script runs in a worker thread, which has its own file in the package.
    const health = [{ kind: "ConfigMap", lua: 'return { status = "Healthy" }' }];
    const config = {
      cluster: { name: "test", connect: "embedded" },
      stacks: [{ name: "shop", namespace: "default", source: { url }, health }],
    };
    await writeFile(join(cwd, "agent.config.yaml"), JSON.stringify(config));
    const sync = await runInstalled(name, cwd, ["sync", "--output", "json"]);
    expect(JSON.parse(sync.stdout)).toMatchObject({
      stacks: [{ inSync: true, objects: [{ id: "ConfigMap/default/colours" }] }],
    });
  },
  120_000,
);
