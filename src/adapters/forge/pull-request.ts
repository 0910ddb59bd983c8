import { ForgeError } from "../../core/model/base/errors.ts";
import type { Json } from "../../core/model/object/json.ts";
import type { ForgeLimits, PullRequest, PullRequestQuery } from "../../ports/forge-port.ts";
import type { ForgeClient } from "./client.ts";
import { readPages } from "./pagination.ts";

/** The fields of a response before validation. */
export type PullRequestFields = {
  readonly [Key in keyof PullRequest]: PullRequest[Key] | undefined;
};

/**
 * Validates a pull request in a forge's response. Throws `bad-answer` (invalid response) if
 * required fields are missing.
 */
export function readPullRequest(
  json: Json,
  parse: (json: Json) => PullRequestFields,
  api: string,
): PullRequest {
  const { number, url, state, headCommit, base, title, body } = parse(json);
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
      `${api}: the response is not a pull request: check reports.pullRequest.forge and reports.pullRequest.api`,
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

/**
 * Reads pages of pull requests until `choosePullRequest` finds a match in one.
 *
 * @param selectFromPage Returns a page's pull requests from the head branch, newest first.
 */
export async function searchPullRequests(
  http: ForgeClient,
  listRequest: { readonly path: string; readonly action: string },
  criteria: PullRequestQuery,
  selectFromPage: (page: readonly Json[]) => readonly PullRequest[],
): Promise<PullRequest | undefined> {
  for await (const page of readPages(http, listRequest)) {
    const found = choosePullRequest(selectFromPage(page), criteria);
    if (found !== undefined) return found;
  }
  return undefined;
}

type TextsToCheck = Partial<Readonly<Record<keyof ForgeLimits, string>>>;

/** Throws `too-large` for a text over the forge's limit. */
export function checkTextLimits(texts: TextsToCheck, limits: ForgeLimits, api: string): void {
  for (const name of ["title", "body", "description"] as const) {
    const { length } = texts[name] ?? "";
    if (length > limits[name]) {
      throw new ForgeError(
        "too-large",
        `${api}: a ${name} of ${length} characters was not sent: the forge's limit is ${limits[name]}`,
      );
    }
  }
}
