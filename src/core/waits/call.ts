import { describeLastChange } from "../changes/status-fields.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { descendsFrom } from "../config/stack-set.ts";
import type { ObjectKey } from "../model/object/object-id.ts";
import { templateOf } from "../plan/calls/direction.ts";
import { reasonInfo } from "../rollout/reasons.ts";
import type { PodChange } from "../state/status/pod-change.ts";
import { hasTipFailed } from "../target/target.ts";
import {
  findPinnedChange,
  findUnfinishedChange,
  type GateEdge,
  notObserved,
  waitsForDependent,
} from "./gate.ts";
import { findInstabilities, type StackRecord } from "./record.ts";
import { listBehind } from "./shared-inputs.ts";
import type { StacksView, Wait } from "./view.ts";
/** An inferred edge: `dependent` calls `target`, a workload of the stack `to`, or is called by it. */
export interface CallEdge extends Omit<GateEdge, "kind"> {
  readonly kind: "call";
  /** For how long `hasAnswered` has been false. */
  readonly waitedMs: number;
}

/** How long an object waits for a stack to start. An inferred edge is a guess, so it waits no longer for a report either. */
export const UNKNOWN_WAIT_MS = 60_000;

/** Finds the unfinished change of the target's pods. The planner decides whether it is of the same release. */
export function checkCall(edge: CallEdge, view: StacksView): Wait | undefined {
  const record = view.readObjects(edge.to);
  if (!hasAnswered(record, view) && edge.waitedMs < UNKNOWN_WAIT_MS) return notObserved(edge.to);
  const wait = findPodChange(record, edge.target, view);
  if (wait?.change === undefined || waitsForDependent(edge, record, view)) return undefined;
  const { commit } = wait.change.last;
  const last = isSameRelease(commit, record, view) ? { commit, atMs: Infinity } : wait.change.last;
  return { ...wait, change: { ...wait.change, last } };
}

/** The stacks of one rollback return to different commits, and a stack may see a commit only with a later one. */
function isSameRelease(
  commit: string,
  { origin, ownStatus }: StackRecord,
  view: StacksView,
): boolean {
  const { active, pin } = view.own;
  if (pin?.rollback !== undefined) return true;
  if (origin !== "here" || commit === active?.desired.revision) return false;
  const isUnfinished = ownStatus.objects.some(({ podChange }) => podChange?.last.commit === commit);
  return isUnfinished && view.isUnchangedSince(commit) !== false;
}

/** `dependsOn` and waves win over a call. A rollback waits only for the stacks that may be part of it. */
export function isOrderedByCalls(other: StackConfig, { own, stacks }: StacksView): boolean {
  const { config, pin } = own;
  function dependsOn(a: StackConfig, b: StackConfig): boolean {
    return stacks.withDependencies([a]).some(({ name }) => name === b.name);
  }
  if (dependsOn(config, other) || dependsOn(other, config)) return false;
  const root = pin?.rollback && (pin.rollback.inheritedFrom ?? config.name);
  return root === undefined || other.name === root || descendsFrom(other, root);
}

/** Whether the stack has shown what the waiting stack's commit or rollback means for it. */
export function hasAnswered(record: StackRecord, view: StacksView): boolean {
  if (record.origin !== "here") return record.origin === "elsewhere";
  const { since } = view.own.pin?.rollback ?? {};
  if (since !== undefined && record.staysOutOf(since)) return true;
  const isDecided =
    since === undefined
      ? !record.isPinned || record.hasReviewedTip || hasTipFailed(record.tip)
      : record.pin?.rollback?.since === since;
  return isDecided && listBehind(record, view).length === 0;
}

function findPodChange(record: StackRecord, key: ObjectKey, view: StacksView): Wait | undefined {
  const { active, atTip, pin } = record;
  const rollback = view.own.pin?.rollback;
  // A pinned stack without its tip may have any change, and a guess must not hold.
  const hasOtherTip = atTip !== undefined && atTip !== active;
  const pinned = hasOtherTip && !rollback && findPinnedChange(record, key, view, templateOf);
  if (pinned) return { ...pinned, change: describePinnedChange(record, key) };
  return pin?.rollback?.since === rollback?.since ? findUnfinished(record, key) : undefined;
}

function findUnfinished(record: StackRecord, key: ObjectKey): Wait | undefined {
  const { objects, suspended } = record.ownStatus;
  const change = objects.find(({ id }) => id === key)?.podChange;
  const wait = change && (findUnfinishedChange(record, key) ?? checkUnproven(record, key, change));
  if (change === undefined || wait === undefined) return undefined;
  const isLasting = reasonInfo(wait.reason).endsBy === "user";
  // A suspended stack counts every commit as part of its change, and a restart gives a child a later one.
  const last = (suspended && findLastChange(record)) ?? change.last;
  return {
    reason: change.isStuck && !isLasting ? "Stalled" : wait.reason,
    have: wait.have,
    change: { ...change, last, isStuck: change.isStuck || isLasting },
  };
}

/** Why a workload that looks ready does not count as rolled out. */
function checkUnproven(record: StackRecord, key: ObjectKey, change: PodChange): Wait | undefined {
  const have = `its change in stack ${record.config.name} is not applied yet`;
  if (!change.isApplied) return { reason: "TargetNotApplied", have };
  const verdict = findInstabilities(record).get(key);
  if (verdict === undefined || verdict.kind === "ok") return undefined;
  return { reason: verdict.kind === "waiting" ? verdict.reason : "Stalled", have: verdict.message };
}

/** The change that a rollback has undone, or that a window keeps from its stack. */
function describePinnedChange(record: StackRecord, key: ObjectKey): PodChange {
  const { rollback } = record.pin ?? {};
  const newest = findLastChange(record) ?? { commit: record.ownStatus.tip, atMs: 0 };
  const isUndone = rollback !== undefined && rollback.awaitedFix?.objects.includes(key) !== false;
  const last = {
    commit: isUndone ? (rollback.fromChange ?? rollback.from) : newest.commit,
    atMs: rollback === undefined ? newest.atMs : Date.parse(rollback.since),
  };
  return { first: last, last, direction: "forward", images: "", isApplied: false, isStuck: true };
}

function findLastChange({ log }: StackRecord): PodChange["last"] | undefined {
  const change = log && describeLastChange(log);
  return change && { commit: change.commit, atMs: Date.parse(change.seenAt ?? "") };
}
