import { ForgeError } from "../../core/model/base/errors.ts";
import type { Json } from "../../core/model/object/json.ts";
import type { PullRequest, PullRequestQuery } from "../../ports/forge-port.ts";
import type { OpenPullRequest } from "../../ports/preview-forge.ts";
import type { ForgeClient } from "./client.ts";
import { readPages } from "./pagination.ts";

export const PULL_REQUESTS_PER_PAGE = 30;

/** The fields of a response before validation, with the ids of the two repositories. */
export type PullRequestFields = {
  readonly [Key in keyof Fields]: Fields[Key] | undefined;
};

type Fields = PullRequest &
  OpenPullRequest & {
    headRepositoryId: number;
    baseRepositoryId: number;
    author: string;
    labels: readonly string[];
  };

/**
 * Validates a pull request in a forge's response. Throws `bad-answer` (invalid response) if
 * required fields are missing.
 */
export function readPullRequest(http: ForgeClient, fields: PullRequestFields): PullRequest {
  const { number, url, state, headCommit, base, title, body } = fields;
  if (
    number === undefined ||
    !Number.isSafeInteger(number) ||
    url === undefined ||
    state === undefined ||
    base === undefined ||
    title === undefined
  ) {
    throw new ForgeError(
      "bad-answer",
      `${http.access.api}: the response is not a pull request: check reports.pullRequest.forge and reports.pullRequest.api`,
    );
  }
  // A deleted branch has no commit, and the body may be null.
  return { number, url, state, title, base, headCommit: headCommit ?? "", body: body ?? "" };
}

/**
 * Chooses among a branch's pull requests, which are given newest first. It prefers an open one into
 * `base`, then any open one. If none is open, it takes the newest that targets `base` or has the
 * number that Lockstep recorded earlier (`knownNumber`).
 */
export function choosePullRequest(
  candidates: readonly PullRequest[],
  { base, knownNumber }: Pick<PullRequestQuery, "base" | "knownNumber">,
): PullRequest | undefined {
  const open = candidates.filter(({ state }) => state === "open");
  return (
    open.find((each) => each.base === base) ??
    open[0] ??
    candidates.find((each) => each.base === base || each.number === knownNumber)
  );
}

/** Reads pages of pull requests until `choosePullRequest` finds a match in one. */
export async function searchPullRequests(
  http: ForgeClient,
  list: { readonly path: string; readonly action: string },
  criteria: PullRequestQuery,
  parse: (json: Json) => PullRequestFields,
): Promise<PullRequest | undefined> {
  for await (const page of readPages(http, list)) {
    const own = page.map(parse).filter((each) => isFromBranch(each, criteria.head));
    const candidates = own.map((each) => readPullRequest(http, each));
    // Gitea does not list the newest first.
    const found = choosePullRequest(
      candidates.toSorted((a, b) => b.number - a.number),
      criteria,
    );
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Whether a pull request comes from this branch, and not from a fork's branch of the same name. */
export function isFromBranch(pull: PullRequestFields, head: string): boolean {
  return pull.branch === head && pull.headRepositoryId === pull.baseRepositoryId;
}
