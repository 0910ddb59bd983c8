import { shortCommit } from "../../core/model/base/text.ts";
import {
  EVENTS_WITH_SUBJECT,
  type Notification,
} from "../../core/report/documents/notification.ts";

/** A notification as people read it. Its texts are unescaped, and must not become markup. */
export interface ChatMessage {
  readonly title: string;
  readonly lines: readonly string[];
  readonly next: string | undefined;
  readonly links: readonly { readonly label: string; readonly url: string }[];
}

export function chatMessageOf(notification: Notification, cluster: string): ChatMessage {
  const { stack, summary, details, next, url, pageUrl } = notification;
  const change = EVENTS_WITH_SUBJECT.includes(notification.event) ? notification.change : undefined;
  const { commit, subject } = change ?? notification;
  const pageLabel = notification.approval === undefined ? "Status page" : "Review the plan";
  return {
    title: `${stack} on ${cluster}: ${summary}`,
    lines:
      subject === undefined || subject === ""
        ? details
        : [`${shortCommit(commit)} ${subject}`, ...details],
    next: next === undefined ? undefined : `Next: ${next}`,
    links: Object.entries({
      "Pull request": url,
      [pageLabel]: pageUrl,
      Commit: notification.commitPageUrl,
    })
      .map(([label, address = ""]) => ({ label, url: address }))
      .filter((link) => /^https?:\/\/[\w.~%:/-]+$/.test(link.url)),
  };
}
