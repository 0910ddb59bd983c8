import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import type { ForgePort } from "../../ports/forge-port.ts";
import type { ForgeClient } from "./client.ts";
import { PULL_REQUESTS_PER_PAGE } from "./pagination.ts";
import { searchPullRequests } from "./pull-request.ts";
import { createGitHubStyleForge } from "./repos-api.ts";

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
export function createGitHubForge(
  http: ForgeClient,
  target: { readonly api: string; readonly repository: string },
): ForgePort {
  const root = `/repos/${target.repository}`;
  const [owner = ""] = target.repository.split("/");
  return createGitHubStyleForge({
    http,
    api: target.api,
    root,
    filePathPrefix: "blob",
    pageSizeParameter: "per_page",
    // The longest texts, in characters. `description` is the text of a commit status.
    limits: { title: 256, body: 65_536, description: 140 },
    async find(criteria, parse) {
      const query = new URLSearchParams({
        state: "all",
        head: `${owner}:${criteria.head}`,
        sort: "created",
        direction: "desc",
        per_page: String(PULL_REQUESTS_PER_PAGE),
      });
      const listRequest = {
        path: `${root}/pulls?${query.toString()}`,
        action: "list pull requests",
      };
      // Filter again, because GitHub lists everything if it cannot resolve the `head` filter.
      return await searchPullRequests(http, listRequest, criteria, (page) =>
        page.filter((each) => isFromBranch(each, criteria.head)).map(parse),
      );
    },
    // GitHub takes label names, and creates missing labels.
    resolveLabels: async (names) => await Promise.resolve(names),
  });
}

/** Whether a pull request comes from this branch, and not from a fork's branch of the same name. */
function isFromBranch(json: Json, head: string): boolean {
  return (
    textAt(json, "head", "ref") === head &&
    numberAt(json, "base", "repo", "id") === numberAt(json, "head", "repo", "id")
  );
}
