import { join } from "node:path";
import pLimit from "p-limit";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { SIGNATURE_SUFFIX, STATUS_FOLDER } from "../../../core/report/fleet/status-file.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { ReportBranchChange, ReportBranchPort } from "../../../ports/report-branch-port.ts";
import { errorCode } from "../../files/errors.ts";
import { findGitdir } from "../local/gitdir.ts";
import { readRef } from "../local/ref-files.ts";
import { isCheckedOut, updateRef } from "../local/ref-update.ts";
import { damagedRepositoryError } from "../local/repository.ts";
import type { RemoteClone } from "../remote/clone.ts";
import { openRemoteClone, type RepositoryOptions } from "../remote/clone-settings.ts";
import { parseRepositoryUrl } from "../remote/location.ts";
import { requireLease } from "../remote/push.ts";
import { isOwnSignature } from "../signing/own-signature.ts";
import {
  type Authorship,
  readFilesAt,
  stageCommit,
  type WrittenCommit,
} from "../store/commit-writer.ts";
import { DamagedStoreError } from "../store/errors.ts";
import { ObjectStore } from "../store/object-store.ts";

const TRIES_MAX = 8;
const BACKOFF_BASE_MS = 50;
const WAIT_MAX_MS = 2_000;

/** A branch that may not exist yet, in a local or a remote repository. */
interface Branch {
  withTip<Result>(work: (store: ObjectStore, tip?: string) => Promise<Result>): Promise<Result>;
  /** Call it within `withTip`. Returns false if another writer has moved or locked the branch. */
  move(store: ObjectStore, commit: WrittenCommit, expected?: string): Promise<boolean>;
  /** The message for a branch that could never be moved. */
  readonly raceMessage: string;
  close(): Promise<void>;
}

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
  const target =
    location.kind === "folder"
      ? openLocalBranch(location.path, branch, options)
      : openRemoteBranch(
          // The branch shares no files with the source, and its many commits would often clear their clone.
          openRemoteClone(
            config,
            { url: location.url, ref: { branch } },
            { ...options, cloneFolder: join(options.workDir, "reports") },
          ),
          `${location.url} ${branch}`,
        );
  return {
    readFiles: async (paths) =>
      target.withTip(async (store, tip) =>
        tip === undefined ? new Map() : readOwnFiles(store, tip, paths, reports.sign),
      ),
    // Retries a commit that lost a race, with exponential backoff and jitter.
    async commit({ files, message }) {
      const change = { files: await withSignatures(files, reports.sign), message };
      for (let tries = 1; ; tries += 1) {
        const result = await target.withTip(async (store, parent) => {
          const request = { ...reports, store, parent, change, atMs: clock.now() };
          const written = await (await stageCommit(request))?.write();
          return written && ((await target.move(store, written, parent)) ? written : "lost-race");
        });
        if (result !== "lost-race") return result?.commit;
        if (tries === TRIES_MAX) throw new SourceError("lost-race", target.raceMessage);
        const waitMs = Math.min(BACKOFF_BASE_MS * 2 ** tries, WAIT_MAX_MS) * clock.random();
        await new Promise<void>((resolve) => {
          clock.after(waitMs, resolve);
        });
      }
    },
    close: async () => target.close(),
  };
}

function isStatusFile(path: string): boolean {
  return path.startsWith(`${STATUS_FOLDER}/`) && path.endsWith(".json");
}

/** Leaves out a status file that the key has not signed, or the agent would continue a forged sequence. */
async function readOwnFiles(
  store: ObjectStore,
  tip: string,
  paths: readonly string[],
  sign: Authorship["sign"],
): Promise<ReadonlyMap<string, string>> {
  const files = new Map(await readFilesAt(store, tip, paths));
  for (const [path, text] of files) {
    if (sign === undefined || !isStatusFile(path)) continue;
    const [signature = ""] = (await readFilesAt(store, tip, [path + SIGNATURE_SUFFIX])).values();
    if (!(await isOwnSignature(sign, text, signature))) files.delete(path);
  }
  return files;
}

/**
 * A status file gets a signature of its own. That of the tip would not do: the agent signs its next
 * drift report on top of whatever someone else has pushed.
 */
async function withSignatures(
  files: ReportBranchChange["files"],
  sign: Authorship["sign"],
): Promise<ReportBranchChange["files"]> {
  const signed = new Map(files);
  for (const [path, text] of files) {
    if (text === null || !isStatusFile(path)) continue;
    signed.set(path + SIGNATURE_SUFFIX, (await sign?.(text)) ?? null);
  }
  return signed;
}

/**
 * A new branch shares no history with the source.
 * @param where The repository and branch, for messages.
 */
function openRemoteBranch(clone: RemoteClone, where: string): Branch {
  // Runs reads and commits one at a time. A concurrent fetch may replace the clone, which would
  // lose the objects of a commit that is not pushed yet.
  const runExclusively = pLimit(1);
  return {
    withTip: async (work) =>
      runExclusively(async () =>
        clone.withRepair(async () => {
          const tip = await clone.findAndFetchTip();
          if (tip === undefined) await clone.ensureInitialized();
          return work(clone.store, tip);
        }),
      ),
    move: async (_, commit, expected) => clone.push({ commit, expected }),
    raceMessage: `${where}: push failed because the branch kept moving`,
    close: async () => clone.close(),
  };
}

/**
 * Commits to a local repository without touching its work tree or running its hooks. It writes the
 * objects, then moves the branch under Git's own lock.
 */
function openLocalBranch(
  folder: string,
  branch: string,
  { mayWrite, searchPath }: RepositoryOptions,
): Branch {
  const ref = `refs/heads/${branch}`;
  return {
    async withTip(work) {
      try {
        // A cached store would miss objects that `git gc` has moved.
        const store = new ObjectStore(await findGitdir(folder), { searchPath });
        return await work(store, await readRef(store.gitdir, ref));
      } catch (error) {
        if (error instanceof DamagedStoreError) throw damagedRepositoryError(folder, error);
        if (!["EACCES", "EPERM", "EROFS"].includes(errorCode(error) ?? "")) throw error;
        throw new SourceError("forbidden", `${folder}: cannot be written`, error);
      }
    },
    async move({ gitdir }, { commit }, expected) {
      if (await isCheckedOut(gitdir, ref)) {
        throw new SourceError(
          "push-refused",
          `${folder}: branch ${branch} is checked out, so Lockstep cannot commit to it; check out another branch`,
        );
      }
      requireLease(mayWrite);
      return updateRef({ gitdir, ref, expected, value: commit, searchPath });
    },
    raceMessage: `${folder}: ${ref} is locked or keeps moving; if no git process is running there, remove ${ref}.lock`,
    close: async () => undefined,
  };
}
