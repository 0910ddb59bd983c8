import { join } from "node:path";
import pLimit from "p-limit";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type {
  ProposalBranchPort,
  ProposalChange,
  ProposalTip,
  RebuildResult,
} from "../../../ports/proposal-branch-port.ts";
import type { PullRequestPorts } from "../../../ports/pull-request-ports.ts";
import type { RemoteClone } from "../remote/clone.ts";
import { openRemoteClone, type RepositoryOptions } from "../remote/clone-settings.ts";
import { parseRepositoryUrl } from "../remote/location.ts";
import type { Authorship } from "../signing/commit-signer.ts";
import { parseGitCommit } from "../store/commit-format.ts";
import { commitTree, stageFiles } from "../store/commit-writer.ts";

type Options = RepositoryOptions & { readonly clock: ClockPort };

/**
 * Opens the branch of a stack's drift pull request (its proposal), with its own clone. Sends no
 * request.
 *
 * @throws {SourceError} `unsupported` for an unsupported URL, and for a local repository, which has
 * no forge.
 */
export function openProposalBranch(
  config: SourceConfig,
  proposal: Authorship & { readonly branch: string },
  options: Options,
): ProposalBranchPort {
  // The clone is kept in the subfolder `offer` of the stack's work folder.
  const clone = openClone(config, "offer", options);
  return new RemoteProposalBranch({
    ...proposal,
    clone,
    clock: options.clock,
    mustBeOnSourceTip: true,
  });
}

/**
 * Opens any number of pull request branches with one clone. Their base may be any commit of the
 * source branch. Sends no request.
 *
 * @throws {SourceError} as `openProposalBranch` does.
 */
export function openProposalBranches(
  config: SourceConfig,
  authorship: Authorship,
  options: Options,
): Pick<PullRequestPorts, "branchOf" | "close"> {
  const clone = openClone(config, "pull-requests", options);
  // The branches use the clone one at a time. A fetch may replace the clone, which would lose the
  // objects that another branch has written but not yet pushed.
  const runExclusively = pLimit(1);
  return {
    branchOf(branch) {
      const { clock } = options;
      const proposalBranch = new RemoteProposalBranch({ ...authorship, branch, clone, clock });
      return {
        findTip: async () => await runExclusively(async () => await proposalBranch.findTip()),
        rebuild: async (change) =>
          await runExclusively(async () => await proposalBranch.rebuild(change)),
      };
    },
    close: async () => await clone.close(),
  };
}

function openClone(config: SourceConfig, folder: string, options: Options): RemoteClone {
  const location = parseRepositoryUrl(config.url, options.configFolder);
  if (location.kind === "folder") {
    throw new SourceError("unsupported", `${config.url}: pull requests need a remote repository`);
  }
  return openRemoteClone(
    config,
    { url: location.url, ref: { branch: config.branch } },
    { ...options, workDir: join(options.workDir, folder) },
  );
}

interface ProposalBranchOptions extends Authorship {
  /** A clone of the source branch. */
  readonly clone: RemoteClone;
  readonly branch: string;
  readonly clock: ClockPort;
  /** Whether the base must be the source branch's tip. */
  readonly mustBeOnSourceTip?: true;
}

class RemoteProposalBranch implements ProposalBranchPort {
  readonly #options: ProposalBranchOptions;

  constructor(options: ProposalBranchOptions) {
    this.#options = options;
  }

  async findTip(): Promise<ProposalTip | undefined> {
    const { clone, branch } = this.#options;
    const commit = await clone.findTipOfBranch(branch);
    if (commit === undefined) return undefined;
    // Called for its side effect: it creates the clone that `tryFetch` fetches into.
    await clone.findAndFetchTip();
    // A listed tip can always be fetched, unless there is an outage or the branch has just moved.
    if (!(await clone.tryFetch(commit))) {
      throw new SourceError("unreachable", `the tip of branch ${branch} could not be fetched`);
    }
    return { commit, isOurs: (await this.#readCommit(commit))?.isOurs ?? false };
  }

  /**
   * Rewrites the branch as one commit on `base`. Returns `empty` if `base` already has the files,
   * and `same` if `expected` is already such a commit. Returns `lost-race` if the push finds the
   * branch moved from `expected`, or if `base` must be the source branch's tip and is not.
   */
  async rebuild(change: ProposalChange): Promise<RebuildResult> {
    const { clone, branch, clock, committer, mustBeOnSourceTip, sign } = this.#options;
    const { base, files, expected } = change;
    if ((await clone.findAndFetchTip()) !== base && mustBeOnSourceTip) return { kind: "lost-race" };
    const commitsToCopyFrom = [...files.values()].flatMap((content) =>
      typeof content === "string" ? [] : (content?.from ?? []),
    );
    const staged = await clone.withRepair(async () => {
      for (const commit of new Set([base, ...commitsToCopyFrom])) await clone.fetchCommit(commit);
      return await stageFiles(clone.store, base, files);
    });
    if (staged.isUnchanged) return { kind: "empty" };
    const expectedTip = expected === undefined ? undefined : await this.#readCommit(expected);
    const isUpToDate = expectedTip?.tree === staged.tree && expectedTip.parents.join() === base;
    if (expected !== undefined && isUpToDate) return { kind: "same", commit: expected };
    const request = {
      store: clone.store,
      parent: base,
      change,
      committer,
      sign,
      atMs: clock.now(),
    };
    const commit = await clone.withRepair(async () => await commitTree(request, staged));
    const outcome = await clone.push({ commit, expected, branch });
    return outcome === "pushed" ? { kind: "pushed", commit: commit.commit } : { kind: "lost-race" };
  }

  async close(): Promise<void> {
    await this.#options.clone.close();
  }

  /** Fetches and parses a commit. Returns `undefined` if it is unavailable or malformed. */
  async #readCommit(commit: string): Promise<BranchCommit | undefined> {
    const { clone, committer } = this.#options;
    if (!(await clone.tryFetch(commit))) return undefined;
    const bytes = await clone.withRepair(async () => await clone.store.read(commit, "commit"));
    const parsedCommit = parseGitCommit(bytes);
    if (parsedCommit === undefined) return undefined;
    // Comparing the committer detects user changes: an amended or added commit has a different one.
    return {
      ...parsedCommit,
      isOurs: parsedCommit.committer === `${committer.name} <${committer.email}>`,
    };
  }
}

interface BranchCommit {
  readonly tree: string;
  readonly parents: readonly string[];
  /** Whether the committer is the one that Lockstep commits as. */
  readonly isOurs: boolean;
}
