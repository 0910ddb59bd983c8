import pLimit from "p-limit";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { ProposalBranchPort, ProposalChange } from "../../../ports/proposal-branch-port.ts";
import type { PullRequestPorts } from "../../../ports/pull-request-ports.ts";
import type { RemoteClone } from "../remote/clone.ts";
import { openSeparateConnection, type RepositoryOptions } from "../remote/clone-settings.ts";
import { type GitCommit, parseGitCommit } from "../store/commit-format.ts";
import { type Authorship, readFilesAt, stageCommit } from "../store/commit-writer.ts";
import { CONFLICT, mergeFile, mergeFilesAt } from "./merge.ts";

type Options = RepositoryOptions & { readonly clock: ClockPort };

const PURPOSE = "pull requests need";

/**
 * Opens the branch of a stack's drift pull request (its proposal). Sends no request.
 *
 * @throws {SourceError} `unsupported` for an unsupported URL, and for a local repository, which has
 * no forge.
 */
export function openProposalBranch(
  config: SourceConfig,
  proposal: Authorship & { readonly branch: string },
  options: Options,
): ProposalBranchPort {
  const clone = openSeparateConnection(config, { purpose: PURPOSE }, options);
  const branch = openBranch(
    clone,
    { ...proposal, source: config.branch, mustBeOnSourceTip: true },
    options.clock,
  );
  return { ...branch, close: async () => clone.close() };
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
  const clone = openSeparateConnection(config, { purpose: PURPOSE }, options);
  // The branches use the clone one at a time. A fetch may replace the clone, which would lose the
  // objects that another branch has written but not yet pushed.
  const runExclusively = pLimit(1);
  return {
    branchOf(branch) {
      const { findTip, rebuild } = openBranch(
        clone,
        { ...authorship, branch, source: config.branch },
        options.clock,
      );
      return {
        findTip: async () => await runExclusively(findTip),
        rebuild: async (change) => await runExclusively(rebuild, change),
      };
    },
    close: async () => await clone.close(),
  };
}

interface BranchSettings extends Authorship {
  readonly branch: string;
  readonly source: string;
  /** Whether the base must be the source branch's tip. */
  readonly mustBeOnSourceTip?: true;
}

/** @param clone A clone of the source branch. */
function openBranch(
  clone: RemoteClone,
  { branch, committer, sign, source, mustBeOnSourceTip }: BranchSettings,
  clock: ClockPort,
): Omit<ProposalBranchPort, "close"> {
  /** Fetches and parses a commit. Returns `undefined` if it is unavailable or malformed. */
  async function readCommit(commit: string): Promise<GitCommit | undefined> {
    if (!(await clone.tryFetch(commit))) return undefined;
    return parseGitCommit(await clone.withRepair(async () => clone.store.read(commit, "commit")));
  }
  /** Whether a tip on `earlierBase` changes only these files, and merges into `base` to give their texts. */
  async function mergesTo(
    { base, earlierBase, files, message }: ProposalChange,
    tip: GitCommit & { readonly commit: string },
  ): Promise<boolean> {
    if (earlierBase !== tip.parents.join() || !(await clone.tryFetch(earlierBase))) return false;
    return clone.withRepair(async () => {
      const { store } = clone;
      const paths = [...files.keys()];
      const merged = await mergeFilesAt(store, [base, earlierBase, tip.commit], paths);
      if (paths.some((path) => merged.get(path) !== files.get(path))) return false;
      const copies = new Map(paths.map((path) => [path, { from: tip.commit }]));
      const change = { files: copies, message, allowsEmpty: true };
      const staged = await stageCommit({ store, parent: earlierBase, change, committer, atMs: 0 });
      return staged?.tree === tip.tree;
    });
  }
  return {
    async findTip() {
      const commit = await clone.findTipOfBranch(branch);
      if (commit === undefined) return undefined;
      // The source comes first, so that only the branch's own changes are left to fetch.
      await clone.findAndFetchTip();
      // A listed tip can always be fetched, unless there is an outage or the branch has just moved.
      if (!(await clone.tryFetch(commit))) {
        throw new SourceError("unreachable", `the tip of branch ${branch} could not be fetched`);
      }
      // Comparing the committer detects user changes: an amended or added commit has a different one.
      const ours = `${committer.name} <${committer.email}>`;
      const { committer: actual, parents = [] } = (await readCommit(commit)) ?? {};
      return { commit, isOurs: actual === ours, ...(parents.length === 1 && { base: parents[0] }) };
    },
    // Rewrites the branch as one commit on `base`.
    async rebuild(wanted) {
      const { expected, acceptsMessage = () => true, onto = source } = wanted;
      const sourceTip = await clone.findAndFetchTip();
      if (sourceTip !== wanted.base && mustBeOnSourceTip) {
        return { kind: "lost-race", isBehind: true };
      }
      const expectedTip = expected === undefined ? undefined : await readCommit(expected);
      const moved = onto === source ? undefined : await moveOnto(clone, wanted, onto);
      // The source's history cannot show that the branch is on an earlier commit of the other one.
      const change = moved ? { ...moved, earlierBase: expectedTip?.parents.join() } : wanted;
      const { base } = change;
      const staged = await clone.withRepair(async () => {
        await fetchCommitsOf(clone, change);
        const { store } = clone;
        return stageCommit({ store, parent: base, change, committer, sign, atMs: clock.now() });
      });
      if (staged === undefined) return { kind: "empty" };
      if (expected !== undefined && expectedTip && acceptsMessage(expectedTip.message)) {
        const isUpToDate =
          expectedTip.parents.join() === base
            ? expectedTip.tree === staged.tree
            : await mergesTo(change, { ...expectedTip, commit: expected });
        if (isUpToDate) return { kind: "same", commit: expected };
      }
      // If another ref has cleared the clone meanwhile, the staged objects are gone and the push fails.
      return clone.withRepair(async () => {
        const commit = await staged.write();
        const isPushed = await clone.push({ commit, expected, branch });
        return isPushed ? { kind: "pushed", commit: commit.commit } : { kind: "lost-race" };
      });
    },
  };
}

async function fetchCommitsOf(clone: RemoteClone, { base, files }: ProposalChange): Promise<void> {
  const copied = [...files.values()].flatMap((it) =>
    typeof it === "string" ? [] : (it?.from ?? []),
  );
  for (const commit of new Set([base, ...copied])) await clone.fetchCommit(commit);
}

/**
 * The same change on the tip of another branch, so that merging it brings none of the source branch's own commits.
 * `undefined` if they conflict, which the forge then shows.
 */
async function moveOnto(
  clone: RemoteClone,
  change: ProposalChange,
  branch: string,
): Promise<ProposalChange | undefined> {
  const base = await clone.findTipOfBranch(branch);
  if (base === undefined) {
    throw new SourceError("no-such-branch", `the base branch ${branch} does not exist`);
  }
  async function read(commit: string, path: string): Promise<string | undefined> {
    return (await readFilesAt(clone.store, commit, [path])).get(path);
  }
  return clone.withRepair(async () => {
    for (const each of [change, { ...change, base }]) await fetchCommitsOf(clone, each);
    const files = new Map(change.files);
    for (const [path, file] of change.files) {
      const [ours, common] = [await read(base, path), await read(change.base, path)];
      if (ours === common) continue;
      const theirs = typeof file === "string" ? file : file && (await read(file.from, path));
      const merged = mergeFile(ours, common, theirs ?? undefined);
      if (merged === CONFLICT) return undefined;
      files.set(path, merged ?? null);
    }
    return { ...change, base, files };
  });
}
