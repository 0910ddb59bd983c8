import { findReachable } from "../../model/base/collections.ts";
import { preciseTime } from "../../model/base/period.ts";
import { isRolloutOf } from "../../report/history/transitions.ts";
import type { RolloutWatch, WatchedFault } from "../../state/status/judgement.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { checkIdOf, isDoubtful, isFailingWorkload, listShownFaults } from "./faults.ts";
import { hasOldPodRecovered } from "./late-failure.ts";
import type { RolloutObservation } from "./observation.ts";
import { findUnprovenRollout } from "./short-runs.ts";

type Records = readonly RolloutRecord[];

/** Why the rollouts `from` one number `to` another are not known to have run well. */
interface Doubt extends NonNullable<RolloutRecord["doubt"]> {
  readonly from: number;
  readonly to: number;
}

/** Marks the rollouts that contain a change which is in doubt, and clears those that have recovered. */
export function advanceDoubts(records: Records, observation: RolloutObservation): Records {
  const [newest] = records;
  if (newest?.watch === undefined) return records;
  const { watch } = newest;
  const faults = listStalledFaults(watch, observation);
  const unproven = listReplacedUnproven(records, observation);
  const doubts = [
    ...faults.flatMap((each) => findDoubt(each, newest, observation) ?? []),
    ...listReplacedWhileFailing(records),
    ...unproven,
  ];
  const proven = records.map((record) => withoutUnprovenRuns(record, unproven));
  const next = clearUndone(proven, faults, observation).map((record): RolloutRecord => {
    const { doubt, ...rest } = record;
    const found = doubts.find(({ from, to }) => record.number >= from && record.number <= to);
    if (found !== undefined) return { ...rest, doubt: { id: found.id, reason: found.reason } };
    if (doubt === undefined) return record;
    const isOver =
      isStillJudged(doubt.id, record, newest) ||
      hasOldPodRecovered(doubt.id, record, records, observation);
    return isOver ? rest : record;
  });
  const [first = newest, ...earlier] = next;
  return newest.doubt === undefined || first.doubt !== undefined
    ? next
    : [{ ...first, watch: restartWithin(watch, newest.doubt.id, observation) }, ...earlier];
}

export function listStalledFaults(
  watch: RolloutWatch | undefined,
  { notable }: Pick<RolloutObservation, "notable">,
): readonly WatchedFault[] {
  return listShownFaults(watch, (id) => notable.get(id)?.phase === "Stalled");
}

/** Takes back the failure of the undone rollouts, if all that failed in them fails after the rollback too. */
function clearUndone(
  records: Records,
  faults: readonly WatchedFault[],
  { notable }: RolloutObservation,
): Records {
  const shared = faults.filter(({ failsInBoth, id }) => {
    const object = notable.get(id);
    return failsInBoth && object && isFailingWorkload(object);
  });
  const [newest] = records;
  if (newest === undefined || shared.length === 0) return records;
  const targetIndex = records.findIndex((each, index) => index > 0 && isRolloutOf(each, newest));
  return records.map((record, index): RolloutRecord => {
    const { cause: _, failedBy = [], failedLate, held: __, ...rest } = record;
    const ids = [...(record.stalls ?? []).map(({ id }) => id), ...failedBy];
    const [fault, ...others] = ids.map((id) => shared.find((each) => each.id === id));
    const isUndone = index > 0 && index < targetIndex && record.outcome === "failed";
    if (!isUndone || fault === undefined || others.includes(undefined)) return record;
    const doubt = { id: fault.id, reason: `${fault.id} is not ready: ${fault.evidence}` };
    return { ...rest, outcome: failedLate ? "succeeded" : "superseded", failsInBoth: true, doubt };
  });
}

function findDoubt(
  fault: WatchedFault,
  { number, trigger, watch }: RolloutRecord,
  { notable }: RolloutObservation,
): Doubt | undefined {
  const { evidence, id, rollout } = fault;
  if (rollout === undefined || findBlamedRollout(fault, watch) > rollout) return undefined;
  const all = { id, from: rollout, to: number };
  const object = notable.get(id);
  // Then the rollout that was taken back may not have been at fault either.
  const from = fault.failsInBoth && object && isFailingWorkload(object) ? rollout - 1 : rollout;
  if (isDoubtful(fault)) return { ...all, from, reason: `${id} is not ready: ${evidence}` };
  if (trigger === "rollback" && failsAtTarget(object)) {
    return { ...all, reason: `${id} fails after the rollback too` };
  }
  const { source } = watch?.workloads.find((each) => each.id === id) ?? {};
  if (source?.isReadAtStart !== true || source.rollout >= rollout) return undefined;
  const reason = `no pod of ${id} had read the change of ${source.id}, and the first ones fail`;
  return { id, from: source.rollout, to: rollout - 1, reason };
}

/** An object that a rollback keeps has not tried the earlier version. */
function failsAtTarget(object: ObjectStatus | undefined): boolean {
  return object?.outage !== undefined && object.mode !== "create-only";
}

/**
 * The rollout that is to blame for a fault, also through failing dependencies, or 0. What a bad release
 * breaks casts no doubt on the rollouts before it.
 */
function findBlamedRollout(fault: WatchedFault, watch: RolloutWatch | undefined): number {
  const { faults = [] } = watch ?? {};
  const causes = findReachable([fault], ({ object }) => faults.filter(({ id }) => id === object));
  return [...causes].find(({ blame }) => blame === "commit")?.rollout ?? 0;
}

/** The earlier rollouts that made a check fail, which has not passed since. */
function listReplacedWhileFailing([newest, ...earlier]: Records): readonly Doubt[] {
  const { blamedChecks = [], checks = [] } = newest?.watch ?? {};
  return blamedChecks.flatMap((blamed) => {
    if (!checks.some(({ failedBefore, name }) => failedBefore && name === blamed.name)) return [];
    const id = checkIdOf(blamed);
    const reason = `${id} was failing when the next rollout began`;
    return earlier
      .filter(({ number, outcome }) => number >= blamed.rollout && outcome === "succeeded")
      .map(({ number }) => ({ id, from: number, to: number, reason }));
  });
}

/** The earlier rollouts whose pods ran too briefly to show a fault like that of a failing workload. */
function listReplacedUnproven(records: Records, observation: RolloutObservation): readonly Doubt[] {
  return listStalledFaults(records[0]?.watch, observation).flatMap((fault) => {
    const { id, rollout = 0 } = fault;
    const from = findUnprovenRollout(fault, records, observation);
    const reason = `${id} was replaced before it had proved itself, and fails now`;
    return from === undefined ? [] : { id, from, to: rollout - 1, reason };
  });
}

/** A rollout notes the runs that it ends, which belong to the rollouts before it. */
function withoutUnprovenRuns(record: RolloutRecord, unproven: readonly Doubt[]): RolloutRecord {
  const { number, wellRuns = [] } = record;
  const kept = wellRuns.filter(
    (run) => !unproven.some(({ from, id }) => id === run.id && number > from),
  );
  return kept.length === wellRuns.length ? record : { ...record, wellRuns: kept };
}

/** Whether a workload still has the pods of a rollout as its current ones. */
function isStillJudged(id: string, record: RolloutRecord, newest: RolloutRecord): boolean {
  const { checks = [], workloads = [] } = newest.watch ?? {};
  const check = checks.find((each) => checkIdOf(each) === id);
  const workload = workloads.find((each) => each.id === (check?.object ?? id));
  if (record === newest || workload === undefined) return record === newest;
  const { rollout, source } = workload;
  return Math.min(rollout, source?.isReadAtStart ? source.rollout : rollout) <= record.number;
}

/** The time for which a release was in doubt has proved nothing about it. */
function restartWithin(
  watch: RolloutWatch,
  id: string,
  { nowMs }: RolloutObservation,
): RolloutWatch {
  const workloads = watch.workloads.map((each) =>
    each.id === id && each.endedAt !== undefined && each.wasCrashing !== true
      ? { ...each, endedAt: preciseTime(nowMs) }
      : each,
  );
  return { ...watch, workloads };
}

/** Takes a failure back, because evidence against the commit's blame has come after it. */
export function withoutFailure(records: Records, doubts: readonly WatchedFault[]): Records {
  const from = Math.min(...doubts.map(({ rollout = Infinity }) => rollout));
  return records.map((record, index): RolloutRecord => {
    const { cause: _, failedBy, failedLate, held: __, stalls: ___, ...rest } = record;
    if (index > 0 && (failedBy === undefined || record.number < from)) return record;
    if (failedLate === true && record.number >= from) return { ...rest, outcome: "succeeded" };
    const { end: ____, ...open } = rest;
    return { ...open, outcome: "in-progress" };
  });
}
