import { isGoodRollout, type RolloutRecord } from "../../report/documents/rollout-record.ts";
import type { ChildRollout } from "../../report/history/children.ts";
import { describeStall } from "../../report/messages/blockers.ts";
import { CHECK_FAILED } from "../../rollout/verdict.ts";
import { isFailingWorkload, weighForRollout } from "./faults.ts";
import type { RolloutObservation } from "./observation.ts";
import { describeCheckCause } from "./workloads.ts";

type Records = readonly RolloutRecord[];

export interface LateFailure {
  /** The number of the oldest rollout that contains the bad change. */
  readonly rollout: number;
  readonly cause: string;
  /** The workloads that are to blame. */
  readonly ids: readonly string[];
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
  if (first !== undefined) return { ...first, ids: failures.map(({ id }) => id) };
  const check = watch?.checks?.find(({ object, state }) => !object && state === "failed");
  return check && { rollout: number, cause: describeCheckCause(check), ids: [] };
}

export function failLate(record: RolloutRecord, cause: string): RolloutRecord {
  if (record.outcome !== "succeeded") return record;
  const { partial: _, ...rest } = record;
  return { ...rest, outcome: "failed", failedLate: true, cause };
}

/**
 * Applies the late failures of descendants to a parent's good rollouts. The one that made the change
 * has failed. Later ones contain the change, so a rollback must not return to them either.
 */
export function withLateChildFailures(
  records: Records,
  descendants: readonly ChildRollout[],
  toLine: (text: string) => string,
): Records {
  let next = records;
  for (const { hasOwnSource, name, records: childRecords } of descendants) {
    if (hasOwnSource === true) continue;
    for (const [index, record] of childRecords.entries()) {
      const { cause, commit, failedLate, start } = record;
      if (!isRuledOut(record, index)) continue;
      const replacedAt = childRecords[index - 1]?.start;
      const affected = next.filter(
        ({ end = "" }) => end >= start && (replacedAt === undefined || end < replacedAt),
      );
      const origin = affected.findLast((each) => each.commit === commit) ?? affected.at(-1);
      if (!affected.some(isGoodRollout)) continue;
      next = next.map((each) => {
        if (!affected.includes(each) || !isGoodRollout(each)) return each;
        if (each !== origin || failedLate !== true) return { ...each, partial: true };
        return failLate(each, toLine(`stack ${name}: ${cause}`));
      });
    }
  }
  return next;
}

/** The doubt about a stack's newest rollout may still end. */
function isRuledOut({ doubt, failedLate, trigger }: RolloutRecord, index: number): boolean {
  return trigger !== "inputs" && (failedLate === true || (doubt !== undefined && index > 0));
}
