import type { PostedStatus } from "./forge-port.ts";

/** What previews need from a forge beyond `ForgePort`. Every method throws `ForgeError`. */
export interface PreviewForge {
  /** The open pull requests into a branch, without those from forks. */
  listOpen(base: string): Promise<readonly OpenPullRequest[]>;
  /** Not available at Gitea, which lists the merge base with each pull request. */
  compare(commits: CommitPair): Promise<CommitComparison>;
  /** The comments that start with `prefix`, oldest first, without those known to have another author. */
  listComments(number: number, prefix: string): Promise<readonly ForgeComment[]>;
  editComment(number: number, comment: ForgeComment): Promise<void>;
  /**
   * Sets a status where the merge check reads it, unless it is there already.
   * @returns whether to repeat the call later, because a pipeline without the status may appear.
   */
  ensureStatus(
    pullRequest: OpenPullRequest,
    context: string,
    status: PostedStatus,
  ): Promise<boolean>;
}

export interface CommitPair {
  readonly base: string;
  readonly head: string;
}

export interface CommitComparison {
  /** The newest commit that `base` and `head` share. */
  readonly mergeBase: string;
  /** The commits that `head` has and `base` lacks, or `undefined` if there are too many to list. */
  readonly commits: readonly string[] | undefined;
}

export interface OpenPullRequest {
  readonly number: number;
  readonly url: string;
  readonly branch: string;
  readonly headCommit: string;
  /** The merge base as listed. Only Gitea provides it, and may correct it a moment after a push. */
  readonly mergeBase: string | undefined;
}

export interface ForgeComment {
  readonly id: number;
  readonly body: string;
}
