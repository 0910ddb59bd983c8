import { dequal } from "dequal";
import { preciseTime } from "../../model/base/period.ts";
import type { ChildRollout } from "../../report/history/children.ts";
import type { RolloutProgress } from "../../report/history/observation.ts";
import { endRolloutIfDoneOrFailed, toCauseLine } from "../../report/history/transitions.ts";
import { recoveryMsOf } from "../../rollout/crashes/streak.ts";
import { CHECK_FAILED } from "../../rollout/verdict.ts";
import { mayHaveFailed } from "../../state/records/rollout-history.ts";
import type {
  RolloutWatch,
  Stall,
  WatchedCheck,
  WatchedFault,
} from "../../state/status/judgement.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { isSettled } from "../../state/status/status-predicates.ts";
import { withBlamedCommits } from "./blamed-commits.ts";
import { advanceChecks, describeChecks, findUnobservedSince } from "./checks.ts";
import { advanceDoubts, listStalledFaults, withoutFailure } from "./doubts.ts";
import { checkIdOf, isDoubtful, weighForRollout } from "./faults.ts";
import { advanceHealthyTime, listCrashPauses } from "./healthy-time.ts";
import {
  findLateFailure,
  type LateFailure,
  withChildJudgements,
  withLateFailure,
  withoutChildJudgements,
} from "./late-failure.ts";
import type { RolloutObservation } from "./observation.ts";
import { advanceStalls, type UnreadyPart } from "./stalls.ts";
import { findDeadline } from "./waiting.ts";
import { watchReactions } from "./watch.ts";
import {
  advanceWorkloads,
  describeCheckCause,
  findUnproven,
  listStableTimes,
} from "./workloads.ts";

type Records = readonly RolloutRecord[];

/** Neither another stack's recovery nor an old pod that stays ready brings a pass of this one. */
const DOUBT_POLL_MS = 15_000;

export interface FamilyObservation extends RolloutObservation {
  /** Of the stack and the children that the newest rollout changes. Absent if that rollout cannot end now. */
  readonly progress: (RolloutProgress & { readonly isPartial: boolean }) | undefined;
  /** May be empty while all of them are in sync, and none has ruled out a rollout. */
  readonly descendants: readonly ChildRollout[];
  readonly mask: (text: string) => string;
}

/**
 * Judges a stack's newest rollout by one more observation. It alone decides whether a rollout has
 * succeeded or failed, and for how long it has been healthy or stalled.
 * @param records Newest first, after `advanceFaults`. The same array is returned if nothing changes.
 */
export function advanceRollout(records: Records, observation: FamilyObservation): Records {
  const [stored, ...older] = withoutChildJudgements(records, observation.descendants);
  if (stored === undefined) return records;
  const { descendants, mask, nowMs, progress } = observation;
  const unobservedSinceMs = findUnobservedSince(stored, observation);
  const watch = stored.watch && advanceWatch({ ...stored, watch: stored.watch }, observation);
  const watched = { ...stored, ...(watch && { watch }) };
  const late = findLateFailure(watched, observation);
  const now = preciseTime(nowMs);
  const current = [watched, ...older];
  const ending = findEnding(progress, late, hasNewHolds(stored, watched));
  const ended = ending ? endRolloutIfDoneOrFailed(current, { ...ending, now }, mask) : current;
  const [newest = watched, ...earlier] = withChildJudgements(
    withLateFailure(ended, late, observation),
    descendants,
    (text) => toCauseLine(text, mask),
  );
  const {
    healthy: _,
    interruption: __,
    stalls: ___,
    ...rest
  } = withEndTimes(newest, late, observation);
  const stalls = mayHaveFailed(newest, earlier) ? findStalls(newest, observation) : [];
  const judged = { ...rest, ...(stalls.length > 0 && { stalls: [...stalls] }) };
  const { healthy, interruption } = stored;
  const before = { ...judged, ...(healthy && { healthy }), ...(interruption && { interruption }) };
  const timed = [
    { ...judged, ...advanceHealthyTime(before, observation, unobservedSinceMs) },
    ...earlier,
  ];
  const doubts = listStalledFaults(judged.watch, observation).filter(isDoubtful);
  const isCleared = judged.outcome === "failed" && stored.stalls && stalls.length === 0;
  const doubted = advanceDoubts(
    isCleared && doubts.length > 0 ? withoutFailure(timed, doubts) : timed,
    observation,
  );
  const rejected = observation.status.refusals.map(({ id }) => id).filter((id) => id !== "");
  const next = withBlamedCommits(doubted, records, { ...observation, rejected });
  return dequal(next, records) ? records : next;
}

function findEnding(
  progress: FamilyObservation["progress"],
  late: LateFailure | undefined,
  isOutdated: boolean,
): RolloutProgress | undefined {
  if (late !== undefined) return { isDone: false, cause: late.cause, held: progress?.held ?? [] };
  return isOutdated ? undefined : progress;
}

/** Whether a workload or check has begun to hold the rollout since the pass was planned. */
function hasNewHolds(before: RolloutRecord, after: RolloutRecord): boolean {
  const known = new Set(listHolds(before));
  return listHolds(after).some((each) => !known.has(each));
}

function listHolds(record: RolloutRecord): readonly string[] {
  const checks = describeChecks(record).flatMap(({ holds, name }) => (holds ? name : []));
  return [...findUnproven(record).keys(), ...checks];
}

function advanceWatch(
  record: RolloutRecord & { readonly watch: RolloutWatch },
  observation: RolloutObservation,
): RolloutWatch {
  const { notable } = observation;
  // The commit's own pods will soon be up or fail, so the checks wait for them.
  const awaited = (record.watch.faults ?? []).filter(({ blame }) => blame === "commit");
  const isStackUp = [...notable.values()].every(
    (each) =>
      each.mode === "observe" ||
      isSettled(each) ||
      (weighForRollout(each, record.watch) === "unrelated" &&
        !awaited.some(({ id }) => id === each.id)),
  );
  const widened = watchReactions(record, observation);
  const { checks: _, checkedAt: __, ...rest } = widened;
  const watch = {
    ...rest,
    ...advanceChecks({ ...record, watch: widened }, observation, isStackUp),
  };
  const workloads = advanceWorkloads(watch, observation, findUnobservedSince(record, observation));
  return { ...watch, workloads: [...workloads] };
}

/** Starts `onFailure.within` for the workloads. After a late failure, it starts again with the recovery. */
function withEndTimes(
  record: RolloutRecord,
  late: LateFailure | undefined,
  { notable, nowMs }: RolloutObservation,
): RolloutRecord {
  const { outcome, watch } = record;
  if (watch === undefined) return record;
  const workloads = watch.workloads.map((workload) => {
    if (late?.failures.some(({ id }) => id === workload.id) === true) {
      const { endedAt: _, ...rest } = workload;
      const crashes = notable.get(workload.id)?.crashes;
      const loop = crashes?.isLoop && { lastAt: crashes.lastAt, recoveryMs: recoveryMsOf(crashes) };
      return { ...rest, ...(loop && { loop }) };
    }
    // A parent's rollout may succeed for its children while its own workloads are still unproven.
    const isProven = workload.stableForMs === undefined || workload.isStable === true;
    return outcome === "succeeded" && isProven && workload.endedAt === undefined
      ? { ...workload, endedAt: preciseTime(nowMs) }
      : workload;
  });
  return { ...record, watch: { ...watch, workloads } };
}

/** Only the stack's own objects and checks count, so that a parent is not rolled back for a child. */
function findStalls(record: RolloutRecord, observation: FamilyObservation): readonly Stall[] {
  const { mask, notable, nowMs, rules, status } = observation;
  const isPastDeadline = nowMs >= Date.parse(record.start) + rules.progressDeadlineMs;
  const reason = isPastDeadline ? "ProgressDeadlineExceeded" : "HealthCheckFailed";
  function counts(object: ObjectStatus): boolean {
    const isOwn = object.phase !== "Ready" && object.mode !== "observe";
    return isOwn && weighForRollout(object, record.watch) === "blamed";
  }
  const checks = (record.watch?.checks ?? []).filter(
    ({ object, state }) => !object && state !== "passing",
  );
  const unready: readonly UnreadyPart[] = [
    ...[...notable.values()].filter(counts).map((each) => asUnreadyPart(each, record.watch)),
    ...(status.healthChecks ?? []).map(({ isProgressing, message, target }) => ({
      id: target,
      phase: phaseOf(!isProgressing),
      cause: { pod: "", reason, message },
    })),
    ...checks.map((check) => ({
      id: checkIdOf(check),
      phase: phaseOf(isFailingNow(check)),
      cause: { pod: "", reason: CHECK_FAILED, message: describeCheckCause(check) },
    })),
  ];
  const masked = unready.map(({ cause, ...rest }) => ({
    ...rest,
    ...(cause && { cause: { ...cause, message: mask(cause.message) } }),
  }));
  // Pods that are ready have ended their stall, even if the workload must still prove itself.
  const open = (record.stalls ?? []).filter(
    (each) => each.reason === CHECK_FAILED || !observation.unproven.has(each.id),
  );
  return advanceStalls(open, masked, nowMs);
}

/** Only the time for which the commit has kept an object down counts towards `onFailure.after`. */
function asUnreadyPart(object: ObjectStatus, watch: RolloutWatch | undefined): UnreadyPart {
  const { cause, id, outage } = object;
  if (cause?.reason === CHECK_FAILED) {
    const isDown = watch?.checks?.some((each) => each.object === id && isFailingNow(each));
    return { ...object, phase: phaseOf(isDown === true) };
  }
  const { excusedMs, rollout } = watch?.faults?.find((each) => each.id === id) ?? {};
  const part = {
    ...object,
    ...(rollout !== undefined && { rollout }),
    ...(excusedMs !== undefined && { wasExcused: true as const }),
  };
  if (outage === undefined || outage.symptom === "cannot-start") return part;
  const from = preciseTime(Date.parse(outage.down.from) + (excusedMs ?? 0));
  return { ...part, down: { ...outage.down, from } };
}

/** A failed check that has begun to pass again is not. */
function isFailingNow({ state, streak }: WatchedCheck): boolean {
  return state === "failed" && streak === 0;
}

function phaseOf(isStalled: boolean): ObjectStatus["phase"] {
  return isStalled ? "Stalled" : "ApplyingChanges";
}

/** When the judgement may change although nothing else does. */
export function findNextJudgementTime(
  record: RolloutRecord | undefined,
  observation: RolloutObservation,
): number | undefined {
  if (record?.watch === undefined) return undefined;
  const { nowMs, rules } = observation;
  const { checks = [], faults = [], workloads } = record.watch;
  const endTimes = checks.map(
    ({ object }) => workloads.find(({ id }) => id === object)?.endedAt ?? record.end,
  );
  const timesMs = [
    ...listStableTimes(record.watch),
    ...(faults.some((each) => awaitsEvidence(each, observation)) ? [nowMs + DOUBT_POLL_MS] : []),
    ...faults.map(({ dueAt = "" }) => Date.parse(dueAt)),
    ...workloads.flatMap((each) =>
      faults.some(({ id }) => id === each.id) ? findDeadline(each, rules) : [],
    ),
    ...listCrashPauses(record, observation),
    ...endTimes.map((end = "") => Date.parse(end) + rules.withinMs + 1),
  ].filter((atMs) => atMs > nowMs);
  return timesMs.length === 0 ? undefined : Math.min(...timesMs);
}

function awaitsEvidence(
  { blame, commit, id, object }: WatchedFault,
  { podsOf }: RolloutObservation,
): boolean {
  if (commit === undefined) return false;
  return object !== undefined || blame === "unknown" || podsOf(id) === "replaced";
}

/** Whether the planner and the status read the same from both records. */
export function isSameForPlanAndStatus(
  a: RolloutRecord | undefined,
  b: RolloutRecord | undefined,
): boolean {
  const [before, after] = [a, b].map((record) => [
    findUnproven(record),
    describeChecks(record),
    record?.watch?.faults,
    record?.doubt,
  ]);
  return dequal(before, after);
}
