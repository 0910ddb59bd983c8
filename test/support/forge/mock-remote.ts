import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ENVIRONMENT } from "../real/environment.ts";
import type { MockPull, MockRepository } from "./mock-forge.ts";

export const MERGE_METHODS = ["merge", "squash", "rebase"] as const;

export type MergeMethod = (typeof MERGE_METHODS)[number];

interface Merge {
  readonly method: MergeMethod;
  /** The message of a merge commit or squash. */
  readonly message: string;
  readonly deletesHead: boolean;
}

/** A committer of its own gives a rebased commit a new id, even on the same parent in the same second. */
const GIT_ENV = {
  PATH: ENVIRONMENT.path,
  HOME: "/nonexistent",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_AUTHOR_NAME: "Forge",
  GIT_AUTHOR_EMAIL: "forge@example.com",
  GIT_COMMITTER_NAME: "Forge",
  GIT_COMMITTER_EMAIL: "forge@example.com",
};

/** The bare Git repository behind a mock forge. It is synchronous, so no request sees half a merge. */
export class MockRemote {
  /** The repository's settings on the forge. */
  readonly settings = {
    /** GitHub's "Automatically delete head branches". */
    deletesMergedBranches: false,
    /** GitLab's merge method "Fast-forward merge", after a rebase. */
    fastForwards: false,
  };

  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Brings the branches and open pull requests up to date. Deleting a branch closes its pull requests. */
  refresh({ id, branches, pulls }: MockRepository): void {
    const format = "--format=%(refname:lstrip=2) %(objectname)";
    const refs = git(this.#folder, "for-each-ref", format, "refs/heads");
    branches.clear();
    for (const [, name = "", commit = ""] of refs.matchAll(/^(\S+) (\S+)$/gm)) {
      branches.set(name, commit);
    }
    for (const pull of pulls.filter(
      (each) => each.state === "open" && each.headRepository === id,
    )) {
      const [base, head] = [branches.get(pull.base), branches.get(pull.head)];
      if (base === undefined || head === undefined) {
        pull.state = "closed";
      } else if (head !== pull.headCommit) {
        const log = git(this.#folder, "log", "--reverse", "-z", "--format=%B", `${base}..${head}`);
        pull.headCommit = head;
        pull.messages = log.split("\0").flatMap((each) => each.trim() || []);
      }
    }
  }

  hasCommit(commit: string): boolean {
    return run(this.#folder, ["cat-file", "-e", `${commit}^{commit}`]).status === 0;
  }

  /** @returns the base's new tip, or `undefined` if the pull request conflicts or is not open. */
  merge(pull: MockPull, merge: Merge): string | undefined {
    if (pull.state !== "open" || pull.headCommit === undefined) return undefined;
    const baseRef = `refs/heads/${pull.base}`;
    const base = git(this.#folder, "rev-parse", baseRef);
    using work = mkdtempDisposableSync(join(tmpdir(), "mock-merge-"));
    git(this.#folder, "worktree", "add", "--detach", work.path, base);
    try {
      for (const args of listMergeCommands(base, pull.headCommit, merge)) {
        const { status, stderr } = run(work.path, args);
        if (status === 0) continue;
        if (git(work.path, "ls-files", "--unmerged") !== "") return undefined;
        throw new Error(`git ${args.join(" ")}: ${stderr}`);
      }
      const commit = git(work.path, "rev-parse", "HEAD");
      git(this.#folder, "update-ref", baseRef, commit, base);
      if (merge.deletesHead) git(this.#folder, "update-ref", "-d", `refs/heads/${pull.head}`);
      pull.state = "merged";
      pull.mergeCommit = commit;
      return commit;
    } finally {
      git(this.#folder, "worktree", "remove", "--force", work.path);
    }
  }
}

function listMergeCommands(
  base: string,
  head: string,
  { method, message }: Merge,
): readonly (readonly string[])[] {
  return {
    merge: [["merge", "--no-ff", "--message", message, head]],
    squash: [
      ["merge", "--squash", head],
      ["commit", "--allow-empty", "--message", message],
    ],
    rebase: [["rebase", "--force-rebase", "--no-keep-empty", "--empty=drop", base, head]],
  }[method];
}

function run(cwd: string, args: readonly string[]) {
  return spawnSync("git", args, { cwd, env: GIT_ENV, encoding: "utf8" });
}

function git(cwd: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = run(cwd, args);
  if (status !== 0) throw new Error(`git ${args.join(" ")}: ${stderr}`);
  return stdout.trim();
}
