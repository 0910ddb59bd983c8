import type { Notification } from "../report/documents/notification.ts";
import { listNames } from "../report/messages/child-names.ts";
import { limitDetails } from "./details.ts";

/** For each event, the text that follows "3 children" in a merged notification. */
const SUMMARIES: Readonly<Record<Notification["event"], string>> = {
  "rolled-out": "rolled out a commit",
  stalled: "are stalled",
  "commit-rejected": "rejected a commit",
  drift: "have drifted",
  fight: "have a field that another field manager keeps changing",
  blocked: "have not been able to deploy",
  recovered: "have recovered",
  suspended: "are suspended",
  resumed: "are resumed",
  action: "were acted on from the status page",
  hotfix: "have a hot-fix",
  "hotfix-ended": "no longer have a hot-fix",
  rollback: "are rolling back",
  "revert-proposed": "have failed, and a pull request reverts them",
  held: "wait for a deployment window",
  "promotion-proposed": "have a pull request for a promotion",
  promoted: "were promoted",
  "promotion-failed": "cannot be promoted",
};

/**
 * Splits children's notifications into groups that can each be sent as one message. Each child's
 * notifications stay in order, so that the last message about a child gives its current state.
 */
export function groupNotifications<Entry extends { readonly notification: Notification }>(
  entries: readonly Entry[],
): readonly (readonly Entry[])[] {
  const groups: Entry[][] = [];
  const lastIndexByKey = new Map<string, number>();
  const lastIndexByChild = new Map<string, number>();
  for (const entry of entries) {
    const { approval, event, repeats, stack, unchanged, url } = entry.notification;
    const key = JSON.stringify([event, repeats, unchanged, url, approval !== undefined]);
    const matchIndex = lastIndexByKey.get(key) ?? -1;
    const index = matchIndex >= (lastIndexByChild.get(stack) ?? 0) ? matchIndex : groups.length;
    if (index === groups.length) groups.push([]);
    groups[index]?.push(entry);
    lastIndexByKey.set(key, index);
    lastIndexByChild.set(stack, index);
  }
  return groups;
}

/**
 * Merges a group of children's notifications into one, sent in the name of the top-level stack
 * `rootName`. The other fields come from `last`, the group's latest notification.
 */
export function mergeNotifications(
  rootName: string,
  last: Notification,
  group: readonly Notification[],
): Notification {
  const names = [...new Set(group.map(({ stack }) => stack))].toSorted();
  const details = limitDetails(
    group.flatMap(({ stack, details: lines }) => lines.map((each) => `${stack}: ${each}`)),
  );
  if (names.length === 1) {
    return {
      ...last,
      stack: rootName,
      summary: `child ${listNames(names)}: ${last.summary}`,
      details,
    };
  }
  const state = last.approval === undefined ? SUMMARIES[last.event] : "wait for approval";
  const isOneCommit = group.every(
    ({ change, commit }) => commit === last.commit && change?.commit === last.change?.commit,
  );
  const isOneStep = group.every(({ next }) => next === last.next);
  return {
    ...last,
    stack: rootName,
    summary: `${names.length} children ${state}: ${listNames(names)}`,
    details,
    object: undefined,
    approval: undefined,
    change: isOneCommit ? last.change : undefined,
    subject: isOneCommit ? last.subject : undefined,
    commitPageUrl: isOneCommit ? last.commitPageUrl : undefined,
    next: isOneStep ? last.next : last.next && `lockstep status ${rootName}`,
    // The overview lists the children, even for a reader who may not see the top-level stack.
    pageUrl: last.pageUrl?.replace(/stacks\/[^/]*(?:\/sync)?$/, ""),
  };
}
