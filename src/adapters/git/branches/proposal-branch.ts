import { join } from "node:path";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type {
  ProposalBranchPort,
  ProposalChange,
  ProposalTip,
  RebuildResult,
} from "../../../ports/proposal-branch-port.ts";
import type { RemoteClone } from "../remote/clone.ts";
import { openRemoteClone, type RepositoryOptions } from "../remote/clone-settings.ts";
import { locateRepository } from "../remote/location.ts";
import type { Authorship } from "../signing/commit-signer.ts";
import { parseGitCommit } from "../store/commit-format.ts";
import { commitTree, stageFiles } from "../store/commit-writer.ts";

/**
 * Opens the branch of a stack's pull request, with its own clone. Sends no request.
 *
 * @throws {SourceError} `unsupported` for an unsupported URL, and for a local repository, which has
 * no forge.
 */
export function openProposalBranch(
  config: SourceConfig,
  proposal: Authorship & { readonly branch: string },
  options: RepositoryOptions & { readonly clock: ClockPort },
): ProposalBranchPort {
  const { clock, configFolder, workDir } = options;
  const location = locateRepository(config.url, configFolder);
  if (location.kind === "folder") {
    throw new SourceError("unsupported", `${config.url}: pull requests need a remote repository`);
  }
  const clone = openRemoteClone(
    config,
    { url: location.url, ref: { branch: config.branch } },
    // `offer` is the folder's name on disk for the pull request's clone.
    { ...options, workDir: join(workDir, "offer") },
  );
  return new RemoteProposalBranch({ ...proposal, clone, clock });
}

interface ProposalBranchOptions extends Authorship {
  /** A clone of the source branch. */
  readonly clone: RemoteClone;
  readonly branch: string;
  readonly clock: ClockPort;
}

class RemoteProposalBranch implements ProposalBranchPort {
  readonly #options: ProposalBranchOptions;

  constructor(options: ProposalBranchOptions) {
    this.#options = options;
  }

  async findTip(): Promise<ProposalTip | undefined> {
    const { clone, branch } = this.#options;
    const commit = await clone.findTipOf(branch);
    if (commit === undefined) return undefined;
    // Creates the clone that the commit is fetched into.
    await clone.findTip();
    return { commit, isOurs: (await this.#readCommit(commit))?.isOurs ?? false };
  }

  /**
   * Rewrites the branch as one commit on `base`, if its tip is still `expected`. Returns `lost` if
   * either branch has moved, `empty` if `base` has the files, and `same` if the branch does.
   */
  async rebuild(change: ProposalChange): Promise<RebuildResult> {
    const { clone, branch, clock, committer, sign } = this.#options;
    const { base, files, expected } = change;
    if ((await clone.findTip()) !== base) return { kind: "lost" };
    const staged = await clone.withRepair(async () => await stageFiles(clone.store, base, files));
    if (staged.isUnchanged) return { kind: "empty" };
    const current = expected === undefined ? undefined : await this.#readCommit(expected);
    const isUpToDate = current?.tree === staged.tree && current.parents.join() === base;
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
    return outcome === "pushed" ? { kind: "pushed", commit: commit.commit } : { kind: "lost" };
  }

  async close(): Promise<void> {
    await this.#options.clone.close();
  }

  /** Fetches and parses a commit. Returns `undefined` if the server does not serve it. */
  async #readCommit(commit: string): Promise<BranchCommit | undefined> {
    const { clone, committer } = this.#options;
    if (!(await clone.tryFetch(commit))) return undefined;
    const bytes = await clone.withRepair(async () => await clone.store.read(commit, "commit"));
    const parsedCommit = parseGitCommit(bytes);
    if (parsedCommit === undefined) return undefined;
    // Amending our commit or adding another one changes the tip's committer.
    return {
      ...parsedCommit,
      isOurs: parsedCommit.committer === `${committer.name} <${committer.email}>`,
    };
  }
}

interface BranchCommit {
  readonly tree: string;
  readonly parents: readonly string[];
  readonly isOurs: boolean;
}
