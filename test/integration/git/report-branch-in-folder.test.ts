import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type GitFixture, makeFolderFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import {
  BRANCH,
  instantClock,
  REPORT_PATH,
  reportChange,
} from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

const REF = `refs/heads/${BRANCH}`;

describe("a report branch in a local repository", () => {
  let fixture: GitFixture;
  beforeAll(async () => {
    fixture = await makeFolderFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });

  test("does not commit to a branch that is checked out", async () => {
    await git(fixture.root, ["init", "--quiet", "-b", BRANCH, "tree"]);
    await expect(fixture.openReportBranch("tree").commit(reportChange("1"))).rejects.toMatchObject({
      code: "push-refused",
    });
  });

  test.each(["", `${"a".repeat(40)}\n`])(
    "fails on a Git lock file that contains %j, names the file, and never removes it",
    async (text) => {
      const { folder, url } = await fixture.makeRepository();
      await fixture.openReportBranch(url).commit(reportChange("1"));
      const lock = join(folder, `refs/heads/${BRANCH}.lock`);
      await writeFile(lock, text);
      const failure = await errorOf(
        fixture.openReportBranch(url, { clock: instantClock }).commit(reportChange("2")),
      );
      expect(failure).toMatch(/^lost-race: /);
      expect(failure).toContain(`${BRANCH}.lock`);
      expect(await git(folder, ["show", `${BRANCH}:${REPORT_PATH}`])).toBe("1");
      await expect(
        git(folder, ["update-ref", `refs/heads/${BRANCH}`, `${BRANCH}^0`, BRANCH]),
      ).rejects.toThrow(/lock/);
    },
  );

  test("runs no hook of the repository", async () => {
    const { folder, url } = await fixture.makeRepository();
    const marker = join(folder, "hook-ran");
    const script = `#!/bin/sh\n: > ${marker}\n`;
    await writeFile(join(folder, "hooks/reference-transaction"), script, { mode: 0o755 });
    await fixture.openReportBranch(url).commit(reportChange("1"));
    expect(existsSync(marker)).toBe(false);
  });

  test("does not move the branch that a symbolic ref points to", async () => {
    const { folder, url } = await fixture.makeRepository();
    const tip = await commitFiles(folder, { files: { a: "1" } });
    await git(folder, ["symbolic-ref", REF, "refs/heads/main"]);
    await fixture.openReportBranch(url).commit(reportChange("1"));
    expect(await git(folder, ["rev-parse", "main"])).toBe(`${tip}\n`);
  });

  test("refuses a branch whose file is empty", async () => {
    const { folder, url } = await fixture.makeRepository();
    const branch = fixture.openReportBranch(url);
    await branch.commit(reportChange("1"));
    await writeFile(join(folder, REF), "");
    expect(await errorOf(branch.commit(reportChange("2")))).toMatch(/^not-found: .*git fsck/);
  });

  test("needs the git program", async () => {
    const { url } = await fixture.makeRepository();
    const branch = fixture.openReportBranch(url, { searchPath: "" });
    expect(await errorOf(branch.commit(reportChange("1")))).toMatch(/^program-missing: git /);
  });
});
