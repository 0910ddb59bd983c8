import { type Json, numberAt, textAt, valueAt } from "../../core/model/object/json.ts";
import type {
  ForgeLimits,
  ForgePort,
  NewPullRequest,
  PostedStatus,
  PullRequest,
  PullRequestQuery,
} from "../../ports/forge-port.ts";
import type { ForgeClient } from "./client.ts";
import { readCommitStatus } from "./commit-status.ts";
import { createFileUrlFinder, readPages } from "./pagination.ts";
import { checkTextLimits, type PullRequestFields, readPullRequest } from "./pull-request.ts";

/** The connection to a repository, and what differs between the APIs of GitHub and Gitea. */
export interface ReposDialect {
  readonly http: ForgeClient;
  readonly api: string;
  /** The repository's path in the API: `/repos/owner/name`. */
  readonly root: string;
  readonly limits: ForgeLimits;
  readonly pageSizeParameter: "per_page" | "limit";
  /** The path between the repository's web URL and the branch name, in a file's URL. */
  readonly filePathPrefix: string;
  /**
   * Finds the pull request of a branch.
   * @param parse Parses one pull request.
   */
  readonly find: (
    criteria: PullRequestQuery,
    parse: (json: Json) => PullRequest,
  ) => Promise<PullRequest | undefined>;
  /** The value of a request's `labels` field: names for GitHub, ids for Gitea. */
  readonly resolveLabels: (names: readonly string[], action: string) => Promise<Json>;
}

/**
 * The HTTP statuses for a second open pull request between the same branches: 422 from GitHub, 409
 * from Gitea.
 */
const DUPLICATE_STATUSES = new Set([409, 422]);

/**
 * The HTTP statuses for closing a pull request that is not open. For a merged one, GitHub returns
 * 422 and Gitea 412.
 */
const NOT_OPEN_STATUSES = new Set([409, 412, 422]);

/**
 * Implements `ForgePort` on GitHub's `/repos/…` API, which Gitea and Forgejo also provide.
 * @see https://docs.github.com/en/rest/pulls/pulls
 * @see https://docs.gitea.com/api/next/
 */
export function createGitHubStyleForge(dialect: ReposDialect): ForgePort {
  const { http, api, root, limits } = dialect;
  return {
    limits,
    findPullRequest: async (criteria) => await findPullRequest(dialect, criteria),
    createPullRequest: async (request) => await createPullRequest(dialect, request),
    async updatePullRequest(number, { title, body }) {
      checkTextLimits({ title, body }, limits, api);
      await http.requestJson({
        method: "PATCH",
        path: `${root}/pulls/${number}`,
        body: { title, body },
        action: `update pull request ${number}`,
      });
    },
    async addLabels(number, names) {
      const action = `label pull request ${number}`;
      const body = { labels: await dialect.resolveLabels(names, action) };
      await http.requestJson({
        method: "POST",
        path: `${root}/issues/${number}/labels`,
        body,
        action,
      });
    },
    async comment(number, body) {
      checkTextLimits({ body }, limits, api);
      await http.requestJson({
        method: "POST",
        path: `${root}/issues/${number}/comments`,
        body: { body },
        action: `comment on pull request ${number}`,
      });
    },
    closePullRequest: async (number) => await closePullRequest(dialect, number),
    findFileUrl: createFileUrlFinder({ ...dialect, webUrlField: "html_url" }),
    async setCommitStatus(commit, { context, state, description, url }) {
      checkTextLimits({ description }, limits, api);
      await http.requestJson({
        method: "POST",
        path: `${root}/statuses/${encodeURIComponent(commit)}`,
        body: {
          context,
          state: state === "superseded" ? "error" : state,
          description,
          ...(url === undefined ? {} : { target_url: url }),
        },
        action: `set the status of commit ${commit}`,
      });
    },
    findCommitStatus: async (commit, context) => await findStatus(dialect, commit, context),
    close: async () => await http.close(),
  };
}

async function findPullRequest(
  { find, api }: ReposDialect,
  criteria: PullRequestQuery,
): Promise<PullRequest | undefined> {
  return await find(criteria, (json) => readPullRequest(json, parsePullRequest, api));
}

/** The commit's newest status for a context, from the forge's combined status. */
async function findStatus(
  { http, root, pageSizeParameter }: ReposDialect,
  commit: string,
  context: string,
): Promise<PostedStatus | undefined> {
  const path = `${root}/commits/${encodeURIComponent(commit)}/status?${pageSizeParameter}=100`;
  const action = `read the status of commit ${commit}`;
  for await (const page of readPages(http, { path, action, field: "statuses" })) {
    const found = page.find((each) => textAt(each, "context") === context);
    if (found !== undefined) return readCommitStatus(found);
  }
  return undefined;
}

async function createPullRequest(
  dialect: ReposDialect,
  request: NewPullRequest,
): Promise<PullRequest> {
  const { http, api, root, limits } = dialect;
  const { head, base, title, body } = request;
  checkTextLimits({ title, body }, limits, api);
  const forgeRequest = {
    method: "POST",
    path: `${root}/pulls`,
    body: { head, base, title, body },
    action: "open a pull request",
  } as const;
  const response = await http.send(forgeRequest);
  const existing = DUPLICATE_STATUSES.has(response.status)
    ? await findPullRequest(dialect, request)
    : undefined;
  if (existing?.state === "open") return existing;
  return readPullRequest(http.jsonOrThrow(response, forgeRequest), parsePullRequest, api);
}

async function closePullRequest({ http, api, root }: ReposDialect, number: number): Promise<void> {
  const path = `${root}/pulls/${number}`;
  const action = `close pull request ${number}`;
  const request = { method: "PATCH", path, body: { state: "closed" }, action } as const;
  const response = await http.send(request);
  if (NOT_OPEN_STATUSES.has(response.status)) {
    const current = await http.requestJson({ method: "GET", path, action });
    if (readPullRequest(current, parsePullRequest, api).state !== "open") return;
  }
  http.jsonOrThrow(response, request);
}

function parsePullRequest(json: Json): PullRequestFields {
  return {
    number: numberAt(json, "number"),
    url: textAt(json, "html_url"),
    state: stateOf(json),
    headCommit: textAt(json, "head", "sha"),
    base: textAt(json, "base", "ref"),
    title: textAt(json, "title"),
    body: textAt(json, "body"),
  };
}

/** The state of a pull request. GitHub's lists have `merged_at`, but no `merged`. */
function stateOf(json: Json): PullRequest["state"] | undefined {
  const state = textAt(json, "state");
  if (state === "open") return "open";
  if (state !== "closed") return undefined;
  const isMerged = valueAt(json, "merged") === true || textAt(json, "merged_at") !== undefined;
  return isMerged ? "merged" : "closed";
}
