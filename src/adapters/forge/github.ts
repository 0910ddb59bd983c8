import type { ForgeClient } from "./client.ts";
import { compareAtGitHub } from "./comparison.ts";
import type { Dialect } from "./forge.ts";
import { PULL_REQUESTS_PER_PAGE, searchPullRequests } from "./pull-request.ts";
import { parsePullRequest, reposApi } from "./repos-api.ts";

/** @see https://docs.github.com/en/rest/about-the-rest-api/api-versions */
const API_VERSION = "2022-11-28";

export function gitHubHeaders(token: string): Readonly<Record<string, string>> {
  return {
    accept: "application/vnd.github+json",
    authorization: `Bearer ${token}`,
    "x-github-api-version": API_VERSION,
  };
}

/** Pull requests and commit statuses of a repository at GitHub or a GitHub Enterprise Server. */
export function gitHubDialect(http: ForgeClient): Dialect {
  // GitHub takes label names, and creates missing labels.
  const api = reposApi(http, "per_page", async (names) => names);
  const [owner = ""] = http.access.repository.split("/");
  return {
    ...api,
    filePathPrefix: "blob",
    openQuery: "state=open&base",
    limits: { title: 256, body: 65_536, description: 140 },
    async findPullRequest(criteria) {
      const query = new URLSearchParams({
        state: "all",
        head: `${owner}:${criteria.head}`,
        sort: "created",
        direction: "desc",
        per_page: String(PULL_REQUESTS_PER_PAGE),
      });
      // The search filters again, because GitHub lists everything if it cannot resolve `head`.
      const list = { path: `${api.pullsPath}?${query.toString()}`, action: "list pull requests" };
      return searchPullRequests(http, list, criteria, parsePullRequest);
    },
    compare: async (commits) => compareAtGitHub(http, api.repositoryPath, commits),
  };
}
