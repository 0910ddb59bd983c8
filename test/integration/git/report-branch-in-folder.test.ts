import { readdir, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { RefLock } from "../../../src/adapters/git/local/ref-lock.ts";
import { type GitFixture, makeFolderFixture } from "../../support/git/git-fixture.ts";
import { git } from "../../support/git/git-repository.ts";
import {
  BRANCH,
  instantClock,
  logOfBranch,
  REPORT_PATH,
  reportChange,
} from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

const REF = `refs/heads/${BRANCH}`;

/** Backdates the lock file, so that a lock of Lockstep's counts as abandoned. */
async function ageLock(folder: string): Promise<void> {
  const minuteAgo = new Date(Date.now() - 60_000);
  await utimes(join(folder, `${REF}.lock`), minuteAgo, minuteAgo);
}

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
    "fails on a Git lock file that contains %j, names the file, and never removes it, however old",
    async (text) => {
      const { folder, url } = await fixture.makeRepository();
      await fixture.openReportBranch(url).commit(reportChange("1"));
      const lock = join(folder, `refs/heads/${BRANCH}.lock`);
      await writeFile(lock, text);
      await ageLock(folder);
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

  /** A branch with one report, whose lock another agent has taken and does not release. */
  async function openLockedBranch() {
    const { folder, url } = await fixture.makeRepository();
    const branch = fixture.openReportBranch(url, { clock: instantClock });
    const lock = new RefLock(folder, REF);
    expect(await lock.acquire((await branch.commit(reportChange("1"))) ?? "")).toBe(true);
    return { folder, branch, lock };
  }

  test.each([
    ["before", false],
    ["after", true],
  ])(
    "takes over the stale lock of an agent that was killed %s it moved the branch",
    async (_, hasMoved) => {
      const { folder, branch, lock } = await openLockedBranch();
      if (hasMoved) await lock.commit();
      await expect(branch.commit(reportChange("2"))).rejects.toMatchObject({ code: "lost-race" });
      await ageLock(folder);
      await branch.commit(reportChange("2"));
      expect(await git(folder, ["show", `${BRANCH}:${REPORT_PATH}`])).toBe("2");
      const files = await readdir(folder, { recursive: true });
      expect(files.filter((name) => /^tmp_|\.lock$/.test(name))).toEqual([]);
    },
  );

  test("a paused agent whose lock was taken over neither moves the branch nor unlocks it", async () => {
    const { folder, branch, lock } = await openLockedBranch();
    await ageLock(folder);
    const commit = (await branch.commit(reportChange("2"))) ?? "";
    expect(await new RefLock(folder, REF).acquire(commit)).toBe(true);
    expect(await lock.commit()).toBe(false);
    lock.release();
    expect(await logOfBranch(folder, "%H", ["-1"])).toBe(commit);
    await expect(git(folder, ["update-ref", REF, `${commit}^`])).rejects.toThrow(/lock/);
  });
});
