import { describe, expect, test } from "vitest";
import { hostOnMockForge } from "../../support/forge/hosted-forge.ts";
import { MERGE_METHODS } from "../../support/forge/mock-remote.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";

const PULL = { head: "lockstep/bump", base: "main", title: "Release", body: "" };

describe.each([
  { name: "github", merged: /^Merge pull request #1 from /, squashed: "Release (#1)" },
  { name: "gitlab", merged: /^Merge branch 'lockstep\/bump'/, squashed: "Release" },
] as const)("on the mock of $name", ({ name, merged, squashed }) => {
  /** Opens a pull request with the commits `Bump`, which writes a.txt, and `Empty`. */
  async function openPullRequest() {
    const host = await hostOnMockForge(name);
    const { folder, forge } = host;
    async function read(...args: string[]): Promise<string> {
      return (await git(folder, args)).trim();
    }
    const start = await read("rev-parse", "main");
    const branch = PULL.head;
    const bump = await commitFiles(folder, {
      branch,
      from: start,
      message: "Bump",
      files: { "a.txt": "2" },
    });
    const head = await commitFiles(folder, { branch, message: "Empty", files: {} });
    await forge.createPullRequest(PULL);
    return { ...host, read, start, bump, head };
  }

  test.for([
    ["merge", [expect.stringMatching(merged), "Empty", "Bump", "Other"], false],
    ["squash", [squashed, "Other"], true],
    ["rebase", ["Bump", "Other"], true],
  ] as const)(
    "a pull request is found as merged after a %s",
    async ([method, subjects, deletesHead]) => {
      const { folder, forge, merge, read, start, head } = await openPullRequest();
      await commitFiles(folder, { message: "Other", files: { "b.txt": "1" } });
      expect(await merge(1, method, { deletesHead })).toMatchObject({ status: 200 });
      expect(await forge.findPullRequest(PULL)).toMatchObject({
        state: "merged",
        headCommit: head,
      });
      expect(await forge.listCommitMessages(1)).toEqual(["Bump", "Empty"]);
      const log = await read("log", "--topo-order", "--format=%s", `${start}..main`);
      expect(log.split("\n")).toEqual(subjects);
      expect(await read("ls-tree", "--name-only", "main")).toBe("README.md\na.txt\nb.txt");
      expect(await read("branch", "--list", PULL.head)).toBe(deletesHead ? "" : PULL.head);
      expect(await merge(1, method)).toMatchObject({ status: 405 });
    },
  );

  test("a rebase makes new commits even if the base has not moved", async () => {
    const { merge, read, start, bump } = await openPullRequest();
    await merge(1, "rebase");
    expect(await read("rev-parse", "main^")).toBe(start);
    expect(await read("rev-parse", "main")).not.toBe(bump);
  });

  test("a conflicting pull request is refused in each way, and stays open", async () => {
    const { folder, forge, merge, read } = await openPullRequest();
    const tip = await commitFiles(folder, { files: { "a.txt": "3" } });
    for (const method of MERGE_METHODS) {
      expect(await merge(1, method, { deletesHead: true })).toMatchObject({ status: 405 });
    }
    expect(await read("rev-parse", "main")).toBe(tip);
    expect(await forge.findPullRequest(PULL)).toMatchObject({ state: "open" });
  });
});
