import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import type { ForgePort, PullRequest, PullRequestQuery } from "../../ports/forge-port.ts";
import type { ForgeClient } from "./client.ts";
import { PULL_REQUESTS_PER_PAGE, readPages } from "./pagination.ts";
import { searchPullRequests } from "./pull-request.ts";
import { createGitHubStyleForge } from "./repos-api.ts";

const LABEL_COLOR = "#0e8a16";

/** The number of labels per page. It is Gitea's default maximum. */
const LABELS_PER_PAGE = 50;

export function giteaHeaders(token: string): Readonly<Record<string, string>> {
  return { authorization: `token ${token}` };
}

/** Pull requests and commit statuses of a repository at Gitea or Forgejo. */
export function createGiteaForge(
  http: ForgeClient,
  target: { readonly api: string; readonly repository: string },
): ForgePort {
  const root = `/repos/${target.repository}`;
  return createGitHubStyleForge({
    http,
    api: target.api,
    root,
    // The longest texts, in characters. The `body` limit is Lockstep's own; Gitea accepts more.
    // `description` is the text of a commit status.
    limits: { title: 255, body: 262_144, description: 255 },
    filePathPrefix: "src/branch",
    pageSizeParameter: "limit",
    find: async (criteria, parse) => await findPullRequest({ http, root, parse }, criteria),
    resolveLabels: async (names, action) => {
      const labelIds = await readLabelIdsByName(http, root, action);
      const ids: number[] = [];
      for (const name of names) {
        ids.push(labelIds.get(name) ?? (await createLabel(http, { root, name, action })));
      }
      return ids;
    },
  });
}

interface SearchContext {
  readonly http: ForgeClient;
  /** The repository's path in the API: `/repos/owner/name`. */
  readonly root: string;
  readonly parse: (json: Json) => PullRequest;
}

const LIST_REQUEST = { method: "GET", action: "list pull requests" } as const;

/**
 * Finds the pull request of a branch. Gitea cannot filter a list by head branch, so a search may
 * read many pages. If none is open, a cheap lookup by `base/head` shows whether a closed one
 * exists. It returns an arbitrary match, so the closed list is then searched for the newest.
 */
async function findPullRequest(
  search: SearchContext,
  criteria: PullRequestQuery,
): Promise<PullRequest | undefined> {
  const { head, base, knownNumber = 0 } = criteria;
  const open = await searchList({ state: "open" }, search, criteria);
  if (open !== undefined) return open;
  const branchPair = `${encodeURIComponent(base)}/${encodeURIComponent(head)}`;
  const anyMatch = await getPullRequest(branchPair, search, head);
  const newest =
    anyMatch &&
    ((await searchList({ state: "closed", base_branch: base }, search, criteria)) ?? anyMatch);
  // A pull request that was recorded earlier (`knownNumber`) wins if it is newer.
  const isAtLeastKnownNumber = knownNumber <= (newest?.number ?? 0);
  return isAtLeastKnownNumber
    ? newest
    : ((await getPullRequest(String(knownNumber), search, head)) ?? newest);
}

async function searchList(
  filter: Readonly<Record<string, string>>,
  { http, root, parse }: SearchContext,
  criteria: PullRequestQuery,
): Promise<PullRequest | undefined> {
  const query = new URLSearchParams({ ...filter, limit: String(PULL_REQUESTS_PER_PAGE) });
  const request = { ...LIST_REQUEST, path: `${root}/pulls?${query.toString()}` };
  return await searchPullRequests(http, request, criteria, (page) =>
    page
      .filter((each) => isFromBranch(each, criteria.head))
      .map(parse)
      .toSorted((a, b) => b.number - a.number),
  );
}

/** @param numberOrBranches A pull request's number, or `base/head`. */
async function getPullRequest(
  numberOrBranches: string,
  { http, root, parse }: SearchContext,
  head: string,
): Promise<PullRequest | undefined> {
  const request = { ...LIST_REQUEST, path: `${root}/pulls/${numberOrBranches}` };
  const response = await http.send(request);
  if (response.status === 404) return undefined;
  const json = http.jsonOrThrow(response, request);
  return isFromBranch(json, head) ? parse(json) : undefined;
}

/**
 * Whether a pull request comes from this branch, and not from a fork's branch of the same name. It
 * compares `label`, which unlike `ref` keeps the name of a deleted branch.
 */
function isFromBranch(json: Json, head: string): boolean {
  return (
    textAt(json, "head", "label") === head &&
    numberAt(json, "base", "repo_id") === numberAt(json, "head", "repo_id")
  );
}

async function readLabelIdsByName(
  http: ForgeClient,
  root: string,
  action: string,
): Promise<ReadonlyMap<string, number>> {
  const ids = new Map<string, number>();
  const path = `${root}/labels?limit=${LABELS_PER_PAGE}`;
  for await (const page of readPages(http, { path, action })) {
    for (const each of page) {
      const [name, id] = [textAt(each, "name"), numberAt(each, "id")];
      if (name !== undefined && id !== undefined) ids.set(name, id);
    }
  }
  return ids;
}

async function createLabel(
  http: ForgeClient,
  { root, name, action }: { readonly root: string; readonly name: string; readonly action: string },
): Promise<number> {
  const created = await http.requestJson({
    method: "POST",
    path: `${root}/labels`,
    body: { name, color: LABEL_COLOR },
    action,
  });
  return numberAt(created, "id") ?? 0;
}
