import { durationText, shortCommit } from "../../model/base/text.ts";
import { timeText } from "../../model/base/time.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { PromotionStatus } from "../../state/status/status-document.ts";
import type { Change } from "../documents/notification.ts";
import { markdownCode } from "./markdown.ts";
import { describeVersionChange } from "./rollouts.ts";

/** The number of stacks in a pull request's title, and of lines in its body. */
const TITLE_STACKS_MAX = 3;
const CHANGES_MAX = 100;

/** A stack that a promotion changes. */
export interface PromotedStack {
  readonly name: string;
  readonly versions: RolloutRecord["versions"];
}

export function explainPromotion({
  branch,
  commit,
  state,
  dueAt = "",
  interruption,
  reason,
  url,
}: PromotionStatus): string {
  const restartText =
    interruption === undefined ? "" : `; the time began again because ${interruption}`;
  const stateText = {
    held: `is not promoted to ${branch}: ${reason}`,
    waiting: `will be promoted to ${branch} at ${timeText(dueAt)} if it stays healthy${restartText}`,
    proposed: `was proposed for ${branch} in ${url}${reason === undefined ? "" : `, but ${reason}`}`,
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
  readonly otherClusters: readonly string[];
  readonly stacks: readonly string[];
  readonly changes: readonly PromotedStack[];
  readonly afterMs: number;
}): { readonly title: string; readonly body: string } {
  const { commit, cluster, otherClusters, stacks, changes, afterMs } = facts;
  const clustersText = `${otherClusters.length === 0 ? "cluster" : "clusters"} ${[cluster, ...otherClusters].map(markdownCode).join(", ")}`;
  const names = changes.slice(0, TITLE_STACKS_MAX).map(({ name }) => name);
  const moreText =
    changes.length > names.length ? ` and ${changes.length - names.length} more` : "";
  const lines = listChanges(changes, markdownCode).map((each) => `- ${each}`);
  const healthyText = afterMs === 0 ? "" : ` and stayed healthy for ${durationText(afterMs)}`;
  return {
    title: `Promote ${shortCommit(commit)} from ${cluster}${names.length === 0 ? "" : `: ${names.join(", ")}${moreText}`}`,
    body: [
      `Commit ${commit} rolled out on ${clustersText}${healthyText}.`,
      ...(lines.length === 0 ? [] : [lines.join("\n")]),
      `Stacks: ${stacks.map(markdownCode).join(", ")}`,
      "Merge this pull request with a merge commit or a fast-forward, or close it to skip this commit. While it is open, Lockstep adds later commits once they have passed the same check.",
    ].join("\n\n"),
  };
}

/** The last comment and the body of a pull request that Lockstep closes. */
export function describeWithdrawal(commit: string, reason: string): string {
  return `Commit ${commit} is withdrawn: ${reason}. Do not merge it. Lockstep opens another pull request for the next commit that stays healthy.`;
}

/** The notification that the target branch has moved or, with `url`, of a pull request for it. */
export function describePromotionEvent(facts: {
  readonly branch: string;
  readonly commit: string;
  readonly changes: readonly string[];
  readonly url?: string;
}): Change {
  const { branch, commit, changes, url } = facts;
  const subject = `commit ${shortCommit(commit)} to branch ${branch}`;
  const fields = { commit, details: changes };
  if (url === undefined) return { event: "promoted", summary: `promoted ${subject}`, ...fields };
  const summary = `a pull request promotes ${subject}`;
  return { event: "promotion-proposed", summary, ...fields, url, next: "merge it" };
}

/** A line for each version that moves, and for each stack that changes without one. */
export function listChanges(
  changes: readonly PromotedStack[],
  quote: (text: string) => string = String,
): readonly string[] {
  const lines = changes.flatMap(({ name, versions }) =>
    versions.length === 0
      ? `${quote(name)}: changed`
      : versions.map(
          (each) => `${quote(name)}: ${quote(each.id)} ${quote(describeVersionChange(each))}`,
        ),
  );
  const more = lines.splice(CHANGES_MAX).length;
  return more === 0 ? lines : [...lines, `and ${more} more`];
}
