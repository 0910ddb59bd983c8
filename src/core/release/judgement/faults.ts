import { dequal } from "dequal";
import { lengthOf } from "../../model/base/period.ts";
import { formatTime } from "../../model/base/time.ts";
import type { RolloutBlame } from "../../report/history/observation.ts";
import { RELAPSE_MS } from "../../rollout/crashes/outage.ts";
import { listRuns } from "../../rollout/crashes/runs.ts";
import { START_ERRORS } from "../../rollout/pods/containers.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { CHECK_FAILED } from "../../rollout/verdict.ts";
import type {
  FaultStatus,
  RolloutWatch,
  WatchedCheck,
  WatchedFault,
  WatchedWorkload,
} from "../../state/status/judgement.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { findBlame, type Incident, isStillDown, SKEW_MS, type Suspect } from "./blame.ts";
import {
  type Bystander,
  findEarlierWellTime,
  listFailingOldPods,
  type Nearby,
  onsetsOf,
} from "./bystanders.ts";
import { mayRunPods } from "./kinds.ts";
import type { RolloutObservation } from "./observation.ts";
import { listSourceChanges, listTemplateEdits } from "./source-changes.ts";
import { findKeptChange, findSuspect, type JudgedHistory, suspectOf } from "./suspects.ts";
import { conclude, openTrial, type Trial } from "./trial.ts";
import { findWait, lacksRoom } from "./waiting.ts";

/** The most workloads whose blame is kept. Further ones fail no rollout. */
const FAULTS_MAX = 20;
const CALLS_MAX = 10;
/** For how long after its recovery a dependency may still refuse requests. */
const SETTLING_MS = 30_000;
/** After this long, a container has had its next start whatever its back-off. */
const RETRIED_MS = 600_000;
/** Without a readiness probe, even the runs of a container that exits at once add up to some seconds. */
const RECURS_MS = 15_000;
/** The kubelet marks a pod as unready up to this long after an exit. */
const EXIT_SHOWS_MS = 10_000;

type Records = readonly RolloutRecord[];

/** Stores whose fault each trouble is. The same array is returned if nothing changes. */
export function advanceFaults(records: Records, observation: RolloutObservation): Records {
  const [newest, ...earlier] = records;
  if (newest?.watch === undefined) return records;
  const { faults: previous = [], ...rest } = newest.watch;
  const history = {
    records: [newest, ...earlier],
    watch: newest.watch,
    log: observation.log,
  } as const;
  const found = [
    ...listTroubled(newest.watch, observation).flatMap(
      (each) => judgeWorkload(each, history, observation) ?? [],
    ),
    ...(rest.checks ?? []).flatMap((each) => judgeCheck(each, history, observation) ?? []),
  ];
  // New pods may be up for a moment, and must not lose the excuse of the old ones.
  const kept = previous.filter(
    ({ id, object }) =>
      object !== undefined &&
      found.every((each) => each.id !== id) &&
      rest.workloads.some((each) => each.id === id) &&
      isStillDown(object, observation.bystandersOf([id]).bystanders),
  );
  const faults = [...found, ...kept.slice(0, Math.max(0, FAULTS_MAX - found.length))];
  if (dequal(faults, previous)) return records;
  return [{ ...newest, watch: { ...rest, ...(faults.length > 0 && { faults }) } }, ...earlier];
}

/** The workloads whose blame is asked for, those of a recent change first. */
export function listTroubled(
  { workloads }: RolloutWatch,
  { notable, status }: Pick<RolloutObservation, "notable" | "status">,
): readonly ObjectStatus[] {
  if (notable.size === 0) return [];
  const watched = new Set(workloads.map(({ id }) => id));
  const refused = new Set(status.refusals.map(({ id }) => id));
  return [...notable.values()]
    .filter((object) => {
      const { cause, id, mode, outage, phase, standstill } = object;
      if (mode === "observe" || !mayRunPods(id) || refused.has(id)) return false;
      if (outage !== undefined) return true;
      if (phase !== "Stalled") return standstill !== undefined && watched.has(id);
      return cause?.reason !== CHECK_FAILED && (watched.has(id) || isAboutPods(object));
    })
    .toSorted((a, b) => rankOf(a, watched) - rankOf(b, watched))
    .slice(0, FAULTS_MAX);
}

function rankOf({ id, phase }: ObjectStatus, watched: ReadonlySet<string>): number {
  return (watched.has(id) ? 0 : 2) + (phase === "Stalled" ? 0 : 1);
}

/** Otherwise a rejected write or its operator says that it is stalled. */
function isAboutPods(object: ObjectStatus): boolean {
  return Boolean(object.cause?.pod) || object.crashes?.isLoop === true || lacksRoom(object);
}

function judgeWorkload(
  object: ObjectStatus,
  history: JudgedHistory,
  observation: RolloutObservation,
): WatchedFault | undefined {
  const { id, outage, phase } = object;
  const { nowMs, rules } = observation;
  const { watch } = history;
  const suspect = findSuspect(object, history, rules);
  const workload = watch.workloads.find((each) => each.id === id);
  const previous = watch.faults?.find((each) => each.id === id);
  const symptoms = describeSymptoms(object, suspect?.changedAtMs ?? nowMs);
  const trial = openTrial({ suspect, previous, onsetsMs: symptoms.onsetsMs }, observation);
  const wait = findWait(object, workload, observation);
  if (wait !== undefined) return conclude({ id, ...wait }, trial);
  const firstExit = findFirstExit(observation.rolloutOf(id), trial);
  const { calls, ...evidence } = gatherEvidence(id, suspect, history, observation);
  const answer = findBlame({
    ...symptoms,
    ...trial,
    ...evidence,
    firstExit,
    unreadNamespaces: observation.unreadNamespacesOf(id),
    hasFailedSince: (atMs) => hasFailedSince(object, atMs, nowMs),
  });
  const excuse = answer.blame === "commit" ? findExcusedTime(object, previous, nowMs) : {};
  // A rollout that is only slow needs no entry, unless something else may be the reason.
  const isOnlySlow = outage === undefined && phase !== "Stalled";
  if (isOnlySlow && (answer.object ?? excuse.excusedMs) === undefined) return undefined;
  const order = firstExit !== undefined && { firstExit };
  const called = calls.length > 0 && { calls: calls.slice(0, CALLS_MAX) };
  return conclude({ id, ...answer, ...excuse, ...order, ...called }, trial);
}

/** What has happened to a workload's earlier pods, to what it reads, and around it. */
function gatherEvidence(
  id: string,
  suspect: Suspect | undefined,
  { records, watch }: JudgedHistory,
  observation: RolloutObservation,
): Nearby & Pick<Incident, "earlierReadySinceMs" | "sourceChanges"> {
  const { bystandersOf, nowMs, rolloutOf, rules, sourcesOf } = observation;
  const rollout = rolloutOf(id);
  const workload = watch.workloads.find((each) => each.id === id);
  const { bystanders, ...nearby } = bystandersOf([id]);
  return {
    earlierReadySinceMs:
      suspect && findEarlierWellTime(rollout, suspect.changedAtMs - SKEW_MS, nowMs),
    bystanders: [...bystanders, ...listOldPodsAsEvidence(workload, records, observation)],
    ...nearby,
    sourceChanges: [
      ...listSourceChanges(rollout, sourcesOf(id), suspect, records),
      ...listTemplateEdits(rollout?.object, rules.manager, { suspect, records }),
    ],
  };
}

/** Old pods are evidence only if their release ran well, and nothing that they read has changed. */
function listOldPodsAsEvidence(
  workload: WatchedWorkload | undefined,
  records: Records,
  { rolloutOf }: RolloutObservation,
): readonly Bystander[] {
  if (workload?.changedAt === undefined || workload.source !== undefined) return [];
  const previous = records.find(({ number }) => number === workload.rollout - 1);
  if (previous?.outcome !== "succeeded" || previous.doubt !== undefined) return [];
  return listFailingOldPods(rolloutOf(workload.id), Date.parse(workload.changedAt));
}

/** @param changedAtMs Stands in for the onset of pods that have never been ready. */
function describeSymptoms(
  object: ObjectStatus,
  changedAtMs: number,
): Pick<
  Incident,
  "containers" | "exited" | "isDown" | "isStartError" | "looksCutOff" | "onsetsMs" | "wasReady"
> {
  const { cause: { container, reason = "" } = {}, outage } = object;
  const onsetsMs = onsetsOf(object);
  return {
    onsetsMs: onsetsMs.length > 0 ? onsetsMs : [changedAtMs],
    wasReady: outage !== undefined && outage.symptom !== "cannot-start",
    // Each time that it was up again has moved `down.from`.
    looksCutOff: !outage || Date.parse(outage.down.from) < Date.parse(outage.since) + RECURS_MS,
    isDown: outage?.down.to === undefined,
    isStartError: START_ERRORS.has(reason),
    containers: outage?.containers ?? (container === undefined ? [] : [container]),
    exited: outage === undefined || outage.symptom === "unready" ? [] : outage.containers,
  };
}

/** A pod shows only the last exit of each container, so the order that was first seen holds. */
function findFirstExit(
  rollout: RolloutStatus | undefined,
  { onsetsMs, previous, suspect }: Trial,
): WatchedFault["firstExit"] {
  if (rollout === undefined || suspect === undefined) return undefined;
  if (previous?.rollout === suspect.rollout && previous.firstExit !== undefined) {
    return previous.firstExit;
  }
  const sinceMs = Math.min(...onsetsMs) - EXIT_SHOWS_MS;
  const exits = listRuns(rollout)
    .flatMap(({ container, lastRun }) =>
      lastRun && lastRun.toMs >= sinceMs ? { container, ...lastRun } : [],
    )
    .toSorted((a, b) => a.toMs - b.toMs);
  const [first] = exits;
  if (first === undefined) return undefined;
  const isTie = exits.some(
    (each) => each.toMs === first.toMs && each.container !== first.container,
  );
  return { container: isTie ? "" : first.container, at: formatTime(first.toMs) };
}

/** A container that waits out its back-off has not tried again. */
function hasFailedSince({ crashes, outage }: ObjectStatus, atMs: number, nowMs: number): boolean {
  const isDown = outage?.down.to === undefined;
  if (outage === undefined || outage.symptom === "unready") {
    return isDown && nowMs >= atMs + SETTLING_MS;
  }
  const startedAtMs = Date.parse(outage.lastAt) - (crashes?.longestRunMs ?? 0);
  return startedAtMs >= atMs + SETTLING_MS || (isDown && nowMs >= atMs + RETRIED_MS);
}

function findExcusedTime(
  { outage }: ObjectStatus,
  previous: WatchedFault | undefined,
  nowMs: number,
): Pick<WatchedFault, "excusedMs"> {
  const excusedMs =
    previous && isDoubtful(previous)
      ? Math.round(lengthOf(outage?.down, nowMs))
      : previous?.excusedMs;
  return excusedMs === undefined ? {} : { excusedMs };
}

/** A rate shows an outage for minutes after its end. */
function judgeCheck(
  check: WatchedCheck,
  history: JudgedHistory,
  { bystandersOf, nowMs, results, rolloutOf, rules, sourcesOf }: RolloutObservation,
): WatchedFault | undefined {
  const { failedBefore, failures, name, object, state } = check;
  const hasFailed = results.some((each) => each.name === name && each.outcome === "failed");
  if (failedBefore === true || !(hasFailed || state === "failing" || state === "failed")) {
    return undefined;
  }
  const { records, watch } = history;
  const id = checkIdOf(check);
  const rollout = watch.workloads.find((each) => each.id === object)?.rollout;
  const suspect = suspectOf(rollout ?? records[0].number, object ?? "the stack", history, object);
  const ids = object === undefined ? [...suspect.changed] : [object];
  const onsetsMs = [failures ? Date.parse(failures.since) : nowMs];
  const previous = watch.faults?.find((each) => each.id === id);
  const trial = openTrial({ suspect, previous, onsetsMs }, { nowMs, rules });
  const incident: Incident = {
    ...trial,
    wasReady: true,
    looksCutOff: true,
    isDown: true,
    isStartError: false,
    containers: [],
    exited: [],
    hasFailedSince: (atMs) => nowMs >= atMs + RELAPSE_MS,
    ...bystandersOf(ids),
    sourceChanges: ids.flatMap((each) =>
      listSourceChanges(rolloutOf(each), sourcesOf(each), suspect, records),
    ),
  };
  return conclude({ id, ...findBlame(incident) }, trial);
}

export function checkIdOf({ name }: Pick<WatchedCheck, "name">): string {
  return `check ${name}`;
}

/** Whether a commit is a suspect, but something else may be the cause. */
export function isDoubtful({ blame, commit }: FaultStatus): boolean {
  return commit !== undefined && blame !== "commit";
}

/** Whether a workload's pods are failing, as opposed to a passing fault. */
export function isFailingWorkload({ crashes, outage }: ObjectStatus): boolean {
  return outage?.isFailing === true || crashes?.isLoop === true;
}

/** What an object that is not ready means for the newest rollout. */
export function weighForRollout(
  object: ObjectStatus,
  watch: RolloutWatch | undefined,
): RolloutBlame {
  const { cause, id, phase } = object;
  if (watch === undefined || phase !== "Stalled" || !mayRunPods(id)) return "blamed";
  const { checks = [], faults = [] } = watch;
  if (cause?.reason === CHECK_FAILED) {
    // The plan may be from before a new rollout began to ask the check again.
    const hasFailed = checks.some((each) => each.object === id && each.state === "failed");
    return hasFailed ? "blamed" : "excused";
  }
  const fault = faults.find((each) => each.id === id);
  if (!isAboutPods(object) && !(fault && isDoubtful(fault))) return "blamed";
  if (fault !== undefined) return weighFault(fault, object, watch);
  return faults.length >= FAULTS_MAX ? "excused" : "blamed";
}

function weighFault(fault: WatchedFault, object: ObjectStatus, watch: RolloutWatch): RolloutBlame {
  if (fault.commit === undefined) return "unrelated";
  const workload = watch.workloads.find(({ id }) => id === fault.id);
  const hasEnded = workload?.endedAt !== undefined;
  // What a rollback has left as it was is no fault of the rollback.
  const isKept = workload !== undefined && findKeptChange(workload, watch) !== undefined;
  if (fault.blame !== "commit" || isKept) return hasEnded ? "unrelated" : "excused";
  return !hasEnded || isFailingWorkload(object) ? "blamed" : "unrelated";
}

/** The faults that are worth showing: those of stalled workloads and failing checks. */
export function listShownFaults(
  watch: RolloutWatch | undefined,
  isStalled: (id: string) => boolean,
): readonly WatchedFault[] {
  const { checks = [], faults = [] } = watch ?? {};
  return faults.filter((fault) => {
    const check = checks.find((each) => checkIdOf(each) === fault.id);
    if (check === undefined) return isStalled(fault.id);
    return check.state === "failed" || (check.state === "failing" && isDoubtful(fault));
  });
}

/** A fault as the status shows it. */
export function describeFault(fault: WatchedFault): FaultStatus {
  const { dueAt: _, excusedMs: __, firstExit: ___, recoveredAt, rollout: ____, ...shown } = fault;
  if (recoveredAt === undefined) return shown;
  // The advice points to `object`, or else to the workload itself.
  const { evidence, object, ...rest } = shown;
  const recovery = `. Now that ${object} has recovered, Lockstep waits to see whether the failure lasts`;
  return { ...rest, recoveredAt, evidence: evidence + recovery };
}
