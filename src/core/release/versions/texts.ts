import { durationText, shortCommit } from "../../model/base/text.ts";
import type { Change } from "../../report/documents/notification.ts";
import { markdownCode } from "../../report/messages/markdown.ts";
import type { VersionPromotionStatus } from "../../state/status/version-promotion.ts";

export interface VersionOffer {
  readonly cluster: string;
  readonly stack: string;
  readonly to: string;
  /** The commit with which the stack has proved the versions. */
  readonly commit: string;
  readonly afterMs: number;
  /** What changes in the target. */
  readonly changes: readonly string[];
  /** The stack's versions that are left out, and why. */
  readonly omitted: readonly string[];
  /** See `VersionPromotionStatus`. */
  readonly ended: NonNullable<VersionPromotionStatus["ended"]>;
  /** Whether the agent keeps the pull request up to date. */
  readonly isFollowed: boolean;
}

export function describeVersionRequest(
  offer: VersionOffer,
): Record<"title" | "body" | "message", string> {
  const { afterMs, changes, cluster, commit, ended, isFollowed, omitted, stack, to } = offer;
  const [only = "", second] = changes;
  const title = `Promote ${stack} to ${to}${second === undefined && only.length < 80 ? `: ${only.replace(/^\w+ (\S+):/, "$1")}` : ""}`;
  const healthyText = afterMs === 0 ? "" : `, and has been healthy for ${durationText(afterMs)}`;
  const body = [
    `This changes these versions in ${markdownCode(to)}, and nothing else:`,
    changes.map((each) => `- ${markdownCode(each)}${describeRepeat(each, ended)}`).join("\n"),
    ...(omitted.length === 0
      ? []
      : ["It leaves out:", omitted.map((each) => `- ${markdownCode(each)}`).join("\n")]),
    `Stack ${markdownCode(stack)} in cluster ${markdownCode(cluster)} has rolled them out with commit ${commit}${healthyText}. It has not run them with the target's own settings.`,
    isFollowed
      ? "Merge this in any way, or close it to skip these versions. While it is open, Lockstep follows newer versions that pass the same check, and closes it if these fail or are taken back."
      : "Merge this in any way. Lockstep does not update it, even if these versions fail later.",
  ].join("\n\n");
  const proof = `Proved by stack ${stack} in cluster ${cluster}, at ${shortCommit(commit)}.`;
  return { title, body, message: [title, changes.join("\n"), proof].join("\n\n") };
}

/** Versions are proved only together, so one that the target has turned down may return beside a new one. */
function describeRepeat(change: string, ended: VersionOffer["ended"]): string {
  const earlier = ended.findLast((each) => each.change === change);
  if (earlier === undefined) return "";
  const end = earlier.isMerged ? "merged, and then taken back" : "declined";
  return ` **This was ${end}:** ${earlier.url}`;
}

export function describeVersionWithdrawal(reason: string): string {
  return `Closing because ${reason}. Do not merge this. Lockstep opens another pull request for the next versions that stay healthy.`;
}

export function describeVersionsProposed(
  { changes, commit, to }: Pick<VersionOffer, "changes" | "commit" | "to">,
  url: string,
): Change {
  const summary = `a pull request promotes its versions to ${to}`;
  return { event: "promotion-proposed", summary, commit, details: changes, url, next: "merge it" };
}
