import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import type { PullRequest, PullRequestQuery } from "../../ports/forge-port.ts";
import type { ForgeClient } from "./client.ts";
import { missingMergeBaseError } from "./comparison.ts";
import type { Dialect } from "./forge.ts";
import { readPages } from "./pagination.ts";
import {
  isFromBranch,
  PULL_REQUESTS_PER_PAGE,
  type PullRequestFields,
  readPullRequest,
  searchPullRequests,
} from "./pull-request.ts";
import { parsePullRequest, reposApi } from "./repos-api.ts";

const LABEL_COLOR = "#0e8a16";

/** The number of labels per page. It is Gitea's default maximum. */
const LABELS_PER_PAGE = 50;

export function giteaHeaders(token: string): Readonly<Record<string, string>> {
  return { authorization: `token ${token}` };
}

/** Pull requests and commit statuses of a repository at Gitea or Forgejo. */
export function giteaDialect(http: ForgeClient): Dialect {
  const api = reposApi(
    http,
    "limit",
    async (names, action): Promise<Json> =>
      resolveLabelIds(http, `${api.repositoryPath}/labels`, names, action),
  );
  return {
    ...api,
    // The `body` limit is Lockstep's own; Gitea accepts more.
    limits: { title: 255, body: 262_144, description: 255 },
    filePathPrefix: "src/branch",
    openQuery: "state=open&base_branch",
    findPullRequest: async (criteria) => findPullRequest(http, api.pullsPath, criteria),
    // Gitea reports the merge base in the pull request itself, so no comparison is implemented.
    async compare({ head }) {
      throw missingMergeBaseError(head);
    },
  };
}

/**
 * Finds the pull request of a branch. Gitea cannot filter a list by head branch, so a search may
 * read many pages. If none is open, a cheap lookup by `base/head` shows whether a closed one
 * exists. It returns an arbitrary match, so the closed list is then searched for the newest.
 */
async function findPullRequest(
  http: ForgeClient,
  pullsPath: string,
  criteria: PullRequestQuery,
): Promise<PullRequest | undefined> {
  const { head, base, knownNumber = 0 } = criteria;
  const action = "list pull requests";
  async function search(filter: Record<string, string>): Promise<PullRequest | undefined> {
    const query = new URLSearchParams({ ...filter, limit: String(PULL_REQUESTS_PER_PAGE) });
    const path = `${pullsPath}?${query.toString()}`;
    return searchPullRequests(http, { path, action }, criteria, parseWithLabel);
  }
  /** @param numberOrBranches A pull request's number, or `base/head`. */
  async function get(numberOrBranches: string): Promise<PullRequest | undefined> {
    const response = await http.send({ method: "GET", path: `${pullsPath}/${numberOrBranches}` });
    if (response.status === 404) return undefined;
    const fields = parseWithLabel(http.jsonOrThrow(response, action));
    return isFromBranch(fields, head) ? readPullRequest(http, fields) : undefined;
  }
  const open = await search({ state: "open" });
  if (open !== undefined) return open;
  const anyMatch = await get(`${encodeURIComponent(base)}/${encodeURIComponent(head)}`);
  const newest = anyMatch && ((await search({ state: "closed", base_branch: base })) ?? anyMatch);
  // A pull request that was recorded earlier (`knownNumber`) wins if it is newer.
  const isAtLeastKnownNumber = knownNumber <= (newest?.number ?? 0);
  return isAtLeastKnownNumber ? newest : ((await get(String(knownNumber))) ?? newest);
}

/** Takes the branch from `label`, which unlike `ref` keeps the name of a deleted branch. */
function parseWithLabel(json: Json): PullRequestFields {
  return {
    ...parsePullRequest(json),
    branch: textAt(json, "head", "label"),
    headRepositoryId: numberAt(json, "head", "repo_id"),
    baseRepositoryId: numberAt(json, "base", "repo_id"),
  };
}

/** Creates the labels that do not exist. */
async function resolveLabelIds(
  http: ForgeClient,
  path: string,
  names: readonly string[],
  action: string,
): Promise<readonly number[]> {
  const existing = new Map<string, number>();
  for await (const page of readPages(http, { path: `${path}?limit=${LABELS_PER_PAGE}`, action })) {
    for (const each of page) {
      const [name, id] = [textAt(each, "name"), numberAt(each, "id")];
      if (name !== undefined && id !== undefined) existing.set(name, id);
    }
  }
  const ids: number[] = [];
  for (const name of names) {
    const label = { name, color: LABEL_COLOR };
    ids.push(
      existing.get(name) ?? numberAt(await http.write("POST", path, label, action), "id") ?? 0,
    );
  }
  return ids;
}
