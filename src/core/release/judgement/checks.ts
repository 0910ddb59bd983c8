import { lengthOf, preciseTime } from "../../model/base/period.ts";
import { RELAPSE_MS } from "../../rollout/crashes/outage.ts";
import type { CheckStatus, RolloutWatch, WatchedCheck } from "../../state/status/judgement.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { CheckResult } from "./check-result.ts";
import { checkIdOf, isDoubtful } from "./faults.ts";
import { type CheckRule, isUp, isWithin, type RolloutObservation } from "./observation.ts";

/** A run that starts this soon after the change was announced still sees the state before it. */
export const BASELINE_MS = 2_000;
/** The shortest time between two writes that only say that the checks still run. */
const CHECKPOINT_MS = 60_000;
/** A restart of the agent, and a run that takes its whole time. */
const GAP_MS = 60_000;
/** Another cluster's `promote.after` is unknown here, so the checks run this long for its sake. */
const REPORTED_MS = 86_400_000;

/** A check that fails again this often after passing, until the progress deadline, has failed. */
const RELAPSES = 2;

const WAITING = {
  state: "waiting",
  message: "it has not run since the change",
  streak: 0,
} as const;

/** A check that is about to judge a change. @param previous Its state before the change. */
export function beginCheck(
  { id, name }: CheckRule,
  previous: WatchedCheck | undefined,
  { isFirst, nowMs }: { readonly isFirst: boolean; readonly nowMs: number },
): WatchedCheck {
  return {
    name,
    ...(id !== undefined && { object: id }),
    ...WAITING,
    changedAt: preciseTime(nowMs),
    ...(previous !== undefined && isFailing(previous) && { failedBefore: true }),
    ...(isFirst && { isFirst }),
  };
}

export function isFailing({ failedBefore, state }: WatchedCheck): boolean {
  return state === "failing" || state === "failed" || failedBefore === true;
}

export function holdsRollout({ isFirst, state }: WatchedCheck): boolean {
  return state === "unknown" ? isFirst !== true : state !== "passing";
}

export function describeChecks(record: RolloutRecord | undefined): readonly CheckStatus[] {
  return (record?.watch?.checks ?? []).map((check) => {
    const { message, name, object, state } = check;
    const holds = holdsRollout(check);
    return {
      name,
      ...(object !== undefined && { object }),
      state,
      message,
      ...(holds && { holds }),
    };
  });
}

/** When `checkedAt` is due to be moved. The interval grows, so that a long soak causes few writes. */
export function checkpointTimeOf({ healthy, watch }: RolloutRecord): number {
  const checkedAtMs = Date.parse(watch?.checkedAt ?? "") || 0;
  return checkedAtMs + Math.max(CHECKPOINT_MS, lengthOf(healthy, checkedAtMs) / 10);
}

/** When the checks last ran, if they have not for a long time, as when the agent was down. */
export function findUnobservedSince(
  record: RolloutRecord,
  { nowMs, rules }: RolloutObservation,
): number | undefined {
  const { checkedAt } = record.watch ?? {};
  if (checkedAt === undefined) return undefined;
  const everyMs = Math.max(0, ...rules.checks.map(({ every }) => every));
  return nowMs > checkpointTimeOf(record) + everyMs + GAP_MS ? Date.parse(checkedAt) : undefined;
}

/**
 * Counts the new results, and drops the checks whose time is over.
 * @param isStackUp Whether all of the stack's objects have rolled out.
 */
export function advanceChecks(
  record: RolloutRecord & { readonly watch: RolloutWatch },
  observation: RolloutObservation,
  isStackUp: boolean,
): Pick<RolloutWatch, "checks" | "checkedAt"> {
  const { nowMs, results, rules } = observation;
  const hasGap = findUnobservedSince(record, observation) !== undefined;
  const checks = withConfiguredChecks(record, observation).flatMap((stored) => {
    const rule = rules.checks.find(({ id, name }) => name === stored.name && id === stored.object);
    const duty = rule && findDuty(stored, record, observation);
    if (rule === undefined || duty === undefined) return [];
    const isTargetUp = rule.id === undefined ? isStackUp : isUp(rule.id, observation);
    const own = results.filter(({ name }) => name === rule.name);
    let check: WatchedCheck = {
      ...withoutSpentExcuse(stored, record.watch, observation),
      ...(hasGap && stored.state === "passing" && WAITING),
      ...(isTargetUp && stored.upAt === undefined && { upAt: preciseTime(nowMs) }),
      ...noteMissingPods(stored, own, { isTargetUp, nowMs }),
    };
    const isExcused = hasExcuse(check, record.watch, nowMs);
    const failures = duty === "judges" && !isExcused ? rule.failures : Infinity;
    for (const result of own) {
      const deadlineMs = failures === Infinity ? Infinity : rules.progressDeadlineMs;
      check = countResult(check, result, { deadlineMs, failures, isTargetUp });
    }
    return isExcused && check.state !== "passing" ? excuse(check) : check;
  });
  if (checks.length === 0) return {};
  const isDue = results.length > 0 && nowMs >= checkpointTimeOf(record);
  const { checkedAt } = record.watch;
  return { checks, checkedAt: isDue || hasGap || !checkedAt ? preciseTime(nowMs) : checkedAt };
}

/** The time moves only with a failed result, so that a long wait for a pod causes few writes. */
function noteMissingPods(
  { downAt, state }: WatchedCheck,
  results: readonly CheckResult[],
  { isTargetUp, nowMs }: { readonly isTargetUp: boolean; readonly nowMs: number },
): Pick<WatchedCheck, "downAt"> {
  const isNews = downAt === undefined || results.some(({ outcome }) => outcome === "failed");
  return !isTargetUp && state === "passing" && isNews ? { downAt: preciseTime(nowMs) } : {};
}

/** A rate shows the errors of a drain for minutes after its end. */
function hasExcuse(check: WatchedCheck, { faults = [] }: RolloutWatch, nowMs: number): boolean {
  const mayShowDrain = nowMs < Date.parse(check.downAt ?? "") + RELAPSE_MS;
  return mayShowDrain || faults.some((each) => each.id === checkIdOf(check) && isDoubtful(each));
}

/**
 * A failure before the change excuses it only until the progress deadline, if an earlier commit or
 * the lack of ready pods explains that failure.
 */
function withoutSpentExcuse(
  check: WatchedCheck,
  { blamedChecks = [], workloads }: RolloutWatch,
  { nowMs, rules }: RolloutObservation,
): WatchedCheck {
  const { failedBefore: _, ...rest } = check;
  const { name, object, upAt = "" } = check;
  const isExplained =
    blamedChecks.some((each) => each.name === name) ||
    workloads.some(({ endedAt, id, wasDown }) => wasDown && !endedAt && (object ?? id) === id);
  const endsAtMs = Date.parse(upAt) + Math.max(RELAPSE_MS, rules.progressDeadlineMs);
  return isExplained && nowMs >= endsAtMs ? rest : check;
}

/** Failures that something else may have caused only hold the rollout, and do not add up. */
function excuse(check: WatchedCheck): WatchedCheck {
  const { failures, state } = check;
  const kept = failures && { failures: { ...failures, relapses: 0 } };
  return { ...check, ...kept, state: state === "failed" ? "failing" : state, streak: 0 };
}

/** Adds the checks that were configured or renamed while the rollout is still being judged. */
function withConfiguredChecks(
  { number, outcome, trigger, watch }: RolloutRecord & { readonly watch: RolloutWatch },
  { nowMs, rules }: RolloutObservation,
): readonly WatchedCheck[] {
  const { checks = [], workloads } = watch;
  const isOver = outcome === "succeeded" && checks.length === 0;
  if (isOver || trigger === "rollback" || trigger === "found") return checks;
  const isFirst = number === 1;
  const added = rules.checks.filter(
    (rule) =>
      !checks.some(({ name, object }) => name === rule.name && object === rule.id) &&
      (rule.id === undefined ||
        workloads.some(
          ({ hasNewPods, id, rollout }) => id === rule.id && hasNewPods && rollout === number,
        )),
  );
  return [...checks, ...added.map((rule) => beginCheck(rule, undefined, { isFirst, nowMs }))];
}

/** Whether a check may still fail the rollout, may only hold another cluster's promotion, or is over. */
function findDuty(
  { failures, object, state }: WatchedCheck,
  { end, outcome, watch }: RolloutRecord & { readonly watch: RolloutWatch },
  { awaitsPromotion, nowMs, rules }: RolloutObservation,
): "judges" | "holds" | undefined {
  const workload = watch.workloads.find(({ id }) => id === object);
  if (object !== undefined && workload === undefined) return undefined;
  const endedAt = workload ? workload.endedAt : outcome === "succeeded" && end;
  if (typeof endedAt !== "string" || state === "failed") return "judges";
  const beganAtMs = failures === undefined ? nowMs : Date.parse(failures.since);
  if (isWithin(beganAtMs, endedAt, rules) || awaitsPromotion()) return "judges";
  return rules.reportsStatus && nowMs < Date.parse(endedAt) + REPORTED_MS ? "holds" : undefined;
}

interface Counting {
  readonly failures: number;
  readonly deadlineMs: number;
  readonly isTargetUp: boolean;
}

/** A failed check recovers with as many passes in a row as it took failures. */
function countResult(
  check: WatchedCheck,
  { message, outcome, startedAtMs }: CheckResult,
  counting: Counting,
): WatchedCheck {
  const { failures, isTargetUp } = counting;
  const { changedAt, isFirst, state, streak, upAt } = check;
  if (upAt === undefined || startedAtMs < Date.parse(upAt)) {
    const isBaseline = Math.abs(startedAtMs - Date.parse(changedAt)) <= BASELINE_MS && !isFirst;
    if (isBaseline && outcome === "failed") return { ...check, failedBefore: true };
    // A pass while the old pods still serve shows that the earlier failure is over.
    const { failedBefore: _, ...cleared } = check;
    return outcome === "passed" ? cleared : check;
  }
  // An application that has lost its pods to a drain does not answer.
  if (!isTargetUp) return check;
  switch (outcome) {
    case "unknown":
      // This also stops the clock of an automatic rollback.
      return {
        ...check,
        state: "unknown",
        message,
        streak: state === "failed" ? failures - 1 : streak,
      };
    case "passed":
      return countPass(check, { message, startedAtMs }, counting);
    case "failed":
      return countFailure(check, { message, startedAtMs }, counting);
  }
}

type Result = Pick<CheckResult, "message" | "startedAtMs">;

function countPass(check: WatchedCheck, result: Result, counting: Counting): WatchedCheck {
  const { downAt: _, failedBefore: __, failures, ...rest } = check;
  const isRecent = failures && result.startedAtMs < Date.parse(failures.lastAt) + RELAPSE_MS;
  const needsMore =
    check.streak + 1 < counting.failures || (isRecent && keepsFailing(check, counting));
  if (check.state === "failed" && needsMore) return { ...check, streak: check.streak + 1 };
  const { message } = result;
  return { ...rest, ...(isRecent && { failures }), state: "passing", message, streak: 0 };
}

function keepsFailing({ failures }: WatchedCheck, { deadlineMs }: Counting): boolean {
  if (failures === undefined || failures.relapses < RELAPSES) return false;
  return Date.parse(failures.lastAt) >= Date.parse(failures.since) + deadlineMs;
}

function countFailure(before: WatchedCheck, result: Result, counting: Counting): WatchedCheck {
  const { failedBefore, state, streak } = before;
  const { message } = result;
  const lastAt = preciseTime(result.startedAtMs);
  const { relapses = -1, since = lastAt } = before.failures ?? {};
  const followsPass = state === "passing" || relapses < 0;
  const failures = { since, lastAt, relapses: relapses + Number(followsPass) };
  const check = failedBefore === true ? before : { ...before, failures };
  if (failedBefore === true) {
    return { ...check, state: "failing", message: `${message}; it failed before the rollout too` };
  }
  return state === "failed" || streak + 1 >= counting.failures || keepsFailing(check, counting)
    ? { ...check, state: "failed", message, streak: 0 }
    : { ...check, state: "failing", message, streak: streak + 1 };
}
