/** What previews need from a forge beyond `ForgePort`. Every method throws `ForgeError`. */
export interface PreviewForge {
  /** The open pull requests into a branch, without those from forks. */
  listOpen(base: string): Promise<readonly OpenPullRequest[]>;
  /** The newest commit that a pull request shares with `tip`, a commit of its base branch. */
  findMergeBase(pullRequest: OpenPullRequest, tip: string): Promise<string>;
  /** The newest comment that starts with `prefix`, excluding those known to have another author. */
  findComment(number: number, prefix: string): Promise<ForgeComment | undefined>;
  editComment(number: number, comment: ForgeComment): Promise<void>;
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
