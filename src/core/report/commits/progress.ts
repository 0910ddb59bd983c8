import type { CheckStatus } from "../documents/judgement.ts";
import type { RolloutRecord } from "../documents/rollout-record.ts";
import { isTipRejected, withoutReady } from "../documents/status-predicates.ts";
import { describeValidationError } from "../messages/errors.ts";
import { explainWindow } from "../messages/incidents.ts";
import { describeStack } from "../messages/overview.ts";
import { assess } from "../verdict/assessment.ts";
import type { FollowingStack } from "./stack.ts";

/** The most urgent first. */
export const COMMIT_STAGES = [
  "failed",
  "rejected",
  "rolled-back",
  "waiting",
  "rolling-out",
  "live",
  "replaced",
  "unchanged",
] as const;
export type CommitStage = (typeof COMMIT_STAGES)[number];

/** What has become of one commit in one stack. */
export interface CommitProgress {
  readonly state: CommitStage;
  /** Why it waits or has failed. */
  readonly cause?: string | undefined;
  /** The rollout that brought it, which may be that of a later commit. */
  readonly rollout?: RolloutRecord | undefined;
  /** The commit that the stack runs in its place. */
  readonly successor?: { readonly commit: string; readonly isRollback: boolean } | undefined;
  readonly checks?: readonly CheckStatus[] | undefined;
  readonly deadlines?: readonly Deadline[];
}

export interface Deadline {
  /** `window`: it opens. `stable`: the pods have run for long enough. `failure`: `onFailure` acts. */
  readonly kind: "window" | "stable" | "failure";
  /** RFC 3339. */
  readonly at: string;
}

export interface CommitFacts {
  readonly commit: string;
  readonly stack: Pick<FollowingStack, "mode" | "status">;
  /** Newest first. */
  readonly records: readonly RolloutRecord[];
  /** Whether another commit is this one, or descends from it. */
  readonly includes: (commit: string) => boolean;
  /** A later commit that changed the same files has arrived together with it. */
  readonly isOvertaken: boolean;
  /** The stack stays at an earlier commit, because later ones have put its files back. */
  readonly isCancelled: boolean;
}

/**
 * The first rollout that included the commit, and the one before it. A parent also records the
 * rollouts of its children, and those do not count.
 */
export function findFirstRollout({
  includes,
  records,
  stack,
}: Pick<CommitFacts, "includes" | "records" | "stack">):
  | { readonly first: RolloutRecord; readonly previous: RolloutRecord | undefined }
  | undefined {
  const first = records.findLast(
    ({ commit, trigger }) => trigger !== "rollback" && includes(commit),
  );
  const previous = records.find(({ number }) => number + 1 === first?.number);
  const isForChildren =
    stack.status.children && previous && first && isSameContent(first, previous);
  return first === undefined || isForChildren ? undefined : { first, previous };
}

/** Reads the stack's rollout records, or its verdict while the commit has none. It judges nothing itself. */
export function findProgress(facts: CommitFacts): CommitProgress {
  const { commit, includes } = facts;
  const found = findFirstRollout(facts);
  if (found === undefined) return describeUnrecorded(facts);
  const { first, previous } = found;
  const last = findLastChange(facts, first);
  const successor = {
    commit: last.commit,
    isRollback: !includes(last.commit) && last.trigger === "rollback",
  };
  // Its own rollout may be one of those that are no longer stored.
  if (first.commit !== commit && first.number > 1 && previous === undefined) {
    return { state: "replaced", successor };
  }
  if (includes(last.commit) && (last.commit === first.commit || isSameContent(last, first))) {
    return describeKept(facts, first, last);
  }
  if (first.outcome === "failed") {
    return { state: "failed", cause: first.cause, rollout: first, successor };
  }
  return successor.isRollback
    ? { state: "rolled-back", cause: last.reason, rollout: first, successor }
    : { state: "replaced", rollout: first, successor };
}

/** The newest rollout that a commit or a rollback caused in the stack itself. */
function findLastChange({ records, stack }: CommitFacts, first: RolloutRecord): RolloutRecord {
  const later = records.filter(({ number }) => number > first.number);
  const last = later.find((record, index) => {
    const isForChildren = stack.status.children && isSameContent(record, later[index + 1] ?? first);
    return record.trigger === "rollback" || (record.trigger !== "inputs" && !isForChildren);
  });
  return last ?? first;
}

/** The stack still has, or has again, what the commit's first rollout brought. */
function describeKept(
  { isOvertaken, records: [newest], stack }: CommitFacts,
  first: RolloutRecord,
  last: RolloutRecord,
): CommitProgress {
  const current = last.outcome === "superseded" ? (newest ?? last) : last;
  const progress = describeCurrent(current, current === newest, stack);
  const rollout = { ...current, commit: first.commit, versions: first.versions };
  return isOvertaken && progress.state === "live"
    ? { state: "replaced", rollout, successor: { commit: first.commit, isRollback: false } }
    : { ...progress, rollout };
}

function isSameContent(a: RolloutRecord, b: RolloutRecord): boolean {
  return a.content !== undefined && a.content === b.content && a.declarations === b.declarations;
}

function describeCurrent(
  record: RolloutRecord,
  isNewest: boolean,
  stack: CommitFacts["stack"],
): CommitProgress {
  const { status } = stack;
  const checks = isNewest ? status.checks : undefined;
  switch (record.outcome) {
    case "succeeded":
    case "superseded":
      return { state: "live", checks };
    case "failed": {
      const deadlines = isNewest ? deadlineOf("failure", status.onFailure?.actsAt) : [];
      return { state: "failed", cause: record.cause, checks, deadlines };
    }
    case "in-progress": {
      const deadlines = [
        ...deadlineOf("stable", findStableTime(record)),
        ...deadlineOf("failure", status.onFailure?.actsAt),
      ];
      return { state: stateInProgress(stack), cause: explainStack(stack), checks, deadlines };
    }
  }
}

function stateInProgress({ mode, status }: CommitFacts["stack"]): CommitStage {
  if (status.suspended !== undefined) return "waiting";
  if (assess(status, mode).reasons.includes("ObjectRejected")) return "failed";
  const open = withoutReady(status.objects);
  const isHeld = open.some(({ blockers }) => blockers.length > 0);
  const isMoving = open.some(({ phase }) => phase === "ApplyingChanges" || phase === "Stalled");
  return isHeld && !isMoving ? "waiting" : "rolling-out";
}

/** When the last workload will have been up for `stableFor`. Unknown while one is not up. */
function findStableTime({ watch }: RolloutRecord): string | undefined {
  const ends = (watch?.workloads ?? []).flatMap(({ isStable, stableForMs = 0, up }) => {
    if (isStable === true || stableForMs === 0) return [];
    return up === undefined || up.to !== undefined ? Number.NaN : Date.parse(up.from) + stableForMs;
  });
  const end = new Date(Math.max(...ends));
  return Number.isNaN(end.getTime()) ? undefined : end.toISOString();
}

function describeUnrecorded({ includes, isCancelled, stack }: CommitFacts): CommitProgress {
  const { mode, status } = stack;
  const [problem] = status.problems;
  const cause = explainStack(stack);
  if (!includes(status.revision)) {
    if (problem !== undefined && isTipRejected(status) && includes(status.tip)) {
      return { state: "rejected", cause: describeValidationError(problem) };
    }
    if (isCancelled) return { state: "unchanged" };
    if (status.window === undefined) {
      return { state: "waiting", cause: status.inSync ? undefined : cause };
    }
    const deadlines = deadlineOf("window", status.window.opensAt);
    return { state: "waiting", cause: explainWindow(status.window, status), deadlines };
  }
  const { commitStatus, group } = assess(status, mode);
  if (status.inSync) return { state: "unchanged" };
  if (group === "observed" || status.suspended !== undefined) return { state: "waiting", cause };
  const states = { failure: "failed", pending: "waiting", success: "unchanged" } as const;
  const state = states[commitStatus];
  return state === "unchanged" ? { state } : { state, cause };
}

function deadlineOf(kind: Deadline["kind"], at: string | undefined): Deadline[] {
  return at === undefined || at === "" ? [] : [{ kind, at }];
}

function explainStack(stack: CommitFacts["stack"]): string {
  const { cause, group, state } = describeStack(stack);
  return group === "approval" ? state : cause || state;
}
