import { SourceError } from "../../core/model/base/errors.ts";
import type { OutputMask } from "../../core/model/masking/output-mask.ts";
import type { ForgePort, PullRequest, PullRequestText } from "../../ports/forge-port.ts";

/**
 * The title prefixes that mark a draft. Gitea's defaults are `WIP:` and `[WIP]`.
 *
 * @see https://docs.gitlab.com/user/project/merge_requests/drafts/
 */
const DRAFT = /^\s*(?:\[(?:draft|wip)\]|\(draft\)|(?:draft|wip):)\s*/i;

/** The room that a title leaves for that prefix. */
export const DRAFT_PREFIX_MAX = 10;

/** Sets the title and body of an open pull request. @returns whether they changed. @throws {ForgeError} */
export async function updateTitleAndBody(
  forge: ForgePort,
  current: PullRequest,
  { title, body }: PullRequestText,
  mask: OutputMask,
): Promise<boolean> {
  // Gitea and GitLab store the draft state in the title, so a prefix that a user added is kept.
  const fullTitle = mask.apply((DRAFT.exec(current.title)?.[0] ?? "") + title);
  if (current.title === fullTitle && current.body.trim() === body.trim()) return false;
  await forge.updatePullRequest(current.number, { title: fullTitle, body });
  return true;
}

/** The last paragraph of a pull request, with a link to the stack's page. Empty without one. */
export function pageLink(url: string | undefined): string {
  return url === undefined ? "" : `\n\n[Open the stack in Lockstep](${url})\n`;
}

/** The error for a branch that a user has pushed to. */
export function takenBranchError(branch: string): SourceError {
  return new SourceError(
    "push-refused",
    `branch ${branch} has commits that Lockstep did not push and will not overwrite; merge or close its pull request and delete the branch to get a new one`,
  );
}
