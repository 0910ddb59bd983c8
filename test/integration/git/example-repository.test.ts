import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { createSystemClock } from "../../../src/adapters/clock/system-clock.ts";
import { EXAMPLE_MANIFESTS } from "../../../src/adapters/git/example/demo-environment.ts";
import { commitEdit, seedRepository } from "../../../src/adapters/git/example/repository.ts";
import { LocalRepository } from "../../../src/adapters/git/local/repository.ts";
import { seedExample } from "../../../src/adapters/git/source.ts";
import { readConfig } from "../../support/cli/config-text.ts";
import { ENVIRONMENT } from "../../support/real/environment.ts";

const run = promisify(execFile);

async function makeFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-example-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Runs git without a configured user name or email. */
async function git(repository: string, ...args: readonly string[]): Promise<string> {
  const env = { PATH: ENVIRONMENT.path, HOME: "/nonexistent", GIT_CONFIG_NOSYSTEM: "1" };
  return (await run("git", ["-C", repository, ...args], { env })).stdout.trim();
}

async function createExampleRepository(): Promise<string> {
  const repository = join(await makeFolder(), "repository");
  expect(await seedRepository({ repository, manifests: EXAMPLE_MANIFESTS, branch: "main" })).toBe(
    true,
  );
  return repository;
}

test("the example has a short history that ends in the current manifests", async () => {
  const repository = await createExampleRepository();
  expect((await git(repository, "log", "--reverse", "--format=%s, by %an")).split("\n")).toEqual([
    "Add the shop, by Example author",
    "Add the Elastic stack, by Example author",
    "Raise the shop to 1.4.0, by Example author",
  ]);
  expect(await git(repository, "status", "--porcelain")).toBe("");
  const workTreeOption = `--work-tree=${EXAMPLE_MANIFESTS}`;
  expect(await git(repository, workTreeOption, "status", "--porcelain", "--ignored")).toBe("");
});

test("the shop starts at 1.3.0, and the second commit adds Elastic", async () => {
  const repository = await createExampleRepository();
  expect(await git(repository, "grep", "-hoE", "shop-[a-z]+:[0-9.]+", "HEAD~2")).toBe(
    "shop-api:1.3.0\nshop-db:1.3.0\nshop-web:1.3.0",
  );
  expect(await git(repository, "ls-tree", "--name-only", "HEAD~2", "elastic")).toBe("");
  expect(await git(repository, "ls-tree", "--name-only", "HEAD~1", "elastic")).toBe("elastic");
});

test("`git commit` and `git revert` work in it without a global Git identity", async () => {
  const repository = await createExampleRepository();
  await git(repository, "revert", "--no-edit", "HEAD");
  expect(await git(repository, "grep", "-c", "1.3.0", "--", "shop")).not.toBe("");
  await git(repository, "revert", "--no-edit", "HEAD");
  await git(repository, "commit", "--quiet", "--allow-empty", "-m", "empty");
  expect(await git(repository, "log", "-3", "--format=%an")).toBe(
    "Example author\nExample author\nExample author",
  );
});

test("an existing folder is left alone, even if it is empty", async () => {
  const repository = join(await makeFolder(), "repository");
  await mkdir(repository);
  const manifests = EXAMPLE_MANIFESTS;
  expect(await seedRepository({ repository, manifests, branch: "main" })).toBe(false);
});

test("when several processes start at once, one creates the repository and the others use it", async () => {
  const folder = await makeFolder();
  const repository = join(folder, "repository");
  const options = { repository, manifests: EXAMPLE_MANIFESTS, branch: "main" };
  const results = await Promise.all(Array.from({ length: 5 }, async () => seedRepository(options)));
  expect(results.filter((each) => each)).toEqual([true]);
  expect(await git(repository, "log", "--format=%s")).not.toBe("");
  expect(await git(repository, "status", "--porcelain")).toBe("");
  expect(await readdir(folder)).toEqual(["repository"]);
  expect((await stat(repository)).mode).toBe((await stat(join(repository, "shop"))).mode);
});

test("temporary folders of a process that died after creating the repository are removed at the next start", async () => {
  const folder = await makeFolder();
  const repository = join(folder, "repository");
  await mkdir(repository);
  await mkdir(join(`${repository}.new`, "try-1"), { recursive: true });
  const manifests = EXAMPLE_MANIFESTS;
  expect(await seedRepository({ repository, manifests, branch: "main" })).toBe(false);
  expect(await readdir(folder)).toEqual(["repository"]);
});

test("a failed attempt leaves no files behind", async () => {
  const repository = join(await makeFolder(), "repository");
  // With a dangling link, the folder does not exist, but the rename fails.
  await symlink("nowhere", repository);
  const manifests = EXAMPLE_MANIFESTS;
  await expect(seedRepository({ repository, manifests, branch: "main" })).rejects.toMatchObject({
    code: "no-work-folder",
  });
  expect(await readdir(`${repository}.new`)).toEqual([]);
});

test("a half-created repository is created again", async () => {
  const folder = await makeFolder();
  const repository = join(folder, "repository");
  await mkdir(`${repository}.new`);
  await writeFile(join(`${repository}.new`, "half"), "made");
  const manifests = EXAMPLE_MANIFESTS;
  expect(await seedRepository({ repository, manifests, branch: "trunk" })).toBe(true);
  expect(await git(repository, "ls-files", "half")).toBe("");
  expect(await git(repository, "symbolic-ref", "HEAD")).toBe("refs/heads/trunk");
});

test.each([
  { url: ".lockstep/repository", first: "created", second: "existing" },
  { url: "repository", first: "not-example", second: "not-example" },
  { url: "https://git.example/team/stack", first: "not-example", second: "not-example" },
])(
  "the source $url is $first at the first start, and $second at the next",
  async ({ url, first, second }) => {
    const folder = await makeFolder();
    await mkdir(join(folder, "manifests-example"));
    await writeFile(join(folder, "manifests-example/a.yaml"), "a: 1\n");
    const parsed = readConfig(
      `cluster: { name: demo, connect: embedded }\nstacks: [{ name: a, source: { url: "${url}" } }]\n`,
    );
    if (!parsed.ok) throw new Error("the test's config is wrong");
    const { config } = parsed.value;
    const [stack] = config.stacks;
    if (stack === undefined) throw new Error("the test's config has no stack");
    expect(await seedExample(config, stack, folder)).toBe(first);
    expect(await seedExample(config, stack, folder)).toBe(second);
  },
);

test.each([
  { sibling: "manifests-example", message: "yet: npm start creates it from manifests-example" },
  { sibling: "other", message: "does not exist" },
])(
  "a missing repository next to the folder $sibling is reported as: $message",
  async ({ sibling, message }) => {
    const folder = await makeFolder();
    await mkdir(join(folder, sibling));
    const source = new LocalRepository({
      folder: join(folder, "repository"),
      ref: { branch: "main" },
      clock: createSystemClock(),
      seedFolder: join(folder, "manifests-example"),
    });
    await expect(source.findTip()).rejects.toThrow(message);
    await source.close();
  },
);

test("commits an edit, lists the changed files, and keeps the others", async () => {
  const repository = await createExampleRepository();
  const { commit, changes } = await commitEdit({
    repository,
    message: "Raise the database",
    edit: (path, text) => (path === "shop/db.yaml" ? text.replace("1.4.0", "1.5.0") : text),
  });
  expect(changes.map(({ path }) => path)).toEqual(["shop/db.yaml"]);
  expect(await git(repository, "log", "-1", "--format=%H %s")).toBe(`${commit} Raise the database`);
  expect(await git(repository, "diff", "--stat", "HEAD~1")).toContain("1 file changed");
  expect(await readFile(join(repository, "shop/db.yaml"), "utf8")).toContain("shop-db:1.5.0");
});
