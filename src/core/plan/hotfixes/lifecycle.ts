import { formatTime } from "../../model/base/time.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { withVerdict } from "../../state/verdict/assessment.ts";
import { HOTFIX_MS_MAX } from "../policy/hotfix-request.ts";
import type { HotfixRecord } from "./records.ts";

/**
 * How long an expiring hot-fix waits for the forge to report the state of its pull request. The pull request
 * may just have been merged, and a revert would then restart the pods twice.
 */
const FORGE_WAIT_MS = 30_000;

/** How long an ended hot-fix stays in the status. */
const ENDED_SHOWN_MS = 3_600_000;

/**
 * How long an ended hot-fix stays stored while its edits are not reverted, or its pull request is not closed.
 */
const ENDED_KEPT_MS_MAX = HOTFIX_MS_MAX;

/** What a pass has learned about a hot-fix. */
export interface HotfixObservation {
  /** The paths of the hot-fix's live edits. `undefined` if the object was not checked. */
  readonly editedPaths?: readonly string[] | undefined;
  /** Those of `editedPaths` that a held commit already has. `undefined` if no such commit is known. */
  readonly committedPaths?: readonly string[] | undefined;
  /** `undefined` until the forge has been read. */
  readonly pullRequest?:
    | { readonly state: "none" }
    | {
        readonly state: "open" | "merged" | "closed";
        readonly number: number;
        readonly url: string;
      }
    | undefined;
  /** The paths that the hot-fix's pull request changes, and a note on the edits that it leaves out. */
  readonly proposal?:
    | { readonly paths: readonly string[]; readonly note: string | undefined }
    | undefined;
  /** Lockstep has made sure that no pull request is open. */
  readonly isCloseConfirmed?: boolean;
  /** Why the stack cannot have pull requests. */
  readonly noPullRequestReason?: string;
}

export interface HotfixClock {
  readonly nowMs: number;
  /** When this process became the leader. It could not read the forge before then. */
  readonly leadingSinceMs: number;
}

export function mergedAtMsOf({ committed, mergedAtMs }: HotfixRecord): number | undefined {
  return mergedAtMs ?? committed?.atMs;
}

/** When the hot-fix expires. A merge extends it, to leave time for applying the merged commit. */
function expiryMsOf(record: HotfixRecord): number {
  const mergedAtMs = mergedAtMsOf(record);
  return mergedAtMs === undefined ? record.untilMs : mergedAtMs + HOTFIX_MS_MAX;
}

function expiryWithForgeWaitMsOf(record: HotfixRecord, { leadingSinceMs }: HotfixClock): number {
  return record.isProposed === true && record.pullRequest !== undefined && !record.committed
    ? Math.max(record.untilMs, leadingSinceMs) + FORGE_WAIT_MS
    : expiryMsOf(record);
}

/** Ends a hot-fix whose time is up, or that the configuration no longer allows. */
export function withExpiry(
  record: HotfixRecord,
  clock: HotfixClock,
  isAllowed: boolean,
): HotfixRecord {
  if (record.end !== undefined) return record;
  const atMs = clock.nowMs;
  if (atMs >= expiryWithForgeWaitMsOf(record, clock)) {
    return { ...record, end: { atMs, why: "expired" } };
  }
  return isAllowed ? record : { ...record, end: { atMs, why: "ended" } };
}

/** The next time at which the record changes by itself. */
export function nextChangeAtMs(record: HotfixRecord, clock: HotfixClock): number {
  const { end, untilMs } = record;
  const timesMs =
    end === undefined
      ? [untilMs, expiryWithForgeWaitMsOf(record, clock)]
      : [end.atMs + ENDED_SHOWN_MS, end.atMs + ENDED_KEPT_MS_MAX];
  return Math.min(...timesMs.filter((each) => each > clock.nowMs));
}

/** Updates a record with an observation. Returns `undefined` when it is time to drop the record. */
export function advanceHotfix(
  previous: HotfixRecord,
  observation: HotfixObservation,
  nowMs: number,
): HotfixRecord | undefined {
  const { editedPaths, proposal, noPullRequestReason } = observation;
  const updated = {
    ...previous,
    edits: editedPaths?.length ?? previous.edits,
    isInGit: hasReachedGit(previous, observation) || undefined,
    ...(proposal && { paths: [...proposal.paths], note: proposal.note }),
    ...(noPullRequestReason !== undefined && { note: noPullRequestReason, isProposed: undefined }),
  };
  if (previous.end !== undefined) return afterEnd(updated, observation, nowMs - previous.end.atMs);
  const record = withPullRequest(withCommitted(updated, observation, nowMs), observation, nowMs);
  if (record.end !== undefined) return record;
  if (record.mergedAtMs !== undefined) return afterMerge(record, editedPaths, nowMs);
  return noPullRequestReason === undefined ? withPullRequestIntent(record, nowMs) : record;
}

/** A hot-fix that has had no edits yet is not in Git, because someone is about to make them. */
function hasReachedGit(
  record: HotfixRecord,
  { committedPaths, editedPaths }: HotfixObservation,
): boolean {
  if (editedPaths === undefined) return record.isInGit === true;
  const hasHadEdits = record.isInGit === true || record.edits + editedPaths.length > 0;
  const inGit = committedPaths ?? record.committed?.paths ?? [];
  return hasHadEdits && editedPaths.every((path) => inGit.includes(path));
}

/** Keeps the edits that a held commit has until it is applied, as if their pull request were merged. */
function withCommitted(
  record: HotfixRecord,
  { committedPaths, editedPaths }: HotfixObservation,
  nowMs: number,
): HotfixRecord {
  if (editedPaths === undefined) return record;
  const { atMs = nowMs, paths: previous = [] } = record.committed ?? {};
  const paths = [...(committedPaths ?? previous)].filter((each) => editedPaths.includes(each));
  if (paths.length > 0) return { ...record, committed: { atMs, paths } };
  const isApplied = previous.length > 0 && editedPaths.length === 0;
  return {
    ...record,
    committed: undefined,
    ...(isApplied && { end: { atMs: nowMs, why: "merged" } }),
  };
}

function afterEnd(
  record: HotfixRecord,
  { isCloseConfirmed }: HotfixObservation,
  ageMs: number,
): HotfixRecord | undefined {
  const isProposed = isCloseConfirmed === true ? undefined : record.isProposed;
  const isDone = record.edits === 0 && isProposed !== true;
  return ageMs < (isDone ? ENDED_SHOWN_MS : ENDED_KEPT_MS_MAX)
    ? { ...record, isProposed }
    : undefined;
}

/**
 * Decides whether to open (`isProposed`) or close (`isWithdrawn`) a pull request. The decision is
 * stored before the forge is called.
 */
function withPullRequestIntent(record: HotfixRecord, nowMs: number): HotfixRecord {
  const needsPullRequest =
    record.edits > (record.committed?.paths.length ?? 0) && nowMs < record.untilMs;
  if (record.isProposed !== true) {
    return needsPullRequest ? { ...record, isProposed: true } : record;
  }
  const isPullRequestEmpty = record.pullRequest !== undefined && record.paths?.length === 0;
  return needsPullRequest && !isPullRequestEmpty ? record : { ...record, isWithdrawn: true };
}

/** Updates the record with the state of its pull request, as read from the forge. */
function withPullRequest(
  record: HotfixRecord,
  { pullRequest, isCloseConfirmed }: HotfixObservation,
  nowMs: number,
): HotfixRecord {
  if (pullRequest === undefined) return record;
  if (pullRequest.state === "none") {
    return isCloseConfirmed === true ? withoutPullRequest(record) : record;
  }
  const withLink = { ...record, pullRequest: { number: pullRequest.number, url: pullRequest.url } };
  if (pullRequest.state === "open") return withLink;
  const withFinishedPullRequest = { ...withLink, isProposed: undefined, isWithdrawn: undefined };
  if (pullRequest.state === "merged") {
    return { ...withFinishedPullRequest, mergedAtMs: record.mergedAtMs ?? nowMs };
  }
  // If Lockstep did not withdraw the pull request, a user closed it, which ends the hot-fix.
  if (record.isWithdrawn !== true) {
    return { ...withFinishedPullRequest, end: { atMs: nowMs, why: "closed" } };
  }
  return nowMs < expiryMsOf(record)
    ? withoutPullRequest(record)
    : { ...withFinishedPullRequest, end: { atMs: nowMs, why: "expired" } };
}

/**
 * Advances a hot-fix whose pull request was merged. The merged commit counts as applied once none of the paths
 * that it changes is still a live edit. Any other edits then stay until the expiry, because reverting them
 * would restart the pods.
 */
function afterMerge(
  record: HotfixRecord,
  editedPaths: readonly string[] | undefined,
  nowMs: number,
): HotfixRecord {
  if (editedPaths?.every((path) => record.paths?.includes(path) === false) !== true) return record;
  return editedPaths.length > 0 && nowMs < record.untilMs
    ? withoutPullRequest(record)
    : { ...record, end: { atMs: nowMs, why: "merged" } };
}

/** Clears the record's pull request and starts the next `round`, so that the hot-fix can open another one. */
function withoutPullRequest(record: HotfixRecord): HotfixRecord {
  const { id, reason, sinceMs, untilMs, edits, isInGit, committed, end, round } = record;
  return { id, reason, sinceMs, untilMs, edits, isInGit, committed, end, round: round + 1 };
}

export type HotfixFields = Pick<StackStatus, "hotfixes" | "endedHotfixes">;

export function describeHotfixes(records: readonly HotfixRecord[], nowMs: number): HotfixFields {
  const hotfixes = records
    .filter(({ end }) => end === undefined)
    .map((each) => ({
      ...commonFieldsOf(each),
      until: formatTime(expiryMsOf(each)),
      state: mergedAtMsOf(each) === undefined ? ("active" as const) : ("merged" as const),
      edits: each.edits,
      ...(each.isInGit && { inGit: each.isInGit }),
      ...(each.note !== undefined && { note: each.note }),
    }));
  const latestEnded = new Map(
    records.flatMap(({ end, ...each }) =>
      end === undefined || nowMs - end.atMs >= ENDED_SHOWN_MS
        ? []
        : [[each.id, { ...commonFieldsOf(each), at: formatTime(end.atMs), why: end.why }] as const],
    ),
  );
  return {
    ...(hotfixes.length > 0 && { hotfixes }),
    ...(latestEnded.size > 0 && { endedHotfixes: [...latestEnded.values()] }),
  };
}

type CommonFields = Omit<NonNullable<StackStatus["endedHotfixes"]>[number], "at" | "why">;

function commonFieldsOf({ id, reason, sinceMs, pullRequest }: HotfixRecord): CommonFields {
  return { id, reason, since: formatTime(sinceMs), ...(pullRequest && { pullRequest }) };
}

/** Replaces the hot-fixes of a status. A stack is not in sync while a hot-fix has live edits. */
export function withHotfixes(status: StackStatus, fields: HotfixFields): StackStatus {
  const { hotfixes, endedHotfixes, ...otherFields } = status;
  if (!(hotfixes ?? endedHotfixes ?? fields.hotfixes ?? fields.endedHotfixes)) return status;
  return withVerdict({ ...otherFields, ...fields }, status.inSync);
}
