import { join } from "node:path";
import { SourceError } from "../../../core/base/errors.ts";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type {
  OfferBranchPort,
  OfferChange,
  OfferTip,
  RebuiltOffer,
} from "../../../ports/offer-branch-port.ts";
import type { RemoteClone } from "../remote/clone.ts";
import { openRemoteClone, type RepositorySurroundings } from "../remote/clone-settings.ts";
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
export function openOfferBranch(
  config: SourceConfig,
  offer: Authorship & { readonly branch: string },
  surroundings: RepositorySurroundings & { readonly clock: ClockPort },
): OfferBranchPort {
  const { clock, configFolder, workDir } = surroundings;
  const location = locateRepository(config.url, configFolder);
  if (location.kind === "folder") {
    throw new SourceError("unsupported", `${config.url}: pull requests need a remote repository`);
  }
  const clone = openRemoteClone(
    config,
    { url: location.url, ref: { branch: config.branch } },
    { ...surroundings, workDir: join(workDir, "offer") },
  );
  return new GitOfferBranch({ ...offer, clone, clock });
}

interface OfferBranchParts extends Authorship {
  /** A clone of the source branch. */
  readonly clone: RemoteClone;
  readonly branch: string;
  readonly clock: ClockPort;
}

class GitOfferBranch implements OfferBranchPort {
  readonly #parts: OfferBranchParts;

  constructor(parts: OfferBranchParts) {
    this.#parts = parts;
  }

  async findTip(): Promise<OfferTip | undefined> {
    const { clone, branch } = this.#parts;
    const commit = await clone.findTipOf(branch);
    if (commit === undefined) return undefined;
    // Creates the clone that the commit is fetched into.
    await clone.findTip();
    return { commit, isOurs: (await this.#read(commit))?.isOurs ?? false };
  }

  async rebuild(change: OfferChange): Promise<RebuiltOffer> {
    const { clone, branch, clock, committer, sign } = this.#parts;
    const { base, files, expected } = change;
    if ((await clone.findTip()) !== base) return { kind: "lost" };
    const staged = await clone.reading(async () => await stageFiles(clone.store, base, files));
    if (staged.isSame) return { kind: "empty" };
    const present = expected === undefined ? undefined : await this.#read(expected);
    const isThere = present?.tree === staged.tree && present.parents.join() === base;
    if (expected !== undefined && isThere) return { kind: "same", commit: expected };
    const request = {
      store: clone.store,
      parent: base,
      change,
      committer,
      sign,
      atMs: clock.now(),
    };
    const commit = await clone.reading(async () => await commitTree(request, staged));
    const outcome = await clone.push({ commit, expected, branch });
    return outcome === "pushed" ? { kind: "pushed", commit: commit.commit } : { kind: "lost" };
  }

  async close(): Promise<void> {
    await this.#parts.clone.close();
  }

  /** `undefined` if the server does not serve the commit. Such a commit is not treated as ours. */
  async #read(commit: string): Promise<ReadCommit | undefined> {
    const { clone, committer } = this.#parts;
    if (!(await clone.tryFetch(commit))) return undefined;
    const bytes = await clone.reading(async () => await clone.store.read(commit, "commit"));
    const read = parseGitCommit(bytes);
    if (read === undefined) return undefined;
    // Amending our commit or adding another one changes the tip's committer.
    return { ...read, isOurs: read.committer === `${committer.name} <${committer.email}>` };
  }
}

interface ReadCommit {
  readonly tree: string;
  readonly parents: readonly string[];
  readonly isOurs: boolean;
}
