import type { NeighborCommits } from "../core/release/promotion/decision.ts";

/** What merging a commit into a branch would do. */
export interface MergePreview {
  /** The commit and those of its recent ancestors that the branch lacks, newest first. */
  readonly commits: ReadonlySet<string>;
  /** The newest of its ancestors that the branch has. Absent if there is no branch, or that commit is too old. */
  readonly base?: string | undefined;
  /** A file that both have changed in ways that conflict. */
  readonly conflict?: string | undefined;
}

/** The branches of a stack's repository that commits are promoted to. Every method but `close` throws `SourceError`. */
export interface PromotionPort {
  /** Whether the branch contains the commit, or `undefined` if the branch does not exist. */
  contains(branch: string, commit: string): Promise<boolean | undefined>;
  previewMerge(branch: string, commit: string): Promise<MergePreview>;
  /** @param tips Newest first. A commit has no neighbors unless one of them descends from it. */
  findNeighbors(commits: readonly string[], tips: readonly string[]): Promise<NeighborCommits>;
  /**
   * Creates the branch or fast-forwards it to a commit that the repository has. It never removes a
   * commit from the branch.
   *
   * @param mayPush A last check before the push, called after the history has been fetched.
   * @returns whether the branch now contains the commit. False if it moved meanwhile, or `mayPush`
   * returned false.
   */
  fastForward(branch: string, commit: string, mayPush: () => boolean): Promise<boolean>;
  close(): Promise<void>;
}
