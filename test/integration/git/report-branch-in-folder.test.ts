import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type GitFixture, makeFolderFixture } from "../../support/git/git-fixture.ts";
import { git } from "../../support/git/git-repository.ts";
import {
  BRANCH,
  instantClock,
  REPORT_PATH,
  reportChange,
} from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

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

  test("waits for another process's lock file, leaves it in place, and names it", async () => {
    const { folder, url } = await fixture.makeRepository();
    await fixture.openReportBranch(url).commit(reportChange("1"));
    const lock = join(folder, `refs/heads/${BRANCH}.lock`);
    await writeFile(lock, "");
    const failure = await errorOf(
      fixture.openReportBranch(url, { clock: instantClock }).commit(reportChange("2")),
    );
    expect(failure).toMatch(/^lost-race: /);
    expect(failure).toContain(`${BRANCH}.lock`);
    expect(await git(folder, ["show", `${BRANCH}:${REPORT_PATH}`])).toBe("1");
    await expect(
      git(folder, ["update-ref", `refs/heads/${BRANCH}`, `${BRANCH}^0`, BRANCH]),
    ).rejects.toThrow(/lock/);
  });
});
