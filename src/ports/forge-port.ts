import type { Masked } from "../core/model/masking/output-mask.ts";

/** The pull requests (GitLab: merge requests) and commit statuses of one repository. Every method but `close` throws `ForgeError`. */
export interface ForgePort {
  /**
   * Finds an open pull request from the branch `head`, whatever its target. If none is open,
   * returns the newest one that targeted `base` or has the number `knownNumber`. Ignores forks.
   */
  findPullRequest(query: PullRequestQuery): Promise<PullRequest | undefined>;
  /** Opens a pull request. If one was opened concurrently, returns that one unchanged. */
  createPullRequest(request: NewPullRequest): Promise<PullRequest>;
  updatePullRequest(number: number, content: PullRequestText): Promise<void>;
  /** Adds labels by name, and creates those that do not exist. */
  addLabels(number: number, labels: readonly string[]): Promise<void>;
  /** Asks a user, or the team `organization/team`, for a review. */
  requestReview(number: number, reviewer: string): Promise<void>;
  comment(number: number, body: Masked<string>): Promise<void>;
  hasComment(number: number, prefix: string): Promise<boolean>;
  /** For a merged pull request, these are of the commits that were merged, even if its branch has moved. */
  listCommitMessages(number: number): Promise<readonly string[]>;
  /** Closes a pull request. Does nothing if it is already closed or merged. */
  closePullRequest(number: number): Promise<void>;
  /**
   * A file's web URL, escaped for a Markdown link, or `undefined` if the forge reports no web URL.
   */
  findFileUrl(file: BranchFile): Promise<string | undefined>;
  setCommitStatus(commit: string, status: CommitStatus): Promise<void>;
  /** The newest status with this context. */
  findCommitStatus(commit: string, context: string): Promise<PostedStatus | undefined>;
  /** Maximum text lengths in UTF-16 units. Longer texts throw `too-large` and are not sent. */
  readonly limits: ForgeLimits;
  close(): Promise<void>;
}

export interface ForgeLimits {
  /** For a pull request's body, and for a comment. */
  readonly body: number;
  readonly title: number;
  /** For a commit status. */
  readonly description: number;
}

export interface BranchFile {
  readonly branch: string;
  /** Relative to the repository's root. */
  readonly path: string;
}

export interface PullRequestQuery {
  readonly head: string;
  /**
   * The target branch. If several pull requests are open, the one into this branch is preferred.
   */
  readonly base: string;
  /** The number of a previously seen pull request. */
  readonly knownNumber?: number;
}

interface PullRequestText {
  readonly title: Masked<string>;
  readonly body: Masked<string>;
}

export interface NewPullRequest extends PullRequestText {
  readonly head: string;
  readonly base: string;
}

export interface PullRequest {
  readonly number: number;
  /** The web URL. */
  readonly url: string;
  readonly state: "open" | "merged" | "closed";
  /** The tip of the pull request's branch. Some forges keep updating it after the pull request is closed. */
  readonly headCommit: string;
  /** The target branch, which users can change. */
  readonly base: string;
  readonly title: string;
  readonly body: string;
}

export interface CommitStatus {
  /**
   * The name of the status. A new status replaces the commit's earlier one with the same context.
   */
  readonly context: string;
  /** `superseded` is sent as `canceled` to GitLab, and as `error` to other forges. */
  readonly state: "pending" | "success" | "failure" | "superseded";
  readonly description: Masked<string>;
  readonly url?: string;
  /**
   * The commit's branch. Without it, GitLab may add the status to the pipeline of any branch that
   * contains the commit.
   */
  readonly branch?: string;
  /** The GitLab pipeline that gets the status. The commit and `branch` must be the pipeline's. */
  readonly pipelineId?: number | undefined;
  /** Set if the status must not decide the merge. GitLab, where every status is a job, gets it as `skipped`. */
  readonly isNeutral?: true | undefined;
}

export type PostedStatus = Pick<CommitStatus, "state"> & { readonly description: string };
