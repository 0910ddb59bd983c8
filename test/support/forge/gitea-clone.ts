import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { commitFiles, type Files, git } from "../git/git-repository.ts";
import type { GiteaFixture } from "./forge-fixture.ts";

/** A user's bare clone of a Gitea repository, with every branch. */
export interface GiteaClone {
  /** Fetches all branches, then runs git in the clone. */
  git(args: readonly string[]): Promise<string>;
  /**
   * Commits on top of the branch and pushes. With `from`, force-pushes a commit with that parent,
   * or a root commit if `from` is `"none"`.
   */
  push(branch: string, files: Files, from?: string): Promise<string>;
  /** Deletes a branch on the server. */
  deleteBranch(branch: string): Promise<void>;
}

export async function openGiteaClone(
  fixture: GiteaFixture,
  repository: string,
): Promise<GiteaClone> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-gitea-clone-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  const url = new URL(`${fixture.gitea.url}/${repository}.git`);
  url.username = fixture.gitea.admin.user;
  url.password = fixture.token;
  await git(folder, ["init", "--quiet", "--bare", "--initial-branch=main"]);
  async function fetchAll(): Promise<void> {
    await git(folder, ["fetch", "--quiet", "--prune", "--force", url.href, "refs/*:refs/*"]);
  }
  return {
    async git(args) {
      await fetchAll();
      return git(folder, args);
    },
    async push(branch, files, from) {
      await fetchAll();
      const commit = { branch, files, ...(from === undefined ? {} : { from }) };
      const commitId = await commitFiles(folder, commit);
      const force = from === undefined ? [] : ["--force"];
      await git(folder, [
        "push",
        "--quiet",
        ...force,
        url.href,
        `${commitId}:refs/heads/${branch}`,
      ]);
      return commitId;
    },
    async deleteBranch(branch) {
      await git(folder, ["push", "--quiet", url.href, `:refs/heads/${branch}`]);
    },
  };
}
