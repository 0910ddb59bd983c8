import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type GitFixture,
  makeFolderFixture,
  makeServedFixture,
} from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { errorOf, readFileAt, summarizeTree } from "../../support/git/source-helpers.ts";

const UNKNOWN_COMMIT = "0123456789abcdef0123456789abcdef01234567";

describe.each([
  { location: "a folder", createFixture: makeFolderFixture },
  { location: "https", createFixture: makeServedFixture },
])("a source in $location", ({ createFixture }) => {
  let fixture: GitFixture;
  beforeAll(async () => {
    fixture = await createFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });

  test("reads the history behind the tip, although a new clone has only the tip", async () => {
    const { folder, url } = await fixture.makeRepository();
    const first = await commitFiles(folder, { files: { a: "1" } });
    const second = await commitFiles(folder, { files: { b: "1" } });
    const source = fixture.openSource(url);
    const history = await source.readHistory(await source.findTip());
    expect(history.commits).toMatchObject([{ id: second, parents: [first] }, { id: first }]);
    expect(summarizeTree(await history.readTree(first))).toEqual(["file a"]);
  });

  test("reads the tip's tree, file contents and commit message", async () => {
    const { folder, url } = await fixture.makeRepository();
    const files = {
      "shop/web.yaml": "kind: Deployment # ü\n",
      "db.yaml": "",
      "link.yaml": { symlink: "shop/web.yaml" },
    };
    const commit = await commitFiles(folder, {
      files,
      message: "Start the shop\n\nSigned-off-by: Ada\n",
    });
    const source = fixture.openSource(url);
    expect(await source.findTip()).toBe(commit);
    const tree = await source.readTree(commit);
    expect(summarizeTree(tree)).toEqual([
      "file db.yaml",
      "file shop/web.yaml",
      "symlink link.yaml",
    ]);
    expect(await readFileAt(source, commit, "shop/web.yaml")).toBe("kind: Deployment # ü\n");
    expect(await readFileAt(source, commit, "db.yaml")).toBe("");
    expect(await readFileAt(source, commit, "link.yaml")).toBe("shop/web.yaml");
    expect(await source.readCommit(commit)).toMatchObject({
      author: "Ada <ada@example.com>",
      message: "Start the shop\n\nSigned-off-by: Ada\n",
    });
  });

  test("lists only what is under the path, with paths from the root", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, {
      files: { "a/b/c.yaml": "1", "a/d.yaml": "2", "e.yaml": "3" },
    });
    const source = fixture.openSource(url, { config: { path: "a" } });
    await source.findTip();
    expect(summarizeTree(await source.readTree(commit))).toEqual([
      "file a/b/c.yaml",
      "file a/d.yaml",
    ]);
  });

  test.each(["missing", "a/file.yaml/x"])(
    "the missing path %s fails with not-found",
    async (path) => {
      const { folder, url } = await fixture.makeRepository();
      const commit = await commitFiles(folder, { files: { "a/file.yaml": "1", "file.yaml": "1" } });
      const source = fixture.openSource(url, { config: { path } });
      await source.findTip();
      await expect(source.readTree(commit)).rejects.toMatchObject({ code: "not-found" });
    },
  );

  test("follows new commits, and can still read and compare older ones", async () => {
    const { folder, url } = await fixture.makeRepository();
    const source = fixture.openSource(url);
    const firstCommit = await commitFiles(folder, { files: { "a.yaml": "1", "b.yaml": "same" } });
    expect(await source.findTip()).toBe(firstCommit);
    const secondCommit = await commitFiles(folder, { files: { "a.yaml": "2" } });
    const thirdCommit = await commitFiles(folder, { files: { "a.yaml": "3" } });
    expect(await source.findTip()).toBe(thirdCommit);
    const texts = [firstCommit, secondCommit, thirdCommit].map(
      async (commit) => await readFileAt(source, commit, "a.yaml"),
    );
    expect(await Promise.all(texts)).toEqual(["1", "2", "3"]);
    expect([
      await source.relate(firstCommit, thirdCommit),
      await source.relate(thirdCommit, firstCommit),
      await source.relate(secondCommit, secondCommit),
      await source.relate(UNKNOWN_COMMIT, thirdCommit),
    ]).toEqual(["ancestor", "descendant", "same", "unknown"]);
  });

  test("accepts a rewritten branch", async () => {
    const { folder, url } = await fixture.makeRepository();
    const source = fixture.openSource(url);
    const base = await commitFiles(folder, { files: { "a.yaml": "0" } });
    const replacedCommit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    expect(await source.findTip()).toBe(replacedCommit);
    const rewritten = await commitFiles(folder, { files: { "a.yaml": "2" }, from: base });
    expect(await source.findTip()).toBe(rewritten);
    expect(await readFileAt(source, rewritten, "a.yaml")).toBe("2");
    expect(await readFileAt(source, replacedCommit, "a.yaml")).toBe("1");
    expect(await source.relate(replacedCommit, rewritten)).toBe("diverged");
    // `from: "none"` creates a commit without a parent.
    const newRoot = await commitFiles(folder, { files: { "z.yaml": "9" }, from: "none" });
    expect(await source.findTip()).toBe(newRoot);
    expect(summarizeTree(await source.readTree(newRoot))).toEqual(["file z.yaml"]);
  });

  test("reads packed refs and branches with slashes", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { "a.yaml": "1" }, branch: "team/one" });
    await commitFiles(folder, { files: { "a.yaml": "2" }, branch: "team/one-more" });
    await git(folder, ["pack-refs", "--all"]);
    await git(folder, ["gc", "--quiet"]);
    const source = fixture.openSource(url, { config: { branch: "team/one" } });
    expect(await source.findTip()).toBe(commit);
    expect(summarizeTree(await source.readTree(commit))).toEqual(["file a.yaml"]);
  });

  test.each([
    {
      what: "a missing branch",
      branches: ["main", "dev/x"],
      code: "no-such-branch",
      message: /branch prod not found; existing branches: dev\/x, main/,
    },
    {
      what: "an empty repository",
      branches: [],
      code: "no-such-branch",
      message: /is empty; push a commit to branch prod/,
    },
  ])("$what fails with $code", async ({ branches, code, message }) => {
    const { folder, url } = await fixture.makeRepository();
    for (const branch of branches) {
      await commitFiles(folder, { files: { a: "1" }, branch });
    }
    const source = fixture.openSource(url, { config: { branch: "prod" } });
    const failure = await errorOf(source.findTip());
    expect(failure).toContain(code);
    expect(failure).toMatch(message);
  });

  test("a missing repository fails with not-found", async () => {
    const { url } = await fixture.makeRepository();
    const source = fixture.openSource(url.replace("shop", "none"));
    await expect(source.findTip()).rejects.toMatchObject({ code: "not-found" });
  });

  test("an unknown commit fails with lost-commit", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { a: "1" } });
    const source = fixture.openSource(url);
    await source.findTip();
    await expect(source.readTree(UNKNOWN_COMMIT)).rejects.toMatchObject({ code: "lost-commit" });
  });

  test("refuses a SHA-256 repository", async () => {
    const { folder, url } = await fixture.makeRepository();
    const name = `sha256-${folder.split("/").at(-1)}`;
    await git(fixture.root, [
      "init",
      "--quiet",
      "--bare",
      "--object-format=sha256",
      "-b",
      "main",
      name,
    ]);
    await commitFiles(join(fixture.root, name), { files: { a: "1" } });
    const source = fixture.openSource(url.replace(/[^/]+$/, name));
    expect(await errorOf(source.findTip())).toMatch(/^unsupported: .*SHA-256/);
  });

  test("reads a file of 4 MiB, but not a larger one or one that is not UTF-8", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, {
      files: {
        "full.yaml": Buffer.alloc(4 * 1024 * 1024, "a"),
        "big.yaml": Buffer.alloc(4 * 1024 * 1024 + 1, "a"),
        "binary.yaml": Buffer.from([0x61, 0xff, 0x62]),
      },
    });
    const source = fixture.openSource(url);
    await source.findTip();
    await expect(readFileAt(source, commit, "big.yaml")).rejects.toMatchObject({
      code: "too-large",
    });
    await expect(readFileAt(source, commit, "binary.yaml")).rejects.toMatchObject({
      code: "unsupported",
    });
    expect(await readFileAt(source, commit, "full.yaml")).toHaveLength(4 * 1024 * 1024);
  });

  test("lists a large tree in full, and rejects one whose repeated subtrees expand exponentially", async () => {
    const { folder, url } = await fixture.makeRepository();
    const blob = (await git(folder, ["hash-object", "-w", "--stdin"])).trim();
    const files = await makeTree(folder, 300, `100644 blob ${blob}`);
    const wide = await makeTree(folder, 300, `040000 tree ${files}`);
    const empty = await makeTree(folder, 0, "");
    let bomb = await makeTree(folder, 50, `040000 tree ${empty}`);
    for (let level = 0; level < 4; level += 1) {
      bomb = await makeTree(folder, 50, `040000 tree ${bomb}`);
    }
    const root = await git(
      folder,
      ["mktree"],
      Buffer.from(`040000 tree ${wide}\twide\n040000 tree ${bomb}\tbomb\n`),
    );
    const commit = (await git(folder, ["commit-tree", "-m", "x", root.trim()])).trim();
    await git(folder, ["update-ref", "refs/heads/main", commit]);
    const source = fixture.openSource(url, { config: { path: "wide" } });
    await source.findTip();
    expect(await source.readTree(commit)).toHaveLength(90_000);
    const bombSource = fixture.openSource(url, { config: { path: "bomb" } });
    await bombSource.findTip();
    await expect(bombSource.readTree(commit)).rejects.toMatchObject({ code: "too-large" });
  });

  test("refuses a file name that is not UTF-8", async () => {
    const { folder, url } = await fixture.makeRepository();
    const blob = (await git(folder, ["hash-object", "-w", "--stdin"])).trim();
    const line = Buffer.concat([
      Buffer.from(`100644 blob ${blob}\ta`),
      Buffer.from([0xff]),
      Buffer.from("b\n"),
    ]);
    const commit = (
      await git(folder, ["commit-tree", "-m", "x", (await git(folder, ["mktree"], line)).trim()])
    ).trim();
    await git(folder, ["update-ref", "refs/heads/main", commit]);
    const source = fixture.openSource(url);
    await source.findTip();
    await expect(source.readTree(commit)).rejects.toMatchObject({ code: "unsupported" });
  });

  test("serves concurrent readers while the branch moves", async () => {
    const { folder, url } = await fixture.makeRepository();
    const source = fixture.openSource(url);
    const firstCommit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    await source.findTip();
    const secondCommit = await commitFiles(folder, { files: { "a.yaml": "2" } });
    const tips = Promise.all([source.findTip(), source.findTip(), source.findTip()]);
    const trees = Promise.all(
      [firstCommit, firstCommit, firstCommit].map(async (commit) =>
        summarizeTree(await source.readTree(commit)),
      ),
    );
    expect([await tips, await trees]).toEqual([
      [secondCommit, secondCommit, secondCommit],
      [["file a.yaml"], ["file a.yaml"], ["file a.yaml"]],
    ]);
  });
});

/** Writes a tree with `count` entries that all point to `entry` (`<mode> <type> <id>`). */
async function makeTree(folder: string, count: number, entry: string): Promise<string> {
  const lines = Array.from({ length: count }, (_, index) => `${entry}\tn${index}\n`);
  return (await git(folder, ["mktree"], Buffer.from(lines.join("")))).trim();
}
