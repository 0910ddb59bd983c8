import type { Masked } from "../core/model/masking/output-mask.ts";

/**
 * The branch of a pull request that Lockstep opens. It is a single commit on top of a base commit,
 * rebuilt when the proposed files or the base change. Every method throws `SourceError`.
 */
export interface ProposalBranchPort {
  /** The tip on the remote, or `undefined` if the branch does not exist. */
  findTip(): Promise<ProposalTip | undefined>;
  /**
   * Unless the branch is up to date, creates the commit and moves the branch to it. The push
   * succeeds only if the branch is still at `expected`.
   */
  rebuild(change: ProposalChange): Promise<RebuildResult>;
  close(): Promise<void>;
}

export interface ProposalTip {
  readonly commit: string;
  /**
   * Whether the commit has the configured committer. If not, and we have no record of pushing the
   * commit, a user has taken over the branch.
   */
  readonly isOurs: boolean;
  /** Its parent, unless it has several. */
  readonly base?: string | undefined;
}

/**
 * A file's new text, or `null` to delete the file. `{ from }` copies the file's content and mode
 * from that commit, or deletes the file if that commit does not have it.
 */
export type FileChange = string | null | { readonly from: string };

export interface ProposalChange {
  /** The parent commit. If the pull request proposes drift, it must be the source branch's tip. */
  readonly base: string;
  /**
   * The branch that the pull request targets. If that is not the source branch, the commit is made on its tip
   * instead, unless the files conflict with it.
   */
  readonly onto?: string;
  /**
   * By path from the repository's root. Masking would damage a manifest, so a value with a
   * credential must not be adopted in the first place.
   */
  readonly files: ReadonlyMap<string, FileChange>;
  readonly message: Masked<string>;
  /** The branch's expected tip, or `undefined` if it must not exist. */
  readonly expected: string | undefined;
  /** An ancestor of `base`. A branch that is based on it stays, if merging it gives the same files. */
  readonly earlierBase?: string | undefined;
  /** Whether a tip that has the right files may stay with this message. By default, with any. */
  readonly acceptsMessage?: (message: string) => boolean;
  /** Whether to create a commit that changes nothing. */
  readonly allowsEmpty?: boolean;
}

/**
 * `same`: the branch is already up to date. `empty`: the base already has these files. `lost-race`:
 * this branch or the source branch has moved meanwhile, and the caller must retry. `isBehind`: it was the source branch.
 */
export type RebuildResult =
  | { readonly kind: "pushed" | "same"; readonly commit: string }
  | { readonly kind: "empty" | "lost-race"; readonly isBehind?: true };
