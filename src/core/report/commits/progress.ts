import { listChangesIn, listCommitsOf } from "../../changes/authors.ts";
import { isMadeBy, isRejected, type LoggedChange, mayChange } from "../../changes/log.ts";
import { isMereRepair } from "../../changes/own-changes.ts";
import {
  type ChangeRemains,
  findRemains,
  isOwnChange,
  type RemainingObject,
} from "../../changes/remains.ts";
import type { CheckStatus } from "../../state/status/judgement.ts";
import { changeOf } from "../../state/status/named-commit.ts";
import { isGoodRollout, type RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { hasSkippedChange, isSettled, withoutReady } from "../../state/status/status-predicates.ts";
import { explainWindow } from "../messages/incidents.ts";
import { describeStack } from "../messages/overview.ts";
import { type LoggedStack, listRunning } from "./position.ts";

/** The most urgent first. */
export const COMMIT_STAGES = [
  "failed",
  "rejected",
  "rolled-back",
  "waiting",
  "rolling-out",
  "live",
  "partly-replaced",
  "replaced",
  "reverted",
  "unchanged",
] as const;
export type CommitStage = (typeof COMMIT_STAGES)[number];

/** What has become of one commit in one stack. */
export interface CommitProgress {
  readonly state: CommitStage;
  /** Why it waits or has failed. */
  readonly cause?: string | undefined;
  /** The objects that it changed. Bounded. */
  readonly objects: readonly (RemainingObject & { readonly version?: Version | undefined })[];
  /** Including those that are not listed. */
  readonly objectCount: number;
  /** The rollout that brought it, or that failed because of it. */
  readonly rollout?: Pick<RolloutRecord, "end" | "start" | "trigger"> | undefined;
  /** The other commits that changed the stack in the rollout that brought it. */
  readonly companions: readonly string[];
  /** What has taken its place, or a part of it. An `input` is a setting, variable or chart version. */
  readonly successor?: CommitSuccessor | undefined;
  /** The other commits that its failure names. */
  readonly suspects?: readonly string[];
  /** The stack still fails because of it. */
  readonly isFailing?: boolean;
  readonly checks?: readonly CheckStatus[] | undefined;
  readonly deadlines?: readonly Deadline[];
}

type Version = RolloutRecord["versions"][number];

export interface CommitSuccessor {
  readonly kind: "commit" | "input" | "rollback";
  readonly commit: string;
}

export interface Deadline {
  /** `window`: it opens. `stable`: the pods have run for long enough. `failure`: `onFailure` acts. */
  readonly kind: "window" | "stable" | "failure";
  /** RFC 3339. */
  readonly at: string;
}

type Verdict = Pick<CommitProgress, "state"> & Partial<CommitProgress>;

export const NO_OBJECTS = { objects: [], objectCount: 0, companions: [] } as const;

/** A change, and what the stack has made of it. */
interface Facts extends LoggedStack {
  readonly change: LoggedChange;
  readonly isRunning: boolean;
  /** The own changes after it that the stack runs. */
  readonly later: readonly LoggedChange[];
  readonly remains: ChangeRemains;
  /** The rollouts that had it, newest first. */
  readonly having: readonly RolloutRecord[];
}

/** The state of the commit that made one change of a stack's log. It answers only for that change. */
export function findProgress(change: LoggedChange, history: LoggedStack): CommitProgress {
  const { log, records } = history;
  if (isRejected(change)) return { state: "rejected", cause: change.error, ...NO_OBJECTS };
  const older = log.changes.slice(log.changes.indexOf(change) + 1);
  if (isMereRepair(change, log.changes)) return { state: "unchanged", ...NO_OBJECTS };
  const running = listRunning(history);
  const later = running.slice(0, Math.max(0, running.indexOf(change)));
  const remains = findRemains(change, later, older.find(isOwnChange));
  const having = records.filter((each) => listChangesIn(log, each).includes(change));
  const facts = { ...history, change, having, later, remains, isRunning: running.includes(change) };
  return {
    ...describeArrival(facts),
    objectCount: remains.objects.length + (change.more ?? 0),
    successor: findSuccessor(facts),
    ...(findFailure(facts) ?? (facts.isRunning ? judgeRunning(facts) : judgeAbsent(facts))),
  };
}

function describeArrival(facts: Facts): Pick<CommitProgress, "companions" | "objects" | "rollout"> {
  const { change, having, log, records, remains } = facts;
  const first = having.findLast(({ trigger }) => trigger !== "rollback");
  const earlier = records.filter(({ number }) => number < (first?.number ?? 0));
  // After a gap in the history, the rollout that brought it may be one of those that are gone.
  if (first?.number !== (earlier[0]?.number ?? 0) + 1) {
    return { objects: remains.objects, companions: [] };
  }
  const known = new Set(earlier.flatMap((each) => listChangesIn(log, each)));
  const others = listChangesIn(log, first).filter(
    (each) => each.commit !== change.commit && isOwnChange(each) && !known.has(each),
  );
  const objects = remains.objects.map((object) => {
    const isAlone = !others.some((each) => mayChange(each, object.id));
    return { ...object, version: first.versions.find(({ id }) => isAlone && id === object.id) };
  });
  const companions = others.flatMap(({ commit, isInput }) => (isInput ? [] : commit));
  return { objects, companions: [...new Set(companions)], rollout: timesOf(first) };
}

function timesOf({ end, start, trigger }: RolloutRecord): CommitProgress["rollout"] {
  return { start, trigger, ...(end && { end }) };
}

function findSuccessor({
  having,
  isRunning,
  records,
  remains,
}: Facts): CommitSuccessor | undefined {
  const [newest] = records;
  if (!isRunning && having.length > 0 && newest?.trigger === "rollback") {
    return { kind: "rollback", commit: changeOf(newest).commit };
  }
  const { successor } = remains;
  return successor && { kind: successor.isInput ? "input" : "commit", commit: successor.commit };
}

/** A commit stays failed, unless it has run unchanged since, and a later rollout has cleared it. */
function findFailure(facts: Facts): Verdict | undefined {
  const { change, having, isRunning, later, records, remains, stack } = facts;
  const failed = having.find((each) => listBlamed(each).some((it) => isMadeBy(change, it)));
  if (failed === undefined) return undefined;
  const since = having.slice(0, having.indexOf(failed));
  // A parent's rollout may succeed for a child while its own workload still crashes.
  const isSuspected = records[0]?.watch?.faults?.some(({ commit = "", others = [] }) =>
    [commit, ...others].some((each) => isMadeBy(change, each)),
  );
  const isCleared =
    !isSuspected && since.some((each) => each.blamed !== undefined || isGoodRollout(each));
  const isTouched = later.some((each) => remains.objects.some(({ id }) => mayChange(each, id)));
  if (isCleared && isRunning && !isTouched && remains.state === "live") return undefined;
  const { checks, onFailure } = stack.status;
  const current = { isFailing: true, checks, deadlines: deadlineOf("failure", onFailure?.actsAt) };
  return {
    state: "failed",
    cause: failed.cause,
    rollout: timesOf(failed),
    suspects: listBlamed(failed).filter((each) => !isMadeBy(change, each)),
    ...(failed === records[0] && current),
  };
}

function listBlamed(record: RolloutRecord): readonly string[] {
  const { blamed, outcome, trigger } = record;
  if (outcome !== "failed" || trigger === "rollback") return [];
  return (blamed ?? (trigger === "inputs" ? [] : listCommitsOf(record))).map((it) => it.commit);
}

function judgeAbsent({ having, records, stack }: Facts): Verdict {
  if (having.length > 0 && records[0]?.trigger === "rollback") {
    return { state: "rolled-back", cause: records[0].reason };
  }
  return describeHold(stack);
}

/** The state of a commit that the stack has not begun to apply. */
export function describeHold(stack: LoggedStack["stack"]): Verdict {
  const { status } = stack;
  if (status.window !== undefined) {
    const deadlines = deadlineOf("window", status.window.opensAt);
    return { state: "waiting", cause: explainWindow(status.window, status), deadlines };
  }
  return { state: "waiting", cause: status.inSync ? undefined : explainStack(stack) };
}

function judgeRunning(facts: Facts): Verdict {
  const { having, records, remains, stack } = facts;
  const { checks, objects, onFailure, orphans } = stack.status;
  const { state } = remains;
  const [newest] = records;
  if (state === "replaced" || state === "reverted" || newest === undefined) return { state };
  const isNewest = having.length === 1 && having[0] === newest;
  if (having.some(isGoodRollout)) return { state, ...(isNewest && { checks }) };
  const unsettled = withoutReady(objects).filter(isOpen);
  if (isNewest && newest.outcome === "in-progress") {
    const deadlines = [
      ...deadlineOf("stable", findStableTime(newest)),
      ...deadlineOf("failure", onFailure?.actsAt),
    ];
    const isHeld = unsettled.some(({ blockers }) => blockers.length > 0);
    return { ...describeUnfinished(stack, isHeld && !unsettled.some(isMoving)), checks, deadlines };
  }
  // Its rollout has failed for another commit, or was superseded, so only its own objects count.
  const own = unsettled.filter(({ id }) => concerns(facts, id));
  const isDone = own.length === 0 && !orphans.some(({ id }) => concerns(facts, id));
  return isDone ? { state } : describeUnfinished(stack, !own.some(isMoving));
}

function describeUnfinished(stack: LoggedStack["stack"], isHeld: boolean): Verdict {
  const isWaiting = isHeld || stack.status.suspended !== undefined;
  return { state: isWaiting ? "waiting" : "rolling-out", cause: explainStack(stack) };
}

function isMoving({ phase }: ObjectStatus): boolean {
  return phase === "ApplyingChanges" || phase === "Stalled";
}

function isOpen(object: ObjectStatus): boolean {
  return !isSettled(object) || hasSkippedChange(object);
}

/** Whether the object is as the change left it, or may be. */
function concerns({ change, remains }: Facts, id: string): boolean {
  const listed = remains.objects.find((each) => each.id === id);
  return listed ? listed.fate === "kept" : remains.state === "live" && mayChange(change, id);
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

function deadlineOf(kind: Deadline["kind"], at: string | undefined): Deadline[] {
  return at === undefined || at === "" ? [] : [{ kind, at }];
}

function explainStack(stack: LoggedStack["stack"]): string {
  const { cause, group, state } = describeStack(stack);
  return group === "approval" ? state : cause || state;
}
