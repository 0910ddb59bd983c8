import { type Json, numberAt, textAt } from "../../core/object/json.ts";
import type { ForgePort, PullRequest, WantedPullRequest } from "../../ports/forge-port.ts";
import type { ForgeHttp } from "./http.ts";
import { PULL_REQUESTS_PER_PAGE, readPages } from "./pagination.ts";
import { searchPullRequests } from "./pull-request.ts";
import { createReposForge } from "./repos-api.ts";

const LABEL_COLOR = "#0e8a16";

/** Gitea's default maximum page size. */
const LABELS_PER_PAGE = 50;

export function giteaHeaders(token: string): Readonly<Record<string, string>> {
  return { authorization: `token ${token}` };
}

/** Pull requests and commit statuses of a repository at Gitea or Forgejo. */
export function createGiteaForge(
  http: ForgeHttp,
  at: { readonly api: string; readonly repository: string },
): ForgePort {
  const root = `/repos/${at.repository}`;
  return createReposForge({
    http,
    api: at.api,
    root,
    // Gitea accepts longer bodies; the body limit is our own.
    limits: { title: 255, body: 262_144, description: 255 },
    between: "src/branch",
    find: async (wanted, read) => await find({ http, root, read }, wanted),
    chooseLabels: async (names, action) => {
      const known = await readLabels(http, root, action);
      const ids: number[] = [];
      for (const name of names) {
        ids.push(known.get(name) ?? (await createLabel(http, { root, name, action })));
      }
      return ids;
    },
  });
}

interface Finding {
  readonly http: ForgeHttp;
  readonly root: string;
  readonly read: (json: Json) => PullRequest;
}

const LOOKING = { method: "GET", action: "list pull requests" } as const;

/**
 * Gitea cannot filter a list by head branch. The lookup by branch pair is cheap, but returns an
 * arbitrary match, so it only decides whether the closed pull requests are worth listing.
 */
async function find(at: Finding, wanted: WantedPullRequest): Promise<PullRequest | undefined> {
  const { head, base, known = 0 } = wanted;
  const open = await findIn({ state: "open" }, at, wanted);
  if (open !== undefined) return open;
  const between = `${encodeURIComponent(base)}/${encodeURIComponent(head)}`;
  const any = await findOne(between, at, head);
  const newest = any && ((await findIn({ state: "closed", base_branch: base }, at, wanted)) ?? any);
  const isKnown = known <= (newest?.number ?? 0);
  return isKnown ? newest : ((await findOne(String(known), at, head)) ?? newest);
}

async function findIn(
  filter: Readonly<Record<string, string>>,
  { http, root, read }: Finding,
  wanted: WantedPullRequest,
): Promise<PullRequest | undefined> {
  const query = new URLSearchParams({ ...filter, limit: String(PULL_REQUESTS_PER_PAGE) });
  const question = { ...LOOKING, path: `${root}/pulls?${query.toString()}` };
  return await searchPullRequests(http, question, wanted, (page) =>
    page
      .filter((each) => isFrom(each, wanted.head))
      .map(read)
      .toSorted((a, b) => b.number - a.number),
  );
}

/** @param selector A pull request's number, or `base/head`. */
async function findOne(
  below: string,
  { http, root, read }: Finding,
  head: string,
): Promise<PullRequest | undefined> {
  const question = { ...LOOKING, path: `${root}/pulls/${below}` };
  const answer = await http.send(question);
  if (answer.status === 404) return undefined;
  const json = http.expect(answer, question);
  return isFrom(json, head) ? read(json) : undefined;
}

/**
 * Compares `label`, which unlike `ref` keeps the branch's name after the branch is deleted.
 * Excludes forks, whose branches may have the same name.
 */
function isFrom(json: Json, head: string): boolean {
  return (
    textAt(json, "head", "label") === head &&
    numberAt(json, "base", "repo_id") === numberAt(json, "head", "repo_id")
  );
}

async function readLabels(
  http: ForgeHttp,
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
  http: ForgeHttp,
  { root, name, action }: { readonly root: string; readonly name: string; readonly action: string },
): Promise<number> {
  const made = await http.ask({
    method: "POST",
    path: `${root}/labels`,
    body: { name, color: LABEL_COLOR },
    action,
  });
  return numberAt(made, "id") ?? 0;
}
