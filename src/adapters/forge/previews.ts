import type { PullRequestConfig } from "../../core/config/agent-config.ts";
import type { ListedPullRequest } from "../../core/config/environments/pull-request.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { ForgeError } from "../../core/model/base/errors.ts";
import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import type { CommitStatus } from "../../ports/forge-port.ts";
import type {
  CommitComparison,
  CommitPair,
  ForgeComment,
  OpenPullRequest,
  PreviewForge,
} from "../../ports/preview-forge.ts";
import type { ForgeClient } from "./client.ts";
import { withCleanDescription } from "./commit-status.ts";
import { COMMIT_SHA_PATTERN } from "./comparison.ts";
import type { Dialect } from "./forge.ts";
import { ensureJob } from "./gitlab-pipeline.ts";
import { incomplete, readPages } from "./pagination.ts";
import { type PullRequestFields, readPullRequest } from "./pull-request.ts";

/** No further page is read once this many open pull requests are listed, including forks'. */
const PULL_REQUESTS_MAX = 600;

/** Pull requests and their comments at GitHub, Gitea or GitLab. */
export class PreviewApi implements PreviewForge {
  readonly #http: ForgeClient;
  readonly #config: Pick<PullRequestConfig, "forge" | "githubApp">;
  readonly #api: Dialect;
  /** Our token's user, cached after the first lookup. `id` is unset if the lookup is forbidden. */
  #tokenUser: { readonly id: number | undefined } | undefined;

  constructor(
    http: ForgeClient,
    config: Pick<PullRequestConfig, "forge" | "githubApp">,
    api: Dialect,
  ) {
    this.#http = http;
    this.#config = config;
    this.#api = api;
  }

  async listOpen(base: string): Promise<readonly OpenPullRequest[]> {
    const { pullsPath, openQuery, pageSizeParameter, parse } = this.#api;
    const path = `${pullsPath}?${openQuery}=${encodeURIComponent(base)}&${pageSizeParameter}=100`;
    const pages: OpenPullRequest[][] = [];
    let listedCount = 0;
    for await (const page of readPages(this.#http, { path, action: "list pull requests" })) {
      pages.push(page.flatMap((each) => toOpenPullRequest(parse(each), base) ?? []));
      listedCount += page.length;
      if (listedCount >= PULL_REQUESTS_MAX) break;
    }
    // Pages overlap if the list grows while it is read, so drop duplicates.
    return uniqueBy(pages.flat(), ({ number }) => String(number)).filter(hasBranch);
  }

  /** See `EnvironmentForge`. */
  async listAll(): Promise<readonly ListedPullRequest[]> {
    const pages = await this.#readAllOpen();
    // A pull request that is closed between two pages shifts the list, and another is skipped.
    if (pages.length > 1 && numbersOf(pages) !== numbersOf(await this.#readAllOpen())) {
      throw this.#incomplete("it changed while it was read");
    }
    const pulls = pages.flat().map((fields): ListedPullRequest => {
      const { base, title, number, url, headCommit } = readPullRequest(this.#http, fields);
      const { author = "", labels = [], branch = "", baseRepositoryId } = fields;
      if (baseRepositoryId === undefined) throw this.#incomplete("an entry has no repository");
      const isFork = fields.headRepositoryId !== baseRepositoryId || branch.startsWith("refs/");
      const { repository } = this.#http.access;
      const pull = { repository, number, url, title, author, labels, branch, base, headCommit };
      return isFork ? { ...pull, isFork } : pull;
    });
    return uniqueBy(pulls, ({ number }) => String(number));
  }

  /** See `EnvironmentForge`. */
  async isOpen(number: number): Promise<boolean> {
    const { noun, parse, pullsPath } = this.#api;
    try {
      const json = await this.#http.get(`${pullsPath}/${number}`, `read ${noun} ${number}`);
      return readPullRequest(this.#http, parse(json)).state === "open";
    } catch (error) {
      if (error instanceof ForgeError && error.code === "not-found") return false;
      throw error;
    }
  }

  async #readAllOpen(): Promise<readonly (readonly PullRequestFields[])[]> {
    const { pullsPath, openQuery, pageSizeParameter, parse } = this.#api;
    const path = `${pullsPath}?${openQuery.replace(/&\w+$/, "")}&${pageSizeParameter}=100`;
    const request = { path, action: "list pull requests", needsAll: true };
    return Array.fromAsync(readPages(this.#http, request), (page) => page.map(parse));
  }

  #incomplete(cause: string): ForgeError {
    return incomplete(this.#http, "list pull requests", cause);
  }

  async compare(commits: CommitPair): Promise<CommitComparison> {
    return this.#api.compare(commits);
  }

  async ensureStatus(
    pull: Omit<OpenPullRequest, "mergeBase">,
    context: string,
    status: Pick<CommitStatus, "state" | "description" | "url" | "isNeutral">,
  ): Promise<boolean> {
    // The forge has the cleaned description, so any other would never compare as equal.
    const cleaned = withCleanDescription(status);
    const wanted = { ...cleaned, context, branch: pull.branch, url: status.url ?? pull.url };
    if (this.#config.forge === "gitlab") return ensureJob(this.#http, this.#api, pull, wanted);
    const posted = await this.#api.findCommitStatus(pull.headCommit, context);
    if (posted?.state !== wanted.state || posted.description !== wanted.description) {
      await this.#api.setCommitStatus(pull.headCommit, wanted);
    }
    return false;
  }

  async listComments(number: number, prefix: string): Promise<readonly ForgeComment[]> {
    const { commentsPath, pageSizeParameter } = this.#api;
    const order = this.#config.forge === "gitlab" ? "sort=asc&" : "";
    const request = {
      path: `${commentsPath(number)}?${order}${pageSizeParameter}=100`,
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
    const { updateMethod, commentPath, toComment } = this.#api;
    await this.#http.write(updateMethod, commentPath(number, id), toComment(body), action);
  }

  /**
   * Whether a comment may have been written with our token. Normally its author must be the token's
   * user. GitHub installation tokens and Gitea tokens without `read:user` cannot look up their
   * user, so the check is weaker. On GitHub, the author must then be a bot, and must not be an app
   * other than the configured one. On other forges, any comment counts.
   */
  async #mayBeOurs(comment: Json): Promise<boolean> {
    const isFromBot = textAt(comment, "user", "type") === "Bot";
    const { forge, githubApp } = this.#config;
    if (githubApp !== undefined) {
      const appId = numberAt(comment, "performed_via_github_app", "id");
      return isFromBot && (appId === undefined || appId === githubApp.appId);
    }
    try {
      this.#tokenUser ??= {
        id: numberAt(await this.#http.get("/user", "read its own user"), "id"),
      };
    } catch (error) {
      if (!(error instanceof ForgeError) || error.code !== "forbidden") throw error;
      this.#tokenUser = { id: undefined };
    }
    if (this.#tokenUser.id === undefined) return forge !== "github" || isFromBot;
    return this.#tokenUser.id === numberAt(comment, forge === "gitlab" ? "author" : "user", "id");
  }
}

/** With Gitea's AGit flow, anyone who can read the repository can open a pull request without a branch. */
function hasBranch({ headCommit, branch }: OpenPullRequest): boolean {
  return COMMIT_SHA_PATTERN.test(headCommit) && branch !== "" && !branch.startsWith("refs/");
}

function numbersOf(pages: readonly (readonly PullRequestFields[])[]): string {
  return pages.flatMap((page) => page.map(({ number }) => number)).join();
}

/** `undefined` for a pull request from a fork, or into another branch. */
function toOpenPullRequest(fields: PullRequestFields, base: string): OpenPullRequest | undefined {
  const { number = 0, url = "", branch = "", headCommit = "", mergeBase = "" } = fields;
  const { headRepositoryId, baseRepositoryId } = fields;
  const isSameRepository = headRepositoryId !== undefined && headRepositoryId === baseRepositoryId;
  if (!isSameRepository || fields.base !== base) return undefined;
  return { number, url, branch, headCommit, mergeBase: COMMIT_SHA_PATTERN.exec(mergeBase)?.[0] };
}
