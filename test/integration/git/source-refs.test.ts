import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { PROFILES } from "../../../src/core/catalogue/profiles/profiles.ts";
import {
  type GitFixture,
  makeFolderFixture,
  makeServedFixture,
} from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { errorOf, readFileAt } from "../../support/git/source-helpers.ts";

/** Commits a file `version` that contains the tag's name, and tags it. `-m` annotates the tag. */
async function commitAndTag(folder: string, tag: string, ...options: string[]): Promise<string> {
  const commit = await commitFiles(folder, { files: { version: tag } });
  await git(folder, ["tag", "--force", ...options, tag]);
  return commit;
}

describe.each([
  { location: "a folder", createFixture: makeFolderFixture },
  { location: "https", createFixture: makeServedFixture },
])("tags and commits in $location", ({ createFixture }) => {
  let fixture: GitFixture;
  beforeAll(async () => {
    fixture = await createFixture();
  });
  afterAll(async () => fixture.close());

  test("a tag resolves to its commit: lightweight, moved, annotated, nested and packed", async () => {
    const { folder, url } = await fixture.makeRepository();
    const first = await commitAndTag(folder, "env/prod");
    await commitAndTag(folder, "env/prod-eu");
    await git(folder, ["branch", "env/prod"]);
    const source = fixture.openSource(url, { config: { tag: "env/prod" } });
    expect(await source.findTip()).toBe(first);
    const second = await commitAndTag(folder, "inner", "-mrelease");
    await git(folder, ["tag", "--force", "-mnested", "env/prod", "inner"]);
    await git(folder, ["pack-refs", "--all"]);
    expect(await source.findTip()).toBe(second);
    expect(await readFileAt(source, second, "version")).toBe("inner");
  });

  test("a semver range follows the highest matching tag as tags are added and deleted", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitAndTag(folder, "v1.8.0", "-mrelease");
    const v190Commit = await commitAndTag(folder, "v1.9.0");
    await git(folder, ["pack-refs", "--all"]);
    const source = fixture.openSource(url, { config: { semver: "1.x" } });
    expect(await source.findTip()).toBe(v190Commit);
    await commitAndTag(folder, "v1.10.0", "-mrelease");
    await commitAndTag(folder, "v2.0.0");
    expect(await readFileAt(source, await source.findTip(), "version")).toBe("v1.10.0");
    await git(folder, ["tag", "--delete", "v1.9.0", "v1.10.0"]);
    expect(await readFileAt(source, await source.findTip(), "version")).toBe("v1.8.0");
  });

  test("under Flux's rules, the newest commit wins among tags with the same version", async () => {
    const { folder, url } = await fixture.makeRepository();
    async function release(tag: string, time: number, ...options: string[]): Promise<string> {
      const commit = await commitFiles(folder, { files: { version: tag }, time });
      await git(folder, ["tag", ...options, tag]);
      return commit;
    }
    const highestBuild = await release("5.0.0+f3a", 1_000);
    const second = await release("5.0.0+0b7", 2_000, "-mrelease");
    const config = { semver: "5.x", tagRules: PROFILES.Kustomization.tags };
    const source = fixture.openSource(url, { config });
    expect(await source.findTip()).toBe(second);
    const third = await release("5.0.0+8cc", 3_000);
    await release("5.0.0+001", 500);
    expect(await source.findTip()).toBe(third);
    expect(await readFileAt(source, third, "version")).toBe("5.0.0+8cc");
    expect(await fixture.openSource(url, { config: { semver: "5.x" } }).findTip()).toBe(
      highestBuild,
    );
  });

  test("a short commit id is found behind the tip of any branch, unless a ref has that name", async () => {
    const { folder, url } = await fixture.makeRepository();
    const tip = await commitFiles(folder, { files: { version: "main" } });
    const commit = await commitFiles(folder, { branch: "fix", files: { version: "wanted" } });
    await commitFiles(folder, { branch: "fix", files: { version: "later" } });
    const revision = commit.slice(0, 7).toUpperCase();
    const source = fixture.openSource(url, { config: { revision } });
    expect(await source.findTip()).toBe(commit);
    expect(await readFileAt(source, commit, "version")).toBe("wanted");
    await git(folder, ["tag", revision, tip]);
    expect(await source.findTip()).toBe(tip);
  });

  test("a short id that no commit has is an error until that commit is pushed", async () => {
    const { folder, url } = await fixture.makeRepository();
    const first = await commitFiles(folder, { files: { version: "1" } });
    const other = await fixture.makeRepository();
    await commitFiles(other.folder, { files: { version: "1" } });
    const commit = await commitFiles(other.folder, { files: { version: "2" } });
    const tree = (await git(folder, ["rev-parse", `${first}^{tree}`])).slice(0, 8);
    const source = fixture.openSource(url, { config: { revision: commit.slice(0, 8) } });
    for (const each of [source, fixture.openSource(url, { config: { revision: tree } })]) {
      expect(await errorOf(each.findTip())).toMatch(
        /^not-found: .*matches no branch, tag or commit/,
      );
    }
    await commitFiles(folder, { files: { version: "2" } });
    expect(await source.findTip()).toBe(commit);
  });

  test("the default branch follows the repository's HEAD, and is unknown while that names no commit", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { version: "1" } });
    const source = fixture.openSource(url);
    async function findDefaultBranch(): Promise<string | undefined> {
      await source.findTip();
      return source.findDefaultBranch?.();
    }
    expect(await findDefaultBranch()).toBe("main");
    await git(folder, ["symbolic-ref", "HEAD", "refs/heads/team/develop"]);
    expect(await findDefaultBranch()).toBeUndefined();
    await git(folder, ["branch", "team/develop", "main"]);
    expect(await findDefaultBranch()).toBe("team/develop");
  });

  test("a missing tag is an error, and the last good commit can still be read", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitAndTag(folder, "v1.0.0");
    const source = fixture.openSource(url, { config: { tag: "v1" } });
    expect(await errorOf(source.findTip())).toMatch(
      /^no-such-tag: .*tag v1 not found; existing tags: v1.0.0$/,
    );
    expect(await readFileAt(source, commit, "version")).toBe("v1.0.0");
    const rangeSource = fixture.openSource(url, { config: { semver: "2.x" } });
    expect(await errorOf(rangeSource.findTip())).toMatch(/^no-such-tag: .*no tag matches 2.x/);
  });

  test("a tag of a tree is an error", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitAndTag(folder, "v1");
    await git(folder, ["tag", "-mtree", "tree", "main^{tree}"]);
    const source = fixture.openSource(url, { config: { tag: "tree" } });
    expect(await errorOf(source.findTip())).toContain("tag tree does not point to a commit");
  });

  test("a pinned commit ignores the branch and survives the loss of the work folder", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { version: "pinned" } });
    await commitAndTag(folder, "v2");
    const workDir = join(fixture.root, "pinned");
    const source = fixture.openSource(url, { workDir, config: { commit } });
    expect(await source.findTip()).toBe(commit);
    await rm(workDir, { recursive: true, force: true });
    expect(await readFileAt(source, commit, "version")).toBe("pinned");
    const missingCommitSource = fixture.openSource(url, { config: { commit: "1".repeat(40) } });
    expect(await errorOf(missingCommitSource.findTip())).toMatch(/^lost-commit: /);
  });

  test("with mayBeTag, a name resolves to the branch if there is one, and otherwise to the tag", async () => {
    const { folder, url } = await fixture.makeRepository();
    const taggedCommit = await commitAndTag(folder, "next", "-mrelease");
    const source = fixture.openSource(url, { config: { branch: "next", mayBeTag: true } });
    expect(await source.findTip()).toBe(taggedCommit);
    const branchOnlySource = fixture.openSource(url, { config: { branch: "next" } });
    expect(await errorOf(branchOnlySource.findTip())).toMatch(/^no-such-branch: /);
    const branchCommit = await commitFiles(folder, {
      branch: "next",
      files: { version: "branch" },
    });
    expect(await source.findTip()).toBe(branchCommit);
  });
});

test("a new matching tag in a local repository triggers the watch", async () => {
  const fixture = await makeFolderFixture();
  onTestFinished(async () => fixture.close());
  const { folder, url } = await fixture.makeRepository();
  const commit = await commitAndTag(folder, "a");
  const onChange = vi.fn<() => void>();
  fixture.openSource(url, { config: { semver: "1.x" } }).watch(onChange);
  await vi.waitFor(() => expect(onChange).toHaveBeenCalledTimes(1), { timeout: 20_000 });
  await git(folder, ["tag", "v1.1.0", commit]);
  await vi.waitFor(() => expect(onChange).toHaveBeenCalledTimes(2), { timeout: 20_000 });
});

test("during an outage, the default branch is the one that an earlier process saw, or else an error", async () => {
  const fixture = await makeServedFixture();
  onTestFinished(async () => fixture.close());
  const { folder, url } = await fixture.makeRepository();
  await commitFiles(folder, { files: { version: "1" } });
  const workDir = join(fixture.root, "work");
  await fixture.openSource(url, { workDir }).findDefaultBranch?.();
  fixture.server.intercept = (_, response) => Boolean(response.writeHead(503).end());
  expect(await fixture.openSource(url, { workDir }).findDefaultBranch?.()).toBe("main");
  await expect(fixture.openSource(url).findDefaultBranch?.()).rejects.toThrow("HTTP 503");
});
