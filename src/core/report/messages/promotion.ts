import { durationText, shortCommit } from "../../model/base/text.ts";
import { timeText } from "../../model/base/time.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { PromotionStatus } from "../../state/status/status-document.ts";
import type { VersionPromotionStatus } from "../../state/status/version-promotion.ts";
import type { Change } from "../documents/notification.ts";
import { markdownCode } from "./markdown.ts";
import { describeVersionChange } from "./rollouts.ts";

/** The number of stacks in a pull request's title, and of lines in each list of its body. */
const TITLE_STACKS_MAX = 3;
export const LINES_MAX = 50;

/** A stack that a promotion changes. */
export interface PromotedStack {
  readonly name: string;
  readonly versions: RolloutRecord["versions"];
}

/** What a promotion brings to a branch. */
export interface PromotionEffects {
  /** Newest first. There may be more than `LINES_MAX`. */
  readonly commits: readonly { readonly commit: string; readonly subject: string }[];
  /** What they have changed in the stacks that promote. */
  readonly tested: readonly PromotedStack[];
  /** The stacks that follow the branch and change, with their versions. Absent if it is not known which follow it. */
  readonly followers?: readonly { readonly name: string; readonly lines: readonly string[] }[];
  /** The changed files that none of the promoting stacks reads. */
  readonly untested?: readonly string[];
}

export function explainVersionPromotion(status: VersionPromotionStatus): string {
  const { dueAt, offer, reason, state, to, waits } = status;
  const stateText = {
    waiting: `nothing is proposed for ${to}`,
    proposed: `its versions are proposed for ${to} in ${offer?.url}`,
    promoted: `nothing is left to promote to ${to}`,
    declined: `its versions were declined for ${to}`,
    skipped: `nothing is promoted to ${to}: ${reason}`,
    failed: `its versions cannot be promoted to ${to}: ${reason}`,
  }[state];
  if (dueAt !== undefined) {
    return `${stateText}; its newest rollout qualifies at ${timeText(dueAt)} if it stays healthy`;
  }
  return waits === undefined
    ? stateText
    : `${stateText}; its newest rollout does not qualify: ${waits}`;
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
  readonly branch: string;
  readonly effects: PromotionEffects;
  readonly afterMs: number;
}): { readonly title: string; readonly body: string } {
  const { branch, commit, cluster, otherClusters, stacks, effects, afterMs } = facts;
  const changes = effects.followers ?? effects.tested;
  const clustersText = `${otherClusters.length === 0 ? "cluster" : "clusters"} ${[cluster, ...otherClusters].map(markdownCode).join(", ")}`;
  const names = changes.slice(0, TITLE_STACKS_MAX).map(({ name }) => name);
  const moreText =
    changes.length > names.length ? ` and ${changes.length - names.length} more` : "";
  const commits = effects.commits.map(
    (each) => `${shortCommit(each.commit)} ${markdownCode(each.subject)}`,
  );
  const sections = [...listSections(branch, effects, markdownCode), ["Commits", commits] as const]
    .filter(([, lines]) => lines.length > 0)
    .map(([heading, lines]) =>
      [`**${heading}**\n`, ...limitLines(lines).map((it) => `- ${it}`)].join("\n"),
    );
  const healthyText = afterMs === 0 ? "" : ` and stayed healthy for ${durationText(afterMs)}`;
  return {
    title: `Promote ${shortCommit(commit)} from ${cluster}${names.length === 0 ? "" : `: ${names.join(", ")}${moreText}`}`,
    body: [
      `Commit ${commit} rolled out on ${clustersText}${healthyText}.`,
      ...sections,
      `Stacks: ${stacks.map(markdownCode).join(", ")}`,
      "Merge this pull request with a merge commit or a fast-forward, not by a squash or rebase, or close it to skip this commit. While it is open, Lockstep adds later commits once they have passed the same check.",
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
  // It is about the whole commit, and not about the one that last changed the stack.
  const fields = { commit, change: { commit, subject: "", author: "" }, details: changes };
  if (url === undefined) return { event: "promoted", summary: `promoted ${subject}`, ...fields };
  const summary = `a pull request promotes ${subject}`;
  return { event: "promotion-proposed", summary, ...fields, url, next: "merge it" };
}

export function describeConflict(branch: string, file: string): string {
  return `it conflicts with a change of ${file} on ${branch}; merge ${branch} into the source branch`;
}

/** @param subject Such as `commit 1a2b3c4 to branch production`. */
export function describePromotionFailure(subject: string, reason: string): Change {
  return { event: "promotion-failed", summary: `cannot promote ${subject}`, details: [reason] };
}

/** The effects for a notification. */
export function listEffects(branch: string, effects: PromotionEffects): readonly string[] {
  return limitLines(
    listSections(branch, effects, String).flatMap(([heading, lines]) =>
      lines.map((each) => `${heading.toLowerCase()}: ${each}`),
    ),
  );
}

function listSections(
  branch: string,
  { followers, tested, untested = [] }: PromotionEffects,
  quote: (text: string) => string,
): readonly (readonly [heading: string, lines: readonly string[]])[] {
  function listLines(name: string, lines: readonly string[]): readonly string[] {
    return lines.length === 0
      ? [`${quote(name)}: changed`]
      : lines.map((each) => `${quote(name)}: ${quote(each)}`);
  }
  const changes = followers?.flatMap(({ lines, name }) => listLines(name, lines));
  const ran = tested.flatMap(({ name, versions }) =>
    listLines(
      name,
      versions.map((each) => `${each.id} ${describeVersionChange(each)}`),
    ),
  );
  return [
    [
      `What changes on ${branch}`,
      changes?.length === 0 ? ["no stack that follows it"] : (changes ?? []),
    ],
    ["Tested before the promotion", ran],
    ["Not tested", untested.map((each) => quote(each))],
  ];
}

function limitLines(lines: readonly string[]): readonly string[] {
  return lines.length > LINES_MAX ? [...lines.slice(0, LINES_MAX), "and more"] : lines;
}
