import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type GitFixture, makeFolderFixture } from "../../support/git/git-fixture.ts";
import { git } from "../../support/git/git-repository.ts";
import { BRANCH, change, hurriedClock, PATH } from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-texts.ts";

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
    await expect(fixture.openLedger("tree").commit(change("1"))).rejects.toMatchObject({
      code: "push-refused",
    });
  });

  test("waits for another process's lock file, leaves it in place, and names it", async () => {
    const { folder, url } = await fixture.makeRepository();
    await fixture.openLedger(url).commit(change("1"));
    const lock = join(folder, `refs/heads/${BRANCH}.lock`);
    await writeFile(lock, "");
    const refusal = await errorOf(
      fixture.openLedger(url, { clock: hurriedClock }).commit(change("2")),
    );
    expect(refusal).toMatch(/^lost-race: /);
    expect(refusal).toContain(`${BRANCH}.lock`);
    expect(await git(folder, ["show", `${BRANCH}:${PATH}`])).toBe("1");
    await expect(
      git(folder, ["update-ref", `refs/heads/${BRANCH}`, `${BRANCH}^0`, BRANCH]),
    ).rejects.toThrow(/lock/);
  });
});
