import { shortCommit } from "../model/base/text.ts";
import type { Change } from "../report/documents/notification.ts";
import { explainWindow, warnOfSecrets } from "../report/messages/incidents.ts";
import { ACTIONS_MAX, describeAction, describeActor } from "../state/status/actions.ts";
import type { HotfixStatus } from "../state/status/incident-status.ts";
import { nameChange } from "../state/status/named-commit.ts";
import type { StackStatus, SuspensionStatus } from "../state/status/status-document.ts";
import type { Notified } from "./notified.ts";

/** The states that people, or `onFailure`, put a stack in. */
export type Interventions = Pick<Notified, "suspension" | "rollback" | "hotfixes" | "actionAt">;

type NotifiedHotfix = NonNullable<Notified["hotfixes"]>[number];

/**
 * The current suspension, rollback and hot-fixes.
 * @param suspension The stack's own suspension. An inherited one is reported by the ancestor.
 */
export function listInterventions(
  { actions, rollback, hotfixes = [], reconciling, tip }: StackStatus,
  suspension: SuspensionStatus | undefined,
  notifiedHotfixes: Notified["hotfixes"] = [],
): Interventions {
  const hasOwnRollback = rollback !== undefined && rollback.inheritedFrom === undefined;
  return {
    actionAt: actions?.[0]?.at,
    suspension: suspension && { since: suspension.since, until: suspension.until },
    // While `reconciling`, the tip may be a new commit that is about to end the rollback.
    rollback: hasOwnRollback
      ? { since: rollback.since, tip: reconciling ? rollback.from : tip }
      : undefined,
    hotfixes:
      hotfixes.length === 0
        ? undefined
        : hotfixes.map((each) => toNotifiedHotfix(each, notifiedHotfixes.find(isSameHotfix(each)))),
  };
}

function toNotifiedHotfix(hotfix: HotfixStatus, before?: NotifiedHotfix): NotifiedHotfix {
  // After a merge, `until` is extended just long enough to apply the commit. Keep the previous
  // values, so that this extension is not announced.
  const { id, since, until, reason } = hotfix.state === "merged" ? (before ?? hotfix) : hotfix;
  const pullRequest = hotfix.pullRequest?.number ?? before?.pullRequest;
  return { id, since, until, reason, pullRequest };
}

/** Whether a hot-fix is new, or its announced expiry, reason or pull request has changed. */
function needsAnnouncement(hotfix: HotfixStatus, before: NotifiedHotfix | undefined): boolean {
  if (before === undefined) return true;
  const current = toNotifiedHotfix(hotfix, before);
  // Getting the first pull request is not a change: the hot-fix's first notification is delayed so
  // that it can include the link.
  return (["until", "reason", "pullRequest"] as const).some(
    (key) => before[key] !== undefined && before[key] !== current[key],
  );
}

const ANNOUNCED_VERBS = ["resume", "sync", "confirm", "restart", "retry"];

/** Says who acted on the page. The reason of a suspension, rollback or new hot-fix already does. */
export function findActionChanges(
  seenAt: string | undefined,
  { actions = [] }: StackStatus,
): readonly Change[] {
  const seenIndex = actions.findIndex(({ at }) => at === seenAt);
  return actions
    .slice(0, seenIndex === -1 ? ACTIONS_MAX : seenIndex)
    .filter(({ end, verb }) => end === true || ANNOUNCED_VERBS.includes(verb))
    .map(
      (each): Change => ({
        event: "action",
        summary: `a user asked to ${each.end ? "end a hot-fix" : each.verb}`,
        object: each.object,
        details: [each.verb === "restart" ? describeAction(each) : describeActor(each)],
      }),
    )
    .toReversed();
}

export function findSuspensionChange(
  before: Notified["suspension"],
  current: SuspensionStatus | undefined,
  { status, nowMs }: { readonly status: StackStatus; readonly nowMs: number },
): readonly Change[] {
  if (before?.since === current?.since && before?.until === current?.until) return [];
  if (current === undefined) {
    const hasExpired = Date.parse(before?.until ?? "") <= nowMs;
    const { rollback, window } = status;
    const summary = withoutEmpty(
      hasExpired ? "resumed, because its suspension has expired" : "resumed",
      rollback === undefined
        ? ""
        : `it stays rolled back to ${shortCommit(rollback.toChange ?? rollback.to)}`,
      window === undefined ? "" : explainWindow(window, status),
    ).join("; ");
    return [{ event: "resumed", summary, details: [] }];
  }
  const summary = `suspended until ${timeText(current.until) ?? "it is resumed"}`;
  const next = `lockstep resume ${status.name}`;
  return [{ event: "suspended", summary, details: withoutEmpty(current.reason), next }];
}

export function findRollbackChange(
  before: Notified["rollback"],
  status: StackStatus,
): readonly Change[] {
  const { name, revision, rollback, tip, window } = status;
  const windowHoldText = window && explainWindow(window, status);
  if (rollback === undefined) {
    const [commit, summary] =
      windowHoldText === undefined
        ? [tip, `is no longer rolled back, and continues with commit ${nameChange(status, tip)}`]
        : [
            revision,
            `is no longer rolled back, but stays at ${nameChange(status)}: ${windowHoldText}`,
          ];
    // If a new commit ended the rollback, its `rolled-out` notification is enough.
    return before?.tip === tip ? [{ event: "resumed", commit, summary, details: [] }] : [];
  }
  const { automatic, from, fromChange, inheritedFrom, reason, since, to, toChange } = rollback;
  if (inheritedFrom !== undefined || since === before?.since) return [];
  const how = automatic === true ? " automatically" : "";
  return [
    {
      event: "rollback",
      commit: to,
      summary: `is rolling back${how} from commit ${shortCommit(fromChange ?? from)} to ${shortCommit(toChange ?? to)}`,
      details: withoutEmpty(reason, ...warnOfSecrets(rollback)),
      next: `push a fix, which ends the rollback; run lockstep resume ${name} only to deploy the same change again`,
    },
  ];
}

const HOTFIX_END_SUMMARIES = {
  merged: "a hot-fix has ended: it is merged and applied",
  closed: "a hot-fix has ended: its pull request was closed, so its edits are reverted",
  expired: "a hot-fix has expired, so its edits are reverted",
  ended: "a hot-fix was ended, so its edits are reverted",
} as const;

export function findHotfixChanges(
  before: Notified["hotfixes"] = [],
  { name, hotfixes = [], endedHotfixes = [] }: StackStatus,
): readonly Change[] {
  const ended = before
    .filter((each) => !hotfixes.some(isSameHotfix(each)))
    .map((each): Change => {
      const { why, reason = "", pullRequest } = endedHotfixes.find(isSameHotfix(each)) ?? {};
      return {
        event: "hotfix-ended",
        summary: why === undefined ? "a hot-fix has ended" : HOTFIX_END_SUMMARIES[why],
        details: [withoutEmpty(each.id, reason).join(": ")],
        object: each.id,
        url: pullRequest?.url,
      };
    });
  const startedOrChanged = hotfixes
    .filter((each) => needsAnnouncement(each, before.find(isSameHotfix(each))))
    .map(
      ({ id, reason, until }): Change => ({
        event: "hotfix",
        summary: `has a hot-fix until ${timeText(until) ?? "an unknown time"}`,
        details: [withoutEmpty(id, reason).join(": ")],
        object: id,
        next: `get its edits into Git before then, or they are reverted; lockstep status ${name} links to its pull request, if it has one`,
      }),
    );
  return [...ended, ...startedOrChanged];
}

/** Returns a predicate that matches the same hot-fix as `a`. */
function isSameHotfix(a: Record<"id" | "since", string>): (b: typeof a) => boolean {
  return (b) => a.id === b.id && a.since === b.since;
}

/** Reformats a time that was read from the cluster, so that a summary quotes no untrusted text. */
function timeText(time: string): string | undefined {
  const atMs = Date.parse(time);
  return Number.isNaN(atMs) ? undefined : new Date(atMs).toISOString().replace(/\.\d+Z$/, "Z");
}

function withoutEmpty(...texts: readonly string[]): readonly string[] {
  return texts.filter((each) => each !== "");
}
