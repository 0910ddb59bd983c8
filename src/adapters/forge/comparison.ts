import { ForgeError } from "../../core/model/base/errors.ts";
import { type Json, listAt, numberAt, textAt } from "../../core/model/object/json.ts";
import type { CommitComparison, CommitPair } from "../../ports/preview-forge.ts";
import { type ForgeClient, ResponseTooLargeError } from "./client.ts";

/** A full commit id. */
export const COMMIT_SHA_PATTERN = /^[0-9a-f]{40}$/;

/** The largest page size of GitHub and GitLab. */
const COMMITS_MAX = 100;

const ACTION = "compare two commits";

/**
 * Compares two commits on GitHub. Page 1 includes the diff from the merge base to `head`, so it may
 * exceed the size limit. The merge base is then read from the reverse comparison, whose diff leads
 * to `base`. If that is too large as well, it is read from page 2, which has no diff. Page 2 comes
 * last because GitHub does not document its content for a comparison of only one commit.
 *
 * @see https://docs.github.com/en/rest/commits/commits#compare-two-commits
 */
export async function compareAtGitHub(
  http: ForgeClient,
  repositoryPath: string,
  { base, head }: CommitPair,
): Promise<CommitComparison> {
  async function read(range: string): Promise<Json> {
    return http.get(`${repositoryPath}/compare/${range}`, ACTION);
  }
  const forwardComparison = await read(`${base}...${head}?per_page=${COMMITS_MAX}`).catch(
    ignoreTooLarge,
  );
  const json =
    forwardComparison ??
    (await read(`${head}...${base}?per_page=1`).catch(ignoreTooLarge)) ??
    (await read(`${base}...${head}?per_page=1&page=2`));
  const commits = listAt(forwardComparison, "commits").flatMap((each) => textAt(each, "sha") ?? []);
  const isComplete =
    forwardComparison !== undefined &&
    (numberAt(forwardComparison, "total_commits") ?? 0) === commits.length;
  return {
    mergeBase: checkMergeBase(textAt(json, "merge_base_commit", "sha"), head),
    commits: isComplete ? commits : undefined,
  };
}

/**
 * Compares two commits on GitLab. It avoids GitLab's compare endpoint, whose response always
 * includes the diffs.
 *
 * @see https://docs.gitlab.com/api/repositories/#get-merge-base
 * @see https://docs.gitlab.com/api/commits/#list-repository-commits
 */
export async function compareAtGitLab(
  http: ForgeClient,
  repositoryPath: string,
  { base, head }: CommitPair,
): Promise<CommitComparison> {
  async function read(path: string): Promise<Json> {
    return http.get(`${repositoryPath}/repository/${path}`, ACTION);
  }
  const mergeBase = textAt(await read(`merge_base?refs[]=${base}&refs[]=${head}`), "id");
  const listPath = `commits?ref_name=${base}..${head}&per_page=${COMMITS_MAX}`;
  const commitList = await read(listPath).catch(ignoreTooLarge);
  const commits = listAt(commitList).flatMap((each) => textAt(each, "id") ?? []);
  return {
    mergeBase: checkMergeBase(mergeBase, head),
    commits: commitList !== undefined && commits.length < COMMITS_MAX ? commits : undefined,
  };
}

function ignoreTooLarge(error: unknown): undefined {
  if (error instanceof ResponseTooLargeError) return undefined;
  throw error;
}

function checkMergeBase(mergeBase: string | undefined, head: string): string {
  if (mergeBase !== undefined && COMMIT_SHA_PATTERN.test(mergeBase)) return mergeBase;
  throw missingMergeBaseError(head);
}

export function missingMergeBaseError(head: string): ForgeError {
  // `bad-answer` is the error code for an invalid response.
  return new ForgeError("bad-answer", `the forge returned no merge base for commit ${head}`);
}
