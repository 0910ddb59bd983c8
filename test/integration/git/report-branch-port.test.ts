import { execFileSync } from "node:child_process";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ClockPort } from "../../../src/ports/clock-port.ts";
import {
  type GitFixture,
  makeFolderFixture,
  makeServedFixture,
} from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import {
  BRANCH,
  filesOnBranch,
  instantClock,
  logOfBranch,
  REPORT_PATH,
  reportChange,
} from "../../support/git/report-branch.ts";

describe.each([
  { location: "a folder", createFixture: makeFolderFixture },
  { location: "https", createFixture: makeServedFixture },
])("a report branch in $location", ({ createFixture }) => {
  let fixture: GitFixture;
  beforeAll(async () => {
    fixture = await createFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });

  test("gets no commit if the term ends while that is being made", async () => {
    const { folder, url } = await fixture.makeRepository();
    let isValid = true;
    const reportBranch = fixture.openReportBranch(url, {
      clock: instantClock,
      mayWrite: () => isValid,
    });
    await reportBranch.commit(reportChange("1"));
    const late = reportBranch.commit(reportChange("2"));
    isValid = false;
    await expect(late).rejects.toThrow("does not hold the stack's Lease");
    expect(await filesOnBranch(folder)).toEqual([`${REPORT_PATH}: 1`]);
  });

  test("creates an orphan branch, and reads back what it wrote", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { "web.yaml": "1" } });
    const reportBranch = fixture.openReportBranch(url, { clock: instantClock });
    expect(await reportBranch.readFiles([REPORT_PATH])).toEqual(new Map());
    const commit = await reportBranch.commit(reportChange("# Drift ü\n"));
    // Hash, author name and email, committer, author time and date, parents, message.
    expect(await logOfBranch(folder, "%H|%an|%ae|%cn|%at %ai|%P|%B")).toBe(
      `${commit}|Lockstep lockstep|lockstep@demo|Lockstep lockstep|1700000000 2023-11-14 22:13:20 +0000||Report drift`,
    );
    expect(await filesOnBranch(folder)).toEqual([`${REPORT_PATH}: # Drift ü`]);
    expect(await reportBranch.readFiles([REPORT_PATH, "drift-reports", "none/x.md"])).toEqual(
      new Map([[REPORT_PATH, "# Drift ü\n"]]),
    );
    await git(folder, ["fsck", "--strict"]);
  });

  test("commits each change, and nothing if the files are unchanged", async () => {
    const { folder, url } = await fixture.makeRepository();
    const reportBranch = fixture.openReportBranch(url);
    await reportBranch.commit(reportChange("1"));
    expect(await reportBranch.commit(reportChange("1"))).toBeUndefined();
    expect(await fixture.openReportBranch(url).commit(reportChange("1"))).toBeUndefined();
    await reportBranch.commit(reportChange("2"));
    expect(await logOfBranch(folder, "%s", ["--reverse"])).toBe("Report drift\nReport drift");
  });

  test("deletes files, and the folders that this leaves empty", async () => {
    const { folder, url } = await fixture.makeRepository();
    const reportBranch = fixture.openReportBranch(url);
    async function commit(files: Record<string, string | null>) {
      return reportBranch.commit({ files: new Map(Object.entries(files)), message: "Change" });
    }
    await commit({ "a/b/1": "1", "a/b/2": "2" });
    await commit({ "a/b/1": null });
    expect(await filesOnBranch(folder)).toEqual(["a/b/2: 2"]);
    expect(await commit({ "a/b/1": null, "c/1": null })).toBeUndefined();
    await commit({ "a/b/2": null });
    expect(await git(folder, ["ls-tree", BRANCH])).toBe("");
    await commit({ "a/b/1": "again" });
    expect(await filesOnBranch(folder)).toEqual(["a/b/1: again"]);
    await git(folder, ["fsck", "--strict"]);
  });

  test("keeps other authors' files and commits, whatever the tree contains", async () => {
    const { folder, url } = await fixture.makeRepository();
    const reportBranch = fixture.openReportBranch(url);
    await reportBranch.commit(reportChange("1"));
    const files = {
      "README.md": "hello",
      "drift-reports/demo.txt": "a",
      "drift-reports/demo/other.md": "b",
      "drift-reports/demo-x/y": "c",
      link: { symlink: "README.md" },
    };
    const foreignCommit = await commitFiles(folder, { branch: BRANCH, files });
    const commit = await reportBranch.commit(reportChange("2"));
    expect(await logOfBranch(folder, "%H %P", ["-1"])).toBe(`${commit} ${foreignCommit}`);
    expect(await filesOnBranch(folder)).toEqual([
      "README.md: hello",
      "drift-reports/demo-x/y: c",
      "drift-reports/demo.txt: a",
      "drift-reports/demo/other.md: b",
      "drift-reports/demo/shop.md: 2",
      "link: README.md",
    ]);
    await git(folder, ["fsck", "--strict"]);
  });

  test("accepts a branch that was rewritten, was deleted, or has a file in place of the reports folder", async () => {
    const { folder, url } = await fixture.makeRepository();
    const reportBranch = fixture.openReportBranch(url);
    await reportBranch.commit(reportChange("1"));
    const rewritten = await commitFiles(folder, {
      branch: BRANCH,
      files: { "drift-reports": "a file" },
      // A commit without a parent.
      from: "none",
    });
    const commit = await reportBranch.commit(reportChange("1"));
    expect(await logOfBranch(folder, "%H %P", ["-1"])).toBe(`${commit} ${rewritten}`);
    expect(await filesOnBranch(folder)).toEqual([`${REPORT_PATH}: 1`]);
    await git(folder, ["update-ref", "-d", `refs/heads/${BRANCH}`]);
    await reportBranch.commit(reportChange("1"));
    expect(await logOfBranch(folder, "%P|%s")).toBe("|Report drift");
  });

  test("writes to an empty repository, and beside a packed branch", async () => {
    const { folder, url } = await fixture.makeRepository();
    await fixture.openReportBranch(url).commit(reportChange("1"));
    await git(folder, ["pack-refs", "--all"]);
    await git(folder, ["gc", "--quiet"]);
    await fixture.openReportBranch(url).commit(reportChange("2"));
    expect(await filesOnBranch(folder)).toEqual([`${REPORT_PATH}: 2`]);
  });

  test("commits several files at once", async () => {
    const { folder, url } = await fixture.makeRepository();
    const files = new Map([
      ["r/a.md", "1"],
      ["r/a.json", "2"],
      ["r/b/c.md", "3"],
      ["top.md", "4"],
    ]);
    await fixture.openReportBranch(url).commit({ files, message: "four" });
    expect(await filesOnBranch(folder)).toEqual([
      "r/a.json: 2",
      "r/a.md: 1",
      "r/b/c.md: 3",
      "top.md: 4",
    ]);
  });

  test.each(["../x", "a//b", "/a", ".git/config", "a/.GIT/b"])(
    "refuses the path %s",
    async (path) => {
      const { url } = await fixture.makeRepository();
      const commit = fixture
        .openReportBranch(url)
        .commit({ files: new Map([[path, ""]]), message: "x" });
      await expect(commit).rejects.toMatchObject({ code: "unsupported" });
    },
  );

  test("after losing five push races, commits on top without a merge and keeps all other commits", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commits = await createForeignCommits(folder, 6);
    const reportBranch = fixture.openReportBranch(url, {
      clock: raceClock(fixture, folder, commits),
    });
    injectCompetingPushes(fixture, folder, commits);
    const commit = await reportBranch.commit(reportChange("1"));
    expect((await logOfBranch(folder, "%H")).split("\n")).toEqual([
      commit,
      ...commits.toReversed(),
    ]);
    expect(await logOfBranch(folder, "%H", ["--merges"])).toBe("");
    expect(await filesOnBranch(folder)).toEqual([`${REPORT_PATH}: 1`, "foreign: 5"]);
  });

  test("gives up after eight lost races", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commits = await createForeignCommits(folder, 10);
    const reportBranch = fixture.openReportBranch(url, {
      clock: raceClock(fixture, folder, commits),
    });
    injectCompetingPushes(fixture, folder, commits);
    await expect(reportBranch.commit(reportChange("1"))).rejects.toMatchObject({
      code: "lost-race",
      retry: "after-wait",
    });
    expect((await logOfBranch(folder, "%H")).split("\n")).toHaveLength(9);
  });

  test("fails with push-refused if another branch's name is a prefix of the report branch's", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { branch: "lockstep", files: { a: "1" } });
    const reportBranch = fixture.openReportBranch(url, { clock: instantClock });
    await expect(reportBranch.commit(reportChange("1"))).rejects.toMatchObject({
      code: "push-refused",
    });
    await git(folder, ["pack-refs", "--all", "--prune"]);
    await expect(reportBranch.commit(reportChange("1"))).rejects.toMatchObject({
      code: "push-refused",
    });
  });

  test("refuses the source branch", async () => {
    const { url } = await fixture.makeRepository();
    expect(() => fixture.openReportBranch(url, { reportBranch: "main" })).toThrow(
      /to the source branch main/,
    );
  });

  test("concurrent writers to one repository lose no commit", async () => {
    const { folder, url } = await fixture.makeRepository();
    const paths = ["a.md", "b.md", "c.md"];
    await Promise.all(
      paths.map(async (path) => {
        const reportBranch = fixture.openReportBranch(url);
        await reportBranch.commit({ files: new Map([[path, path]]), message: path });
      }),
    );
    expect(await filesOnBranch(folder)).toEqual(["a.md: a.md", "b.md: b.md", "c.md: c.md"]);
  });
});

/** Creates a chain of commits, and points the branch at the first. */
async function createForeignCommits(folder: string, count: number): Promise<readonly string[]> {
  const stream = Array.from({ length: count }, (_, index) => {
    const committerLine = `committer Ada <ada@example.com> ${1_600_000_000 + index} +0000`;
    return `commit refs/heads/${BRANCH}\n${committerLine}\ndata 1\nx\nM 100644 inline foreign\ndata 1\n${index}\n`;
  });
  await git(folder, ["fast-import", "--quiet"], Buffer.from(stream.join("")));
  const commits = (await git(folder, ["rev-list", "--reverse", BRANCH])).trim().split("\n");
  await git(folder, ["update-ref", `refs/heads/${BRANCH}`, commits[0] ?? ""]);
  return commits;
}

/**
 * Returns a clock that simulates races in a local repository. The adapter reads the time between
 * reading the tip and moving the branch, so each `now()` moves the branch to the next commit.
 */
function raceClock(fixture: GitFixture, folder: string, commits: readonly string[]): ClockPort {
  if (fixture.server !== undefined) return instantClock;
  const pendingCommits = commits.slice(1);
  return {
    ...instantClock,
    now() {
      const next = pendingCommits.shift();
      if (next !== undefined) {
        execFileSync("git", ["update-ref", `refs/heads/${BRANCH}`, next], { cwd: folder });
      }
      return 1_700_000_000_000;
    },
  };
}

/**
 * Simulates races on a server. A competing push lands alternately just before the agent's push and just
 * before the refs are advertised.
 */
function injectCompetingPushes(
  fixture: GitFixture,
  folder: string,
  commits: readonly string[],
): void {
  const { server } = fixture;
  if (server === undefined) return;
  const pendingCommits = commits.slice(1);
  server.intercept = async (request) => {
    const isAtPush = pendingCommits.length % 2 === 0;
    const urlSuffix = isAtPush ? "/git-receive-pack" : "service=git-receive-pack";
    if (
      request.url?.endsWith(urlSuffix) !== true ||
      !request.url.includes(folder.split("/").at(-1) ?? "")
    ) {
      return false;
    }
    if ((request.method === "POST") !== isAtPush) return false;
    const next = pendingCommits.shift();
    if (next !== undefined) await git(folder, ["update-ref", `refs/heads/${BRANCH}`, next]);
    return false;
  };
}
