import type { PullRequestConfig } from "../../core/config/agent-config.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { ForgeError } from "../../core/model/base/errors.ts";
import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import type { CommitStatus, ForgePort } from "../../ports/forge-port.ts";
import type {
  CommitComparison,
  CommitPair,
  ForgeComment,
  OpenPullRequest,
  PreviewForge,
} from "../../ports/preview-forge.ts";
import type { ForgeClient } from "./client.ts";
import {
  COMMIT_SHA_PATTERN,
  compareAtGitHub,
  compareAtGitLab,
  missingMergeBaseError,
} from "./comparison.ts";
import { escapeQuickActions } from "./gitlab.ts";
import { findHeadPipeline } from "./gitlab-pipeline.ts";
import { readPages } from "./pagination.ts";

/** No further page is read once this many open pull requests are listed, including forks'. */
const PULL_REQUESTS_MAX = 600;

type StatusPort = Pick<ForgePort, "findCommitStatus" | "setCommitStatus">;

/**
 * Pull requests and their comments at GitHub, Gitea or GitLab.
 * @see https://docs.github.com/en/rest/issues/comments
 * @see https://docs.gitlab.com/api/notes/
 */
export class PreviewApi implements PreviewForge {
  readonly #http: ForgeClient;
  readonly #forge: PullRequestConfig["forge"];
  readonly #repositoryPath: string;
  readonly #pageSizeQuery: string;
  /** The id of the GitHub App that our token belongs to, if any. */
  readonly #appId: number | undefined;
  readonly #statusPort: StatusPort;
  /** Our token's user, cached after the first lookup. `id` is unset if the lookup is forbidden. */
  #tokenUser: { readonly id: number | undefined } | undefined;

  constructor(
    http: ForgeClient,
    { forge, repository, githubApp }: Pick<PullRequestConfig, "forge" | "repository" | "githubApp">,
    statusPort: StatusPort,
  ) {
    this.#statusPort = statusPort;
    this.#http = http;
    this.#forge = forge;
    this.#pageSizeQuery = forge === "gitea" ? "limit=100" : "per_page=100";
    this.#appId = githubApp?.appId;
    this.#repositoryPath =
      forge === "gitlab" ? `/projects/${encodeURIComponent(repository)}` : `/repos/${repository}`;
  }

  async listOpen(base: string): Promise<readonly OpenPullRequest[]> {
    const listPathPrefix = {
      gitea: "pulls?state=open&base_branch",
      github: "pulls?state=open&base",
      gitlab: "merge_requests?state=opened&target_branch",
    }[this.#forge];
    const path = `${this.#repositoryPath}/${listPathPrefix}=${encodeURIComponent(base)}&${this.#pageSizeQuery}`;
    const parse = this.#forge === "gitlab" ? parseMergeRequest : parsePullRequest;
    const pages: OpenPullRequest[][] = [];
    let listedCount = 0;
    for await (const page of readPages(this.#http, { path, action: "list pull requests" })) {
      pages.push(page.flatMap((each) => parse(each, base) ?? []));
      listedCount += page.length;
      if (listedCount >= PULL_REQUESTS_MAX) break;
    }
    // Pages overlap if the list grows while it is read, so drop duplicates. Also skip pull requests
    // without a branch: with Gitea's AGit flow, anyone who can read the repository can open one.
    return uniqueBy(pages.flat(), ({ number }) => String(number)).filter(
      ({ headCommit, branch }) =>
        COMMIT_SHA_PATTERN.test(headCommit) && branch !== "" && !branch.startsWith("refs/"),
    );
  }

  async compare(commits: CommitPair): Promise<CommitComparison> {
    // Gitea reports the merge base in the pull request itself, so no comparison is implemented.
    if (this.#forge === "gitea") throw missingMergeBaseError(commits.head);
    const compare = this.#forge === "github" ? compareAtGitHub : compareAtGitLab;
    return await compare(this.#http, this.#repositoryPath, commits);
  }

  /**
   * Sets a commit status unless it is already set. Returns whether the caller should repeat the
   * call later, because GitLab may start a pipeline that lacks the status.
   *
   * GitLab adds a status to the pipeline that matches its commit, ref and `pipeline_id`, and
   * otherwise creates a pipeline. A success is therefore not posted until a pipeline exists: a new
   * pipeline with only our status would pass, and allow the merge before CI has run.
   *
   * @see https://docs.gitlab.com/ci/ci_cd_for_external_repos/external_commit_statuses/
   * @see https://gitlab.com/gitlab-org/gitlab/-/blob/master/app/services/ci/create_commit_status_service.rb
   */
  async ensureStatus(
    pull: OpenPullRequest,
    context: string,
    status: Pick<CommitStatus, "state" | "description">,
  ): Promise<boolean> {
    const isGitLab = this.#forge === "gitlab";
    const isSuccess = status.state === "success";
    const pipeline = isGitLab
      ? await findHeadPipeline(this.#http, this.#repositoryPath, pull)
      : undefined;
    // Post nothing yet, and have the caller try again.
    if (isGitLab && isSuccess && pipeline === undefined) return true;
    const { id: pipelineId, commit = pull.headCommit, ref: branch = pull.branch } = pipeline ?? {};
    const posted = await this.#statusPort.findCommitStatus(commit, context, pipelineId);
    if (posted?.state !== status.state || posted.description !== status.description) {
      const otherFields = { context, branch, pipelineId, url: pull.url };
      await this.#statusPort.setCommitStatus(commit, { ...status, ...otherFields });
    }
    return isGitLab && !isSuccess;
  }

  async listComments(number: number, prefix: string): Promise<readonly ForgeComment[]> {
    const listPath =
      this.#forge === "gitlab"
        ? `merge_requests/${number}/notes?sort=asc&`
        : `issues/${number}/comments?`;
    const request = {
      path: `${this.#repositoryPath}/${listPath}${this.#pageSizeQuery}`,
      action: `read the comments of pull request ${number}`,
    };
    const found: ForgeComment[] = [];
    for await (const page of readPages(this.#http, request)) {
      for (const each of page) {
        const [id, body = ""] = [numberAt(each, "id"), textAt(each, "body")];
        if (id !== undefined && body.startsWith(prefix) && (await this.#mayBeOurs(each))) {
          found.push({ id, body });
        }
      }
    }
    return found;
  }

  async editComment(number: number, { id, body }: ForgeComment): Promise<void> {
    const action = `edit a comment on pull request ${number}`;
    await this.#http.requestJson(
      this.#forge === "gitlab"
        ? {
            method: "PUT",
            path: `${this.#repositoryPath}/merge_requests/${number}/notes/${id}`,
            body: { body: escapeQuickActions(body) },
            action,
          }
        : {
            method: "PATCH",
            path: `${this.#repositoryPath}/issues/comments/${id}`,
            body: { body },
            action,
          },
    );
  }

  /**
   * Whether a comment may have been written with our token. Normally its author must be the token's
   * user. GitHub installation tokens and Gitea tokens without `read:user` cannot look up their
   * user, so the check is weaker. On GitHub, the author must then be a bot, and must not be an app
   * other than the configured one. On other forges, any comment counts.
   */
  async #mayBeOurs(comment: Json): Promise<boolean> {
    const isFromBot = textAt(comment, "user", "type") === "Bot";
    if (this.#appId !== undefined) {
      const appId = numberAt(comment, "performed_via_github_app", "id");
      return isFromBot && (appId === undefined || appId === this.#appId);
    }
    try {
      const request = { method: "GET", path: "/user", action: "read its own user" } as const;
      this.#tokenUser ??= { id: numberAt(await this.#http.requestJson(request), "id") };
    } catch (error) {
      if (!(error instanceof ForgeError) || error.code !== "forbidden") throw error;
      this.#tokenUser = { id: undefined };
    }
    if (this.#tokenUser.id === undefined) return this.#forge !== "github" || isFromBot;
    return (
      this.#tokenUser.id === numberAt(comment, this.#forge === "gitlab" ? "author" : "user", "id")
    );
  }
}

function parsePullRequest(json: Json, base: string): OpenPullRequest | undefined {
  const headRepositoryId = numberAt(json, "head", "repo", "id");
  const isSameRepository =
    headRepositoryId !== undefined && headRepositoryId === numberAt(json, "base", "repo", "id");
  if (!isSameRepository || textAt(json, "base", "ref") !== base) return undefined;
  return {
    number: numberAt(json, "number") ?? 0,
    url: textAt(json, "html_url") ?? "",
    branch: textAt(json, "head", "ref") ?? "",
    headCommit: textAt(json, "head", "sha") ?? "",
    mergeBase: COMMIT_SHA_PATTERN.exec(textAt(json, "merge_base") ?? "")?.[0],
  };
}

function parseMergeRequest(json: Json, base: string): OpenPullRequest | undefined {
  const headRepositoryId = numberAt(json, "source_project_id");
  const isSameRepository =
    headRepositoryId !== undefined && headRepositoryId === numberAt(json, "target_project_id");
  if (!isSameRepository || textAt(json, "target_branch") !== base) return undefined;
  return {
    number: numberAt(json, "iid") ?? 0,
    url: textAt(json, "web_url") ?? "",
    branch: textAt(json, "source_branch") ?? "",
    headCommit: textAt(json, "sha") ?? "",
    mergeBase: undefined,
  };
}
