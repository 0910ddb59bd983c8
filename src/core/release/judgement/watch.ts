import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { takeFitting } from "../../model/base/encoding.ts";
import { pausePeriod, preciseTime } from "../../model/base/period.ts";
import { type JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { parseDuration } from "../../model/values/duration.ts";
import { RELAPSE_MS } from "../../rollout/crashes/outage.ts";
import type { RolloutWatch, WatchedCheck, WatchedWorkload } from "../../state/status/judgement.ts";
import { isGoodRollout, type RolloutRecord } from "../../state/status/rollout-record.ts";
import { beginCheck, isFailing } from "./checks.ts";
import { checkIdOf } from "./faults.ts";
import { isCustomResource, mayRunPods } from "./kinds.ts";
import { isWithin, type JudgementRules, type RolloutObservation } from "./observation.ts";
import { findKeptChange } from "./suspects.ts";

const WORKLOADS_MAX = 500;
/** Leaves room for the times that are added later, within the size of the stored history. */
const WORKLOADS_BYTES_MAX = 90_000;
/** A crash loop that begins with a crash shows after two more runs, each shorter than an hour. */
const LOOP_SHOWS_MS = 7_200_000;

type Records = readonly RolloutRecord[];

export interface WatchContext {
  readonly rules: JudgementRules;
  readonly nowMs: number;
}

/**
 * Hands the judgement over to a rollout that has just begun. It contains the earlier changes, so it
 * goes on watching those that may still fail.
 */
export function beginWatch(records: Records, context: WatchContext): Records {
  const [newest, previous, ...older] = records;
  if (newest === undefined) return records;
  const watch = inheritWatch(records, context);
  if (previous === undefined) return [{ ...newest, watch }];
  const { watch: _, healthy, ...earlier } = previous;
  const { interruption } = previous;
  const keepsContent = previous.content === newest.content;
  const ended = pausePeriod(healthy, context.nowMs);
  return [
    {
      ...newest,
      watch,
      ...(keepsContent && healthy && { healthy, ...(interruption && { interruption }) }),
    },
    { ...earlier, ...(ended && { healthy: ended }) },
    ...older.map(({ stalls: __, ...rest }) => rest),
  ];
}

function inheritWatch([newest, ...earlier]: Records, { nowMs, rules }: WatchContext): RolloutWatch {
  const [previous] = earlier;
  const { checks: previousChecks = [], faults, workloads: all = [] } = previous?.watch ?? {};
  // The changes of an unfinished rollout may be missing from its list, or it may have no list.
  const isTruncated =
    previous !== undefined &&
    previous.outcome !== "succeeded" &&
    (previous.watch === undefined || previous.watch.isTruncated === true);
  const blamedChecks = listBlamedChecks(previous, { nowMs, rules });
  const common = {
    ...(isTruncated && { isTruncated }),
    ...(faults && { faults }),
    ...(blamedChecks.length > 0 && { blamedChecks }),
  };
  if (newest?.trigger === "rollback") {
    // What a rollback leaves as it is, such as a database, is still part of it.
    const workloads = all.flatMap(({ endedAt, id }) =>
      endedAt ? [] : { id, rollout: newest.number },
    );
    return { workloads, ...common };
  }
  const workloads = all.filter(
    ({ endedAt, hasNewPods, id, idleSince, rollout, source }) =>
      endedAt === undefined ||
      idleSince !== undefined ||
      // No pod may have read it yet.
      (source?.rollout ?? 0) >= rollout ||
      faults?.some((each) => each.id === id && each.commit !== undefined) === true ||
      previousChecks.some(({ object }) => object === id) ||
      (hasNewPods === true && isWithin(nowMs - LOOP_SHOWS_MS, endedAt, rules)),
  );
  const isFirst = !earlier.some(isGoodRollout);
  const checks = rules.checks.flatMap((rule) => {
    const check = previousChecks.find(({ name }) => name === rule.name);
    // Any change may be the fix of a failing check.
    const beginsAgain =
      (check !== undefined && isFailing(check)) ||
      (rule.id === undefined && !awaitsRecentChange(check, { nowMs, rules }));
    if (newest?.trigger === "found") return [];
    return beginsAgain ? beginCheck(rule, check, { isFirst, nowMs }) : (check ?? []);
  });
  return { workloads, ...common, ...(checks.length > 0 && { checks }) };
}

/** Such a check keeps its baseline, because a new one would excuse the errors of that change. */
function awaitsRecentChange(
  check: WatchedCheck | undefined,
  { nowMs, rules }: WatchContext,
): boolean {
  if (check === undefined || check.upAt !== undefined) return false;
  return nowMs < Date.parse(check.changedAt) + rules.progressDeadlineMs;
}

/** The checks whose failure a rollout leaves to the next. A rate still shows it for minutes after a rollback. */
function listBlamedChecks(
  record: RolloutRecord | undefined,
  { nowMs, rules }: WatchContext,
): NonNullable<RolloutWatch["blamedChecks"]> {
  if (record?.watch === undefined) return [];
  const { end, number, outcome, trigger } = record;
  const { blamedChecks = [], checks = [], faults = [] } = record.watch;
  if (trigger === "rollback") {
    const isOver = nowMs > Date.parse(end ?? "") + RELAPSE_MS;
    return isOver ? [] : blamedChecks.map(({ name }) => ({ name, rollout: number + 1 }));
  }
  if (outcome === "succeeded" && !isWithin(nowMs, end ?? "", rules)) return [];
  return checks.flatMap((check) => {
    const { failedBefore, name } = check;
    if (failedBefore === true) return blamedChecks.filter((each) => each.name === name);
    const fault = faults.find(({ blame, id }) => id === checkIdOf(check) && blame === "commit");
    return fault?.rollout === undefined ? [] : { name, rollout: fault.rollout };
  });
}

export function withChecks(watch: RolloutWatch, checks: readonly WatchedCheck[]): RolloutWatch {
  return checks.length === 0 ? watch : { ...watch, checks: [...checks] };
}

/** @param annotatedMs The workload's own `stableFor`. */
export function waitOf(
  annotatedMs: number | undefined,
  hasCheck: boolean,
  rules: JudgementRules,
): Pick<WatchedWorkload, "stableForMs"> {
  const stableForMs = annotatedMs ?? rules.stableForMs;
  return stableForMs > 0 || hasCheck ? { stableForMs } : {};
}

/**
 * Adds the workloads that move without a write of ours while the rollout is under way, as when an
 * operator reacts to a changed Secret.
 */
export function watchReactions(
  { number, outcome, trigger, watch }: RolloutRecord & { readonly watch: RolloutWatch },
  { notable, nowMs, podsOf, rolloutOf, rules }: RolloutObservation,
): RolloutWatch {
  if (outcome !== "in-progress") return watch;
  const ids = [...notable.values()].flatMap(({ id, phase }) => {
    if (phase !== "ApplyingChanges" || !mayRunPods(id)) return [];
    const isMoving =
      podsOf(id) === "replaced" || (isCustomResource(id) && podsOf(id) === "current");
    const known = watch.workloads.find((each) => each.id === id);
    // It is still busy with the change that a rollback has left in place.
    if (known !== undefined && findKeptChange(known, watch) !== undefined) return [];
    const isReader = known?.source?.rollout === number && known.rollout !== number;
    const isNew = isReader || known?.hasNewPods !== true || known.endedAt !== undefined;
    return isMoving && isNew ? id : [];
  });
  if (ids.length === 0) return watch;
  const isGated = trigger !== "rollback";
  const begun = rules.checks
    .filter(({ id = "" }) => isGated && ids.includes(id))
    .map((rule) => {
      const previous = watch.checks?.find(({ name }) => name === rule.name);
      return beginCheck(rule, previous, { isFirst: false, nowMs });
    });
  const added = ids.map((id): WatchedWorkload => {
    const hasCheck = begun.some(({ object }) => object === id);
    const wait = isGated && waitOf(stableForOf(rolloutOf(id)?.object), hasCheck, rules);
    return { id, rollout: number, hasNewPods: true, changedAt: preciseTime(nowMs), ...wait };
  });
  const others = (watch.checks ?? []).filter(({ name }) =>
    begun.every((each) => each.name !== name),
  );
  return withWorkloads(withChecks(watch, [...others, ...begun]), [
    ...watch.workloads.filter(({ id }) => !ids.includes(id)),
    ...added,
  ]);
}

export function stableForOf(object: JsonObject | undefined): number | undefined {
  return object && parseDuration(annotationOf(object, CONTROL_KEYS.stableFor) ?? "");
}

/** Above the limit, workloads that hold their dependents are kept first, and mere readers last. */
export function withWorkloads(
  watch: RolloutWatch,
  workloads: readonly WatchedWorkload[],
): RolloutWatch {
  const ranked = workloads.toSorted((a, b) => rankOf(a) - rankOf(b));
  const kept = takeFitting(ranked.slice(0, WORKLOADS_MAX), WORKLOADS_BYTES_MAX, JSON.stringify);
  if (kept.length === workloads.length) return { ...watch, workloads: [...workloads] };
  const isTruncated = ranked.slice(kept.length).some((each) => !isOnlyReader(each));
  return { ...watch, workloads: [...kept], ...(isTruncated && { isTruncated }) };
}

function isOnlyReader({ hasNewPods, source }: WatchedWorkload): boolean {
  return source !== undefined && hasNewPods !== true;
}

function rankOf(workload: WatchedWorkload): number {
  const { endedAt, id, stableForMs } = workload;
  if (isOnlyReader(workload)) return 8;
  return (endedAt ? 4 : 0) + (stableForMs === undefined ? 2 : 0) + Number(isCustomResource(id));
}
