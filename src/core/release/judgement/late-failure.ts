import type { ChildRollout } from "../../report/history/children.ts";
import { toCauseLine } from "../../report/history/transitions.ts";
import { CHECK_FAILED } from "../../rollout/verdict.ts";
import { isGoodRollout, type RolloutRecord } from "../../state/status/rollout-record.ts";
import { describeStall } from "../../state/wording/stalls.ts";
import { SKEW_MS } from "./blame.ts";
import { listRecoveredOldPods } from "./bystanders.ts";
import { isFailingWorkload, weighForRollout } from "./faults.ts";
import { isUp, type RolloutObservation } from "./observation.ts";
import { describeCheckCause, isUnproven } from "./workloads.ts";

type Records = readonly RolloutRecord[];

export interface LateFailure {
  /** The number of the oldest rollout that contains the bad change. */
  readonly rollout: number;
  readonly cause: string;
  /** The workloads that are to blame, each with the rollout that changed it. */
  readonly failures: readonly { readonly id: string; readonly rollout: number }[];
}

/** Failing pods or a failed check, which count against rollouts even after they have succeeded. */
export function findLateFailure(
  { number, watch }: RolloutRecord,
  { notable }: RolloutObservation,
): LateFailure | undefined {
  const workloads = notable.size === 0 ? [] : (watch?.workloads ?? []);
  const failures = workloads.flatMap(({ id, rollout }) => {
    const object = notable.get(id);
    const hasFailed =
      object?.phase === "Stalled" &&
      object.mode !== "observe" &&
      (isFailingWorkload(object) || object.cause?.reason === CHECK_FAILED) &&
      weighForRollout(object, watch) === "blamed";
    if (!hasFailed) return [];
    const fault = watch?.faults?.find((each) => each.id === id);
    return { id, rollout: fault?.rollout ?? rollout, cause: describeStall(object) };
  });
  const [first] = failures.toSorted((a, b) => a.rollout - b.rollout);
  if (first !== undefined) return { ...first, failures };
  const check = watch?.checks?.find(({ object, state }) => !object && state === "failed");
  return check && { rollout: number, cause: describeCheckCause(check), failures: [] };
}

/** Fails the rollouts that contain a bad change, and lets earlier ones succeed again once their pods have recovered. */
export function withLateFailure(
  records: Records,
  late: LateFailure | undefined,
  observation: RolloutObservation & { readonly mask: (text: string) => string },
): Records {
  return records.map((record, index): RolloutRecord => {
    const { failedBy, ...rest } = record;
    if (late === undefined || record.number < late.rollout) {
      const isOver = failedBy?.every((id) => hasRecovered(id, record, records, observation));
      if (index === 0 || isOver !== true) return record;
      const { cause: _, failedLate: __, stalls: ___, ...recovered } = rest;
      return { ...recovered, outcome: "succeeded" };
    }
    const failed = failLate(rest, toCauseLine(late.cause, observation.mask));
    const ids = late.failures.flatMap(({ id, rollout }) => (rollout <= record.number ? id : []));
    const all = index === 0 ? ids : [...new Set(ids.concat(failedBy ?? []))];
    const mayRecover = isGoodRollout(record) || failedBy !== undefined;
    return mayRecover && all.length > 0 ? { ...failed, failedBy: all.toSorted() } : failed;
  });
}

/** Whether a workload is well, with the pods and settings that it had at a rollout. */
function hasRecovered(
  id: string,
  record: RolloutRecord,
  records: Records,
  observation: RolloutObservation,
): boolean {
  const workload = records[0]?.watch?.workloads.find((each) => each.id === id);
  if (workload === undefined || (workload.source?.rollout ?? 0) > record.number) return false;
  if (workload.rollout > record.number) return hasOldPodRecovered(id, record, records, observation);
  const hasPods = workload.idleSince === undefined && observation.podsOf(id) === "current";
  return hasPods && !workload.loop && !isUnproven(workload) && isUp(id, observation);
}

/** Whether a pod of a rollout is well, although a later one has changed its workload. */
export function hasOldPodRecovered(
  id: string,
  { end = "", failedLate, number, outcome }: RolloutRecord,
  records: Records,
  { nowMs, rolloutOf }: RolloutObservation,
): boolean {
  const { rollout = 0 } = records[0]?.watch?.workloads.find((each) => each.id === id) ?? {};
  const next = records.find((each) => each.number === number + 1);
  if (next === undefined || rollout <= number) return false;
  return listRecoveredOldPods(rolloutOf(id), nowMs).some(
    ({ createdAtMs, readyAtMs }) =>
      // A younger pod may be that of a rollout in between.
      (rollout === next.number || createdAtMs < Date.parse(next.start) - SKEW_MS) &&
      // One that has been ready throughout says nothing about what failed.
      (failedLate ? readyAtMs > Date.parse(end) : outcome === "succeeded"),
  );
}

function failLate(record: RolloutRecord, cause: string): RolloutRecord {
  if (record.outcome !== "succeeded") return record;
  const { partial: _, ruledOutBy: __, ...rest } = record;
  return { ...rest, outcome: "failed", failedLate: true, cause };
}

/**
 * A parent's rollouts without what `withChildJudgements` has added. A judgement stays if the child's
 * rollout is no longer known, as after its removal.
 */
export function withoutChildJudgements(
  records: Records,
  descendants: readonly ChildRollout[],
): Records {
  return records.map((record): RolloutRecord => {
    const { cause: _, failedLate: __, partial: ___, ruledOutBy, ...rest } = record;
    const child = ruledOutBy && descendants.find(({ name }) => name === ruledOutBy.stack);
    if (child?.records.some(({ start }) => start === ruledOutBy?.start) !== true) return record;
    return { ...rest, outcome: "succeeded", ...(ruledOutBy?.wasPartial && { partial: true }) };
  });
}

/**
 * Judges a parent's successful rollouts by the present records of its descendants. The one that made a
 * change has failed with it. Later ones contain the change, so they are not good either.
 */
export function withChildJudgements(
  records: Records,
  descendants: readonly ChildRollout[],
  toLine: (text: string) => string,
): Records {
  const bad = descendants.flatMap(({ hasOwnSource, name: stack, records: own }) =>
    own.flatMap((record, index) => {
      const next = own[index - 1];
      if (hasOwnSource === true || !isRuledOut(record, next)) return [];
      const affected = records.filter(
        ({ end = "" }) => end >= record.start && (next === undefined || end < next.start),
      );
      const origin = affected.findLast((each) => each.commit === record.commit) ?? affected.at(-1);
      const failed = record.failedLate && origin;
      return { by: { stack, start: record.start }, cause: record.cause, affected, failed };
    }),
  );
  return records.map((record): RolloutRecord => {
    if (record.outcome !== "succeeded" || record.ruledOutBy !== undefined) return record;
    const failure = bad.find(({ failed }) => failed === record);
    if (failure !== undefined) {
      const { by, cause } = failure;
      const ruledOutBy = { ...by, ...(record.partial && { wasPartial: record.partial }) };
      return { ...failLate(record, toLine(`stack ${by.stack}: ${cause}`)), ruledOutBy };
    }
    const { by } = bad.find(({ affected }) => affected.includes(record)) ?? {};
    return by && isGoodRollout(record) ? { ...record, partial: true, ruledOutBy: by } : record;
  });
}

/** New inputs may repair a commit, and the doubt about a stack's newest rollout may still end. */
function isRuledOut(record: RolloutRecord, next: RolloutRecord | undefined): boolean {
  const { doubt, failedLate, trigger } = record;
  if (trigger === "inputs" || (next?.trigger === "inputs" && isGoodRollout(next))) return false;
  return failedLate === true || (doubt !== undefined && next !== undefined);
}
