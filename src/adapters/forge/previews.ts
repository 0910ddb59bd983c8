import type { PullRequestConfig } from "../../core/config/agent-config.ts";
import { ForgeError } from "../../core/model/base/errors.ts";
import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import type { ForgeComment, OpenPullRequest, PreviewForge } from "../../ports/preview-forge.ts";
import type { ForgeClient } from "./client.ts";
import { escapeQuickActions } from "./gitlab.ts";
import { PULL_REQUESTS_PER_PAGE, readPages } from "./pagination.ts";

const COMMIT = /^[0-9a-f]{40}$/;

/**
 * The page size as a query string. Forges name the parameter differently, and each ignores the
 * other name.
 */
const PAGE_SIZE_QUERY = `per_page=${PULL_REQUESTS_PER_PAGE}&limit=${PULL_REQUESTS_PER_PAGE}`;

/**
 * Pull requests and their comments at GitHub, Gitea or GitLab.
 * @see https://docs.github.com/en/rest/issues/comments
 * @see https://docs.gitlab.com/api/notes/
 */
export class PreviewApi implements PreviewForge {
  readonly #http: ForgeClient;
  readonly #forge: PullRequestConfig["forge"];
  readonly #root: string;
  #user: { readonly id: number | undefined } | undefined;

  constructor(
    http: ForgeClient,
    { forge, repository }: Pick<PullRequestConfig, "forge" | "repository">,
  ) {
    this.#http = http;
    this.#forge = forge;
    this.#root =
      forge === "gitlab" ? `/projects/${encodeURIComponent(repository)}` : `/repos/${repository}`;
  }

  async listOpen(base: string): Promise<readonly OpenPullRequest[]> {
    const filter = {
      gitea: "pulls?state=open&base_branch",
      github: "pulls?state=open&base",
      gitlab: "merge_requests?state=opened&target_branch",
    }[this.#forge];
    const path = `${this.#root}/${filter}=${encodeURIComponent(base)}&${PAGE_SIZE_QUERY}`;
    const parse = this.#forge === "gitlab" ? parseMergeRequest : parsePullRequest;
    const pulls: OpenPullRequest[] = [];
    for await (const page of readPages(this.#http, { path, action: "list pull requests" })) {
      pulls.push(...page.flatMap((each) => parse(each, base) ?? []));
    }
    // Skips pull requests without a branch. With Gitea's AGit flow, anyone who can read the
    // repository can open one.
    return pulls.filter(
      ({ headCommit, branch }) =>
        COMMIT.test(headCommit) && branch !== "" && !branch.startsWith("refs/"),
    );
  }

  async findMergeBase(
    { number, headCommit, mergeBase }: OpenPullRequest,
    tip: string,
  ): Promise<string> {
    const request = {
      method: "GET",
      action: `find the merge base of pull request ${number}`,
    } as const;
    let found = mergeBase;
    if (this.#forge === "gitlab") {
      const path = `${this.#root}/repository/merge_base?refs[]=${tip}&refs[]=${headCommit}`;
      found = textAt(await this.#http.request({ ...request, path }), "id");
    } else if (this.#forge === "github") {
      // Requests page 2, because page 1 includes the diffs, which can exceed the response size
      // limit.
      const path = `${this.#root}/compare/${tip}...${headCommit}?per_page=1&page=2`;
      found = textAt(await this.#http.request({ ...request, path }), "merge_base_commit", "sha");
    }
    if (found !== undefined && COMMIT.test(found)) return found;
    throw new ForgeError(
      // The error code for an invalid response.
      "bad-answer",
      `the forge returned no merge base for pull request ${number}`,
    );
  }

  async findComment(number: number, prefix: string): Promise<ForgeComment | undefined> {
    const listPath =
      this.#forge === "gitlab"
        ? `merge_requests/${number}/notes?sort=asc&`
        : `issues/${number}/comments?`;
    const request = {
      path: `${this.#root}/${listPath}${PAGE_SIZE_QUERY}`,
      action: `read the comments of pull request ${number}`,
    };
    let found: ForgeComment | undefined;
    for await (const page of readPages(this.#http, request)) {
      for (const each of page) {
        const [id, body = ""] = [numberAt(each, "id"), textAt(each, "body")];
        if (id !== undefined && body.startsWith(prefix) && (await this.#mayBeOurs(each))) {
          found = { id, body };
        }
      }
    }
    return found;
  }

  async editComment(number: number, { id, body }: ForgeComment): Promise<void> {
    const action = `edit a comment on pull request ${number}`;
    await this.#http.request(
      this.#forge === "gitlab"
        ? {
            method: "PUT",
            path: `${this.#root}/merge_requests/${number}/notes/${id}`,
            body: { body: escapeQuickActions(body) },
            action,
          }
        : { method: "PATCH", path: `${this.#root}/issues/comments/${id}`, body: { body }, action },
    );
  }

  /**
   * Whether a comment may have been written with our token. A GitHub App, and a Gitea token without
   * `read:user`, cannot read their own user id. Then any bot's comment matches on GitHub, and any
   * comment elsewhere.
   */
  async #mayBeOurs(comment: Json): Promise<boolean> {
    try {
      const request = { method: "GET", path: "/user", action: "read its own user" } as const;
      this.#user ??= { id: numberAt(await this.#http.request(request), "id") };
    } catch (error) {
      if (!(error instanceof ForgeError) || error.code !== "forbidden") throw error;
      this.#user = { id: undefined };
    }
    if (this.#user.id === undefined) {
      return this.#forge !== "github" || textAt(comment, "user", "type") === "Bot";
    }
    return this.#user.id === numberAt(comment, this.#forge === "gitlab" ? "author" : "user", "id");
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
    mergeBase: textAt(json, "merge_base"),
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
