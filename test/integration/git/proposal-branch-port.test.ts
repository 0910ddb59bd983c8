import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ProposalBranchPort } from "../../../src/ports/proposal-branch-port.ts";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";

const BRANCH = "lockstep/demo/shop-adopt";
const FILES = { "shop/web.yaml": "replicas: 1\n", "shop/db.yaml": "size: 1\n", README: "hello\n" };
const EDIT = new Map([["shop/web.yaml", "replicas: 3\n"]]);

describe("The branch of a pull request", () => {
  let fixture: ServedFixture;
  beforeAll(async () => {
    fixture = await makeServedFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });

  async function open(): Promise<{ folder: string; base: string; branch: ProposalBranchPort }> {
    const { folder, url } = await fixture.makeRepository();
    const base = await commitFiles(folder, { files: FILES });
    return { folder, base, branch: fixture.openProposalBranch(url) };
  }

  test("is one commit on top of the synced branch, and changes nothing else", async () => {
    const { folder, base, branch } = await open();
    expect(await branch.findTip()).toBeUndefined();
    // `expected` is the expected tip of the branch, or undefined if it must not exist.
    const rebuilt = await branch.rebuild({
      base,
      files: EDIT,
      message: "Adopt",
      expected: undefined,
    });
    expect(rebuilt.kind).toBe("pushed");
    expect(await logOf(folder)).toEqual([`${base} Adopt`]);
    expect(await git(folder, ["diff", "--stat", "--format=", base, BRANCH])).toContain(
      "shop/web.yaml | 2 +-\n 1 file changed",
    );
    await git(folder, ["fsck", "--strict"]);
  });

  test("is not pushed if unchanged, and is rebuilt when the files or the base change", async () => {
    const { folder, base, branch } = await open();
    const first = await rebuild(branch, { base, files: EDIT });
    expect(await branch.findTip()).toEqual({ commit: first, isOurs: true, base });
    const sameRequest = { base, files: EDIT, message: "Adopt", expected: first };
    expect(await branch.rebuild(sameRequest)).toEqual({ kind: "same", commit: first });
    const moreFiles = new Map([...EDIT, ["shop/db.yaml", "size: 2\n"]]);
    const second = await rebuild(branch, { base, files: moreFiles, expected: first });
    const newBase = await commitFiles(folder, { files: { README: "hello again\n" } });
    // `lost-race`: this branch or its base has moved, so the caller must retry.
    expect(await branch.rebuild({ ...sameRequest, expected: second })).toEqual({
      kind: "lost-race",
      isBehind: true,
    });
    await rebuild(branch, { base: newBase, files: moreFiles, expected: second });
    expect(await logOf(folder)).toEqual([`${newBase} Adopt`]);
    expect(await git(folder, ["show", `${BRANCH}:README`])).toBe("hello again\n");
  });

  test.each([
    ["another file", "trunk", { README: "new\n" }],
    ["the same line", "main", { "shop/web.yaml": "replicas: 2\n" }],
  ])("for another branch that has changed %s, is made on %s", async (_, parent, files) => {
    const { folder, base, branch } = await open();
    await git(folder, ["branch", "trunk", base]);
    await commitFiles(folder, { files, branch: "trunk" });
    await rebuild(branch, { base, files: EDIT, onto: "trunk" });
    const tip = (await git(folder, ["rev-parse", parent])).trim();
    expect(await branch.findTip()).toMatchObject({ base: tip });
    expect(await git(folder, ["show", `${BRANCH}:shop/web.yaml`])).toBe("replicas: 3\n");
  });

  test("is not created if the base already has the same files", async () => {
    const { base, branch } = await open();
    const files = new Map([["README", "hello\n"]]);
    expect(await branch.rebuild({ base, files, message: "Adopt", expected: undefined })).toEqual({
      kind: "empty",
    });
  });

  test("restores files from an earlier commit, with their bytes and modes", async () => {
    const { folder, url } = await fixture.makeRepository();
    const old = {
      "shop/logo.png": Buffer.from([0, 255, 254]),
      "shop/link": { symlink: "logo.png" },
      "shop/was-file": "a",
      "shop/was-folder/a": "a",
    };
    const good = await commitFiles(folder, { files: old });
    const added = ["shop/was-file/b", "shop/was-folder", "shop/new/c"];
    await commitFiles(folder, {
      files: Object.fromEntries(Object.keys(old).map((path) => [path, null])),
    });
    const base = await commitFiles(folder, {
      files: Object.fromEntries([...added, "shop/link", "README"].map((path) => [path, "b"])),
    });
    const files = new Map([...Object.keys(old), ...added].map((path) => [path, { from: good }]));
    const change = { base, files, message: "Revert", expected: undefined };
    await fixture.openProposalBranch(url).rebuild(change);
    expect(await git(folder, ["diff", "--name-only", good, BRANCH])).toBe("README\n");
    await git(folder, ["fsck", "--strict"]);
  });

  test("keeps a commit that a user pushed to it, and then no longer counts as Lockstep's", async () => {
    const { folder, base, branch } = await open();
    const agentCommit = await rebuild(branch, { base, files: EDIT });
    const files = { README: "mine\n" };
    const userCommit = await commitFiles(folder, { branch: BRANCH, files });
    expect(await branch.findTip()).toEqual({
      commit: userCommit,
      isOurs: false,
      base: agentCommit,
    });
    const staleRequest = {
      base,
      files: new Map([["README", "ours\n"]]),
      message: "x",
      expected: agentCommit,
    };
    expect(await branch.rebuild(staleRequest)).toEqual({ kind: "lost-race" });
    expect(await git(folder, ["rev-parse", BRANCH])).toBe(`${userCommit}\n`);
  });

  test("keeps a commit that a user pushes just before Lockstep's push arrives", async () => {
    const { folder, base, branch } = await open();
    const agentCommit = await rebuild(branch, { base, files: EDIT });
    const userCommit = await commitFiles(folder, { branch: BRANCH, files: { README: "mine\n" } });
    await git(folder, ["update-ref", `refs/heads/${BRANCH}`, agentCommit]);
    fixture.server.intercept = async (request) => {
      const isPush = request.method === "POST" && request.url?.endsWith("/git-receive-pack");
      if (isPush === true) await git(folder, ["update-ref", `refs/heads/${BRANCH}`, userCommit]);
      return false;
    };
    const files = new Map([["README", "ours\n"]]);
    const rebuilt = await branch.rebuild({ base, files, message: "x", expected: agentCommit });
    fixture.server.intercept = () => false;
    expect(rebuilt).toEqual({ kind: "lost-race" });
    expect(await git(folder, ["rev-parse", BRANCH])).toBe(`${userCommit}\n`);
  });

  test("is recognised as Lockstep's by another agent", async () => {
    const { folder, base, branch } = await open();
    const commit = await rebuild(branch, { base, files: EDIT });
    const url = `${fixture.server.url}/${folder.split("/").at(-1)}`;
    const other = fixture.openProposalBranch(url);
    expect(await other.findTip()).toEqual({ commit, isOurs: true, base });
    const sameRequest = { base, files: EDIT, message: "Adopt", expected: commit };
    expect(await other.rebuild(sameRequest)).toEqual({ kind: "same", commit });
  });

  test("does not count as a user's when the fetch of its tip fails", async () => {
    const { folder, url } = await fixture.makeRepository();
    const base = await commitFiles(folder, { files: FILES });
    const commit = await rebuild(fixture.openProposalBranch(url), { base, files: EDIT });
    const restarted = fixture.openProposalBranch(url);
    // The first fetch is for the source branch.
    let fetchCount = 0;
    fixture.server.intercept = (_, response, isFetch) => {
      if (!isFetch) return false;
      fetchCount += 1;
      if (fetchCount === 2) response.writeHead(502).end();
      return fetchCount === 2;
    };
    await expect(restarted.findTip()).rejects.toMatchObject({ code: "unreachable" });
    fixture.server.intercept = () => false;
    expect(await restarted.findTip()).toEqual({ commit, isOurs: true, base });
  });

  test("uploads only the objects of the new commit", async () => {
    const { folder, url } = await fixture.makeRepository();
    const manyFiles = Object.fromEntries(
      Array.from({ length: 500 }, (_, index) => [`m/${index % 20}/${index}.yaml`, `n: ${index}\n`]),
    );
    const base = await commitFiles(folder, { files: manyFiles });
    const sizes: number[] = [];
    fixture.server.intercept = (request) => {
      if (request.url?.endsWith("/git-receive-pack") === true) {
        sizes.push(Number(request.headers["content-length"] ?? 0));
      }
      return false;
    };
    const files = new Map([["m/7/7.yaml", "n: 8\n"]]);
    await rebuild(fixture.openProposalBranch(url), { base, files });
    fixture.server.intercept = () => false;
    expect(sizes.filter((size) => size > 0)).toHaveLength(1);
    expect(Math.max(...sizes)).toBeLessThan(3_000);
    expect(await git(folder, ["show", `${BRANCH}:m/8/8.yaml`])).toBe("n: 8\n");
  });
});

async function rebuild(
  branch: ProposalBranchPort,
  change: { base: string; files: ReadonlyMap<string, string>; expected?: string },
): Promise<string> {
  const rebuilt = await branch.rebuild({ expected: undefined, message: "Adopt", ...change });
  if (rebuilt.kind !== "pushed") throw new Error(`was not pushed: ${rebuilt.kind}`);
  return rebuilt.commit;
}

/** Lists the commits that are only on the branch, each as `<parents> <subject>`. */
async function logOf(folder: string): Promise<readonly string[]> {
  const text = await git(folder, ["log", "--format=%P %s", `main..${BRANCH}`]);
  return text.trim().split("\n");
}
