import { readablePath } from "../report/readable-path.ts";
import type { DeclinedStatus, PullRequestStatus } from "../report/status-document.ts";
import { countText } from "./count-text.ts";
import type { Naming } from "./name-objects.ts";
import { valueText } from "./value-text.ts";

/** What an open pull request of ours offers, and where. */
export function explainPullRequest({ number, url, offered, base }: PullRequestStatus): string {
  const changes = countText(offered, "change");
  if (base !== undefined) {
    return `pull request ${number} proposes ${changes} to ${base}, which is not the synced branch; Lockstep will not update it or open another until it is retargeted, merged or closed: ${url}`;
  }
  return `pull request ${number} proposes adopting ${changes} into Git: ${url}`;
}

/** What people declined, and what makes it be offered again. */
export function explainDeclined(
  { id, path, live, manager, pullRequest, until }: DeclinedStatus,
  name: Naming,
): string {
  const value = live === null ? "removed" : valueText(live);
  const who = manager === "" ? "" : ` by ${manager}`;
  const later = until === undefined ? "" : `, or the same change is made after ${until}`;
  return `${name(id)}: ${readablePath(path)} (${value}${who}) was declined in pull request ${pullRequest}: it is proposed again if the pull request is reopened, or the value changes${later}`;
}
