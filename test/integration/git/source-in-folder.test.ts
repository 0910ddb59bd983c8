import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ClockPort } from "../../../src/ports/clock-port.ts";
import { type GitFixture, makeFolderFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import { errorOf, readFileAt, summarizeTree } from "../../support/git/source-helpers.ts";
import { SYSTEM_CLOCK } from "../../support/time/system-ports.ts";

describe("a source in a folder", () => {
  let fixture: GitFixture;
  beforeAll(async () => {
    fixture = await makeFolderFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });

  test("reads a work tree and a linked work tree, whatever they have checked out", async () => {
    const tree = await makeWorkTree("tree");
    await git(tree, ["worktree", "add", "--quiet", "../linked", "-b", "other"]);
    await git(join(fixture.root, "linked"), [
      "commit",
      "--quiet",
      "--allow-empty",
      "-m",
      "in the linked one",
    ]);
    const commit = (await git(tree, ["rev-parse", "main"])).trim();
    for (const folder of ["tree", "linked", "tree/.git"]) {
      const source = fixture.openSource(folder);
      expect([
        folder,
        await source.findTip(),
        summarizeTree(await source.readTree(commit)),
      ]).toEqual([folder, commit, ["file a.yaml"]]);
    }
  });

  test.each([
    {
      what: "missing",
      createFixture: async () => await Promise.resolve(),
      message: /does not exist/,
    },
    {
      what: "empty",
      createFixture: async (folder: string) => await mkdir(folder),
      message: /is not a Git repository/,
    },
    {
      what: "a file",
      createFixture: async (folder: string) => await writeFile(folder, ""),
      message: /does not exist/,
    },
  ])("fails with not-found if the folder is $what", async ({ what, createFixture, message }) => {
    await createFixture(join(fixture.root, `no-${what}`));
    const source = fixture.openSource(`no-${what}`);
    const failure = await errorOf(source.findTip());
    expect(failure).toContain("not-found");
    expect(failure).toMatch(message);
  });

  test("gives advice for a repository that uses alternates", async () => {
    const { folder } = await fixture.makeRepository();
    await commitFiles(folder, { files: { a: "1" } });
    await git(fixture.root, ["clone", "--quiet", "--bare", "--shared", folder, "borrowing.git"]);
    const source = fixture.openSource("borrowing.git");
    expect(await errorOf(source.findTip())).toMatch(/^unsupported: .*git repack -a -d/);
  });

  test("reading a missing Git object fails with not-found", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    const blob = (await git(folder, ["rev-parse", "main:a.yaml"])).trim();
    const source = fixture.openSource(url);
    await rm(join(folder, "objects", blob.slice(0, 2), blob.slice(2)), { force: true });
    await expect(readFileAt(source, commit, "a.yaml")).rejects.toMatchObject({ code: "not-found" });
  });

  test.each(["", "damaged\n"])(
    "fails on a branch whose file contains %j, instead of using its older packed commit",
    async (text) => {
      const { folder, url } = await fixture.makeRepository();
      await commitFiles(folder, { files: { a: "1" } });
      await git(folder, ["pack-refs", "--all"]);
      const commit = await commitFiles(folder, { files: { a: "2" } });
      const source = fixture.openSource(url);
      await writeFile(join(folder, "refs/heads/other"), text);
      expect(await source.findTip()).toBe(commit);
      await writeFile(join(folder, "refs/heads/main"), text);
      await expect(git(folder, ["rev-parse", "--verify", "main"])).rejects.toThrow(/broken ref/);
      expect(await errorOf(source.findTip())).toMatch(/^not-found: .*refs\/heads\/main is broken/);
    },
  );

  test("can still read after git gc has packed the objects", async () => {
    const { folder, url } = await fixture.makeRepository();
    const firstCommit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    const source = fixture.openSource(url);
    expect(await readFileAt(source, firstCommit, "a.yaml")).toBe("1");
    const secondCommit = await commitFiles(folder, { files: { "a.yaml": "2", "b.yaml": "3" } });
    await git(folder, ["gc", "--quiet", "--prune=now"]);
    expect(await readFileAt(source, secondCommit, "b.yaml")).toBe("3");
  });

  test.each([
    {
      how: "a commit",
      act: async (folder: string) => void (await commitFiles(folder, { files: { a: "2" } })),
    },
    {
      how: "a deleted branch",
      act: async (folder: string) =>
        void (await git(folder, ["update-ref", "-d", "refs/heads/main"])),
    },
    {
      how: "a moved folder",
      act: async (folder: string) => await rename(folder, `${folder}.away`),
    },
  ])("notifies when the branch changes by $how, but not for other changes", async ({ act }) => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { a: "1" } });
    const notifications = await countNotifications(url, clockWithoutPolling);
    await commitFiles(folder, { files: { a: "1" }, branch: "other" });
    await git(folder, ["pack-refs", "--all"]);
    await waitForCoalescing();
    expect(notifications.count).toBe(0);
    await act(folder);
    await expect.poll(() => notifications.count).toBe(1);
    notifications.stop();
  });

  test("notifies when the repository is created, and not after stop", async () => {
    const notifications = await countNotifications("later.git", SYSTEM_CLOCK);
    const folder = await makeRepository(join(fixture.root, "later.git"));
    await commitFiles(folder, { files: { a: "1" } });
    await expect.poll(() => notifications.count).toBeGreaterThan(0);
    notifications.stop();
    const countAtStop = notifications.count;
    await commitFiles(folder, { files: { a: "2" } });
    await waitForCoalescing();
    expect(notifications.count).toBe(countAtStop);
  });

  test("notifies of a commit made between the last fetch and the start of the watch", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { a: "1" } });
    const source = fixture.openSource(url, { clock: clockWithoutPolling });
    await source.findTip();
    // The watch starts in the background, so a fetch and a commit can both precede its first read.
    const missedCommit = await commitFiles(folder, { files: { a: "2" } });
    const fetches: Promise<string>[] = [];
    const stop = source.watch(() => fetches.push(source.findTip()));
    await expect.poll(async () => fetches[0]).toBe(missedCommit);
    stop();
  });

  /** Watches a source, and counts the notifications that follow the initial one. */
  async function countNotifications(
    url: string,
    clock: ClockPort,
  ): Promise<{ readonly count: number; stop(): void }> {
    const state = { count: 0 };
    const stop = fixture.openSource(url, { clock }).watch(() => {
      state.count += 1;
    });
    await expect.poll(() => state.count).toBe(1);
    state.count = 0;
    return {
      get count() {
        return state.count;
      },
      stop,
    };
  }

  async function makeWorkTree(name: string): Promise<string> {
    const folder = join(fixture.root, name);
    await mkdir(folder);
    await git(folder, ["init", "--quiet", "-b", "main"]);
    await writeFile(join(folder, "a.yaml"), "1");
    await git(folder, ["add", "."]);
    await git(folder, ["commit", "--quiet", "-m", "one"]);
    return folder;
  }
});

/**
 * The real clock without timers of a second or more. This disables polling, so only file events
 * notify.
 */
const clockWithoutPolling: ClockPort = {
  ...SYSTEM_CLOCK,
  after: (delayMs, callback) =>
    delayMs < 1_000 ? SYSTEM_CLOCK.after(delayMs, callback) : () => undefined,
};

/** Waits longer than the interval in which events are coalesced. */
async function waitForCoalescing(): Promise<void> {
  await new Promise((resolve) => {
    setTimeout(resolve, 200);
  });
}
