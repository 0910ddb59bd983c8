import { durationText, shortCommit } from "../../model/base/text.ts";
import type { PromotionStatus } from "../documents/status-document.ts";
import { markdownCode } from "./markdown.ts";

export function explainPromotion({
  branch,
  commit,
  state,
  dueAt,
  reason,
  url,
}: PromotionStatus): string {
  const stateText = {
    held: `is not promoted to ${branch}: ${reason}`,
    waiting: `will be promoted to ${branch} at ${dueAt} if it stays healthy`,
    proposed: `was proposed for ${branch} in ${url}`,
    promoted: `was promoted to ${branch}`,
    failed: `could not be promoted to ${branch}: ${reason}`,
  }[state];
  return `${shortCommit(commit)} ${stateText}`;
}

/**
 * The title and body of a promotion pull request. Lockstep searches the body for the full commit
 * id, so that it does not propose a commit twice.
 */
export function describePromotionRequest(facts: {
  readonly commit: string;
  readonly cluster: string;
  readonly stacks: readonly string[];
  readonly afterMs: number;
}): { readonly title: string; readonly body: string } {
  const { commit, cluster, stacks, afterMs } = facts;
  const healthyText = afterMs === 0 ? "" : ` and stayed healthy for ${durationText(afterMs)}`;
  return {
    title: `Promote ${shortCommit(commit)} from ${cluster}`,
    body: [
      `Commit ${commit} rolled out on cluster ${markdownCode(cluster)}${healthyText}.`,
      `Stacks: ${stacks.map(markdownCode).join(", ")}`,
      "Merge this pull request with a merge commit or a fast-forward, or close it to skip this commit. While it is open, Lockstep adds later commits once they have passed the same check.",
    ].join("\n\n"),
  };
}
