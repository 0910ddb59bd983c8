import { readdir } from "node:fs/promises";
import { join } from "node:path";
import pLimit from "p-limit";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { ReportBranchChange, ReportBranchPort } from "../../../ports/report-branch-port.ts";
import { errorCode } from "../../files/errors.ts";
import { findGitdir } from "../local/gitdir.ts";
import { readRef, readTextOrEmpty, updateRef } from "../local/ref-files.ts";
import type { RemoteClone } from "../remote/clone.ts";
import { openRemoteClone, type RepositoryOptions } from "../remote/clone-settings.ts";
import { parseRepositoryUrl } from "../remote/location.ts";
import type { Authorship } from "../signing/commit-signer.ts";
import { readFilesAt, writeCommit } from "../store/commit-writer.ts";
import { DamagedStoreError, ObjectStore } from "../store/object-store.ts";

/**
 * Opens the report branch in the source's repository. Sends no request.
 *
 * @throws {SourceError} `unsupported` for an unsupported URL, or if the report branch is the
 * source branch.
 */
export function openReportBranch(
  config: SourceConfig,
  reports: Authorship & { readonly branch: string },
  options: RepositoryOptions & { readonly clock: ClockPort },
): ReportBranchPort {
  const { branch } = reports;
  if (branch === config.branch) {
    throw new SourceError(
      "unsupported",
      `cannot push reports to the source branch ${branch}; change reports.branch`,
    );
  }
  const { clock, configFolder } = options;
  const location = parseRepositoryUrl(config.url, configFolder);
  if (location.kind === "folder") {
    return new LocalReportBranch({ ...reports, folder: location.path, clock });
  }
  const { url } = location;
  const clone = openRemoteClone(config, { url, ref: { branch } }, options);
  return new RemoteReportBranch({ ...reports, clone, clock, where: `${url} ${branch}` });
}

/**
 * A report branch that discards reports, for a repository that must only be read, such as one named
 * on the command line.
 */
export const NO_REPORT_BRANCH: ReportBranchPort = {
  readFiles: async () => new Map(),
  commit: async () => undefined,
  close: async () => undefined,
};

interface RemoteReportBranchOptions extends Authorship {
  readonly clone: RemoteClone;
  readonly clock: ClockPort;
  /** The repository and branch, for messages. */
  readonly where: string;
}

/** The report branch of a remote repository. A new one shares no history with the source. */
class RemoteReportBranch implements ReportBranchPort {
  readonly #options: RemoteReportBranchOptions;
  /**
   * Runs reads and commits one at a time. A concurrent fetch may replace the clone, which would
   * lose the objects of a commit that is not pushed yet.
   */
  readonly #runExclusively = pLimit(1);

  constructor(options: RemoteReportBranchOptions) {
    this.#options = options;
  }

  async readFiles(paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const { clone } = this.#options;
    return await this.#runExclusively(async () => {
      const tip = await clone.findAndFetchTip();
      if (tip === undefined) return new Map<string, string>();
      return await clone.withRepair(async () => await readFilesAt(clone.store, tip, paths));
    });
  }

  async commit(change: ReportBranchChange): Promise<string | undefined> {
    const { clone, clock, where } = this.#options;
    return await retryCommit(
      clock,
      async () =>
        this.#runExclusively(async () => clone.withRepair(async () => this.#tryCommit(change))),
      `${where}: push failed because the branch kept moving`,
    );
  }

  async close(): Promise<void> {
    await this.#options.clone.close();
  }

  async #tryCommit(change: ReportBranchChange): Promise<CommitAttempt> {
    const { clone, clock, committer, sign } = this.#options;
    const tip = await clone.findAndFetchTip();
    if (tip === undefined) await clone.ensureInitialized();
    const { store } = clone;
    const newCommit = await writeCommit({
      store,
      parent: tip,
      change,
      committer,
      sign,
      atMs: clock.now(),
    });
    if (newCommit === undefined) return { kind: "done", commit: undefined };
    const outcome = await clone.push({ commit: newCommit, expected: tip });
    return outcome === "pushed"
      ? { kind: "done", commit: newCommit.commit }
      : { kind: "lost-race" };
  }
}

interface LocalReportBranchOptions extends Authorship {
  readonly folder: string;
  readonly branch: string;
  readonly clock: ClockPort;
}

/**
 * Commits to a local repository without touching its work tree or running its hooks. It writes the
 * objects, then moves the branch under Git's own lock.
 */
class LocalReportBranch implements ReportBranchPort {
  readonly #options: LocalReportBranchOptions;
  readonly #ref: string;

  constructor(options: LocalReportBranchOptions) {
    this.#options = options;
    this.#ref = `refs/heads/${options.branch}`;
  }

  async readFiles(paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
    return await this.#withStore(async (store) => {
      const tip = await readRef(store.gitdir, this.#ref);
      return tip === undefined ? new Map<string, string>() : await readFilesAt(store, tip, paths);
    });
  }

  async commit(change: ReportBranchChange): Promise<string | undefined> {
    const { clock, folder } = this.#options;
    return await retryCommit(
      clock,
      async () => await this.#withStore(async (store) => await this.#tryCommit(store, change)),
      `${folder}: ${this.#ref} is locked or keeps moving; if no git process is running there, remove ${this.#ref}.lock`,
    );
  }

  async close(): Promise<void> {
    // Nothing is held open.
  }

  async #tryCommit(store: ObjectStore, change: ReportBranchChange): Promise<CommitAttempt> {
    const { folder, branch, clock, committer, sign } = this.#options;
    const tip = await readRef(store.gitdir, this.#ref);
    const atMs = clock.now();
    const newCommit = await writeCommit({ store, parent: tip, change, committer, sign, atMs });
    if (newCommit === undefined) return { kind: "done", commit: undefined };
    const { commit } = newCommit;
    if (await isCheckedOut(store.gitdir, this.#ref)) {
      throw new SourceError(
        "push-refused",
        `${folder}: branch ${branch} is checked out, so Lockstep cannot commit to it; check out another branch`,
      );
    }
    const outcome = await updateRef({
      gitdir: store.gitdir,
      ref: this.#ref,
      expected: tip,
      value: commit,
    });
    return outcome === "updated" ? { kind: "done", commit } : { kind: "lost-race" };
  }

  /**
   * Runs `work` with a newly opened store. A cached store would miss objects that `git gc` has
   * moved.
   */
  async #withStore<Result>(work: (store: ObjectStore) => Promise<Result>): Promise<Result> {
    const { folder } = this.#options;
    try {
      return await work(new ObjectStore(await findGitdir(folder)));
    } catch (error) {
      if (error instanceof DamagedStoreError) {
        throw new SourceError(
          "not-found",
          `${folder}: ${error.message}; run git fsck for details`,
          error,
        );
      }
      const code = errorCode(error);
      if (code === undefined) throw error;
      const isDenied = code === "EACCES" || code === "EPERM" || code === "EROFS";
      if (!isDenied) throw error;
      throw new SourceError("forbidden", `${folder}: cannot be written`, error);
    }
  }
}

/** Whether the main work tree or a linked one has the branch checked out. */
async function isCheckedOut(gitdir: string, ref: string): Promise<boolean> {
  const isBare = /^\s*bare\s*=\s*true\s*$/im.test(await readTextOrEmpty(join(gitdir, "config")));
  const linkedWorkTrees = await readdir(join(gitdir, "worktrees")).catch(() => []);
  const heads = [
    ...(isBare ? [] : ["HEAD"]),
    ...linkedWorkTrees.map((name) => `worktrees/${name}/HEAD`),
  ];
  const texts = await Promise.all(
    heads.map(async (head) => await readTextOrEmpty(join(gitdir, head))),
  );
  return texts.some((text) => text.trim() === `ref: ${ref}`);
}

const TRIES_MAX = 8;
const BACKOFF_BASE_MS = 50;
const WAIT_MAX_MS = 2_000;

/**
 * The result of one attempt to commit. `commit` is unset if nothing changed. `lost-race` means that
 * another writer moved or locked the branch.
 */
type CommitAttempt =
  | { readonly kind: "done"; readonly commit: string | undefined }
  | { readonly kind: "lost-race" };

/**
 * Retries a commit that lost a race, with exponential backoff and jitter.
 *
 * @throws {SourceError} `lost-race` after the last attempt.
 */
async function retryCommit(
  clock: ClockPort,
  attempt: () => Promise<CommitAttempt>,
  failureMessage: string,
): Promise<string | undefined> {
  for (let tries = 1; tries <= TRIES_MAX; tries += 1) {
    const result = await attempt();
    if (result.kind === "done") return result.commit;
    const waitMs = Math.min(BACKOFF_BASE_MS * 2 ** tries, WAIT_MAX_MS) * clock.random();
    if (tries < TRIES_MAX) await wait(clock, waitMs);
  }
  throw new SourceError("lost-race", failureMessage);
}

async function wait(clock: ClockPort, delayMs: number): Promise<void> {
  await new Promise<void>((resolve) => {
    clock.after(delayMs, resolve);
  });
}
