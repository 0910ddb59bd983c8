import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { git } from "../../support/git/git-repository.ts";
import { BRANCH, logOfBranch, reportChange } from "../../support/git/report-branch.ts";

/** A commit that leaves so many loose objects that the clone must be replaced by a new one. */
const LARGE_CHANGE = {
  message: "Report many stacks",
  files: new Map(Array.from({ length: 520 }, (_, index) => [`${index}.md`, `${index}`])),
};

let fixture: ServedFixture;
beforeAll(async () => {
  fixture = await makeServedFixture();
});
afterAll(async () => {
  await fixture.close();
});

test.each(["same", "next"])(
  "the %s process removes the objects of pushed commits from the work folder",
  async (which) => {
    const { url, folder } = await fixture.makeRepository();
    const workDir = join(fixture.root, which);
    const first = fixture.openReportBranch(url, { workDir });
    await first.commit(reportChange("1"));
    await first.commit(LARGE_CHANGE);

    const branch = which === "same" ? first : fixture.openReportBranch(url, { workDir });
    await branch.commit(reportChange("2"));

    expect((await readdir(workDir, { recursive: true })).length).toBeLessThan(50);
    expect(await branch.readFiles(["7.md"])).toEqual(new Map([["7.md", "7"]]));
    expect(await logOfBranch(folder, "%s")).toBe("Report drift\nReport many stacks\nReport drift");
  },
);

test("a branch that was deleted while its clone is due to be replaced is created again", async () => {
  const { url, folder } = await fixture.makeRepository();
  const branch = fixture.openReportBranch(url);
  await branch.commit(LARGE_CHANGE);
  await git(folder, ["branch", "--delete", "--force", BRANCH]);

  await branch.commit(reportChange("1"));

  expect(await logOfBranch(folder, "%s")).toBe("Report drift");
});
