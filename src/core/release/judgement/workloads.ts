import { lengthOf, pausePeriod, preciseTime, runPeriod } from "../../model/base/period.ts";
import { settingDurationText } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import { isScaledToZero } from "../../rollout/crashes/runs.ts";
import { CHECK_FAILED, failed, type Verdict, waiting } from "../../rollout/verdict.ts";
import type { RolloutWatch, WatchedCheck, WatchedWorkload } from "../../state/status/judgement.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { CHECK_STATES } from "../../state/wording/checks.ts";
import { holdsRollout } from "./checks.ts";
import { isCustomResource } from "./kinds.ts";
import { isIdle, isUp, isWithin, type RolloutObservation } from "./observation.ts";

/** The longest that a workload without pods keeps its times from running. */
const IDLE_MS_MAX = 86_400_000;

/** Measures for how long each changed workload has stayed up with its checks passing. */
export function advanceWorkloads(
  { checks = [], workloads: all }: RolloutWatch,
  observation: RolloutObservation,
  unobservedSinceMs: number | undefined,
): readonly WatchedWorkload[] {
  const workloads = all.map((each) => followIdleTime(each, observation));
  // A large rollout leaves hundreds of workloads in the list for hours, with nothing left to measure.
  if (checks.length === 0 && !workloads.some((each) => each.loop || isUnproven(each))) {
    return workloads;
  }
  return workloads.flatMap((stored) => {
    const own = checks.filter(({ object }) => object === stored.id);
    // A check may have been configured after the workload was written.
    const isChecked = own.length > 0 && stored.stableForMs === undefined;
    const workload = followLoop({ ...stored, ...(isChecked && { stableForMs: 0 }) }, observation);
    if (own.some(({ state }) => state === "failed")) {
      const { endedAt: _, isStable: __, up: ___, ...rest } = workload;
      return rest;
    }
    if (!isUnproven(workload)) return workload;
    const phase = observation.status.objects.find(({ id }) => id === workload.id)?.phase;
    if (phase === undefined || phase === "Skipped") return [];
    const up = unobservedSinceMs ? pausePeriod(workload.up, unobservedSinceMs) : workload.up;
    return measure({ ...workload, ...(up && { up }) }, own, observation);
  });
}

/** Time without pods proves nothing, so `onFailure.within` goes on only once they are back. */
function followIdleTime(
  workload: WatchedWorkload,
  observation: RolloutObservation,
): WatchedWorkload {
  const { changedAt, endedAt, id } = workload;
  const { nowMs, rules } = observation;
  if (changedAt === undefined) return workload;
  const isTooOld = nowMs > Date.parse(changedAt) + IDLE_MS_MAX;
  const isZero = isScaledToZero(observation.rolloutOf(id));
  if (workload.idleSince === undefined) {
    const begins =
      isZero && (endedAt === undefined || isWithin(nowMs, endedAt, rules)) && !isTooOld;
    return begins ? { ...workload, idleSince: preciseTime(nowMs) } : workload;
  }
  const { idleSince, ...rest } = workload;
  if (isZero && !isTooOld) return workload;
  if (isTooOld || endedAt === undefined) return rest;
  const usedMs = Math.max(0, Date.parse(idleSince) - Date.parse(endedAt));
  return { ...rest, endedAt: preciseTime(nowMs - usedMs) };
}

/** A new pod starts without crashes. So if a loop ends with its pod, the next one must stay up as long. */
function followLoop(workload: WatchedWorkload, observation: RolloutObservation): WatchedWorkload {
  const { loop, ...rest } = workload;
  const { notable, nowMs } = observation;
  if (loop === undefined || notable.get(rest.id)?.crashes?.isLoop === true) return workload;
  const hasRecovered =
    isUp(rest.id, observation) && nowMs >= Date.parse(loop.lastAt) + loop.recoveryMs;
  if (hasRecovered) return rest;
  const { isStable: _, up: __, ...unproven } = rest;
  if ((rest.stableForMs ?? 0) >= loop.recoveryMs) return unproven;
  return { ...unproven, stableForMs: loop.recoveryMs, followsLoop: true };
}

export function isUnproven({ isStable, stableForMs }: WatchedWorkload): boolean {
  return stableForMs !== undefined && isStable !== true;
}

function measure(
  { up: previous, ...stored }: WatchedWorkload,
  checks: readonly WatchedCheck[],
  observation: RolloutObservation,
): WatchedWorkload {
  const { answered, notable, nowMs } = observation;
  const { id, stableForMs = 0 } = stored;
  const lastAt = findLastFailure(notable.get(id));
  // Times are only compared with each other, because the node's clock may differ from the agent's.
  const hasCrashed = lastAt !== undefined && lastAt > (stored.crashedAt ?? "");
  const workload = { ...stored, ...(hasCrashed && { crashedAt: lastAt }) };
  const isDown = !isUp(id, observation);
  const isBroken = hasCrashed || startsAgain(stored, checks, isDown);
  const kept = isBroken ? undefined : previous;
  if (isDown || isIdle(stored) || checks.some(holdsRollout)) {
    const up = pausePeriod(kept, nowMs);
    return { ...workload, ...(up && { up }) };
  }
  // Whether a new custom resource is a workload shows only once it is ready.
  const runsNothing = checks.length === 0 && hasNoPods(id, observation);
  const hasLasted =
    lengthOf(kept, nowMs) >= stableForMs && checks.every(({ name }) => answered.has(name));
  return hasLasted || runsNothing
    ? { ...workload, isStable: true }
    : { ...workload, up: runPeriod(kept, nowMs) };
}

/** The short runs of several pods must not add up for a release that has already crashed. */
function startsAgain(
  { crashedAt }: Pick<WatchedWorkload, "crashedAt">,
  checks: readonly WatchedCheck[],
  isDown: boolean,
): boolean {
  return (isDown && crashedAt !== undefined) || checks.some(({ state }) => state === "failing");
}

/** When a pod that had been ready last crashed, was evicted or became unready. */
function findLastFailure(object: ObjectStatus | undefined): string | undefined {
  const { crashes, outage } = object ?? {};
  return outage?.symptom === "unready" ? outage.lastAt : crashes?.lastAt;
}

function hasNoPods(id: string, { podsOf }: RolloutObservation): boolean {
  return isCustomResource(id) && podsOf(id) === "none";
}

/** When each workload that is up will have been so for long enough. */
export function listStableTimes({ workloads }: RolloutWatch): readonly number[] {
  return workloads
    .filter(isProving)
    .flatMap(({ stableForMs = 0, up }) => (up ? Date.parse(up.from) + stableForMs : []));
}

/** The ids of the workloads whose time for `stableFor` is running. */
export function listProving(record: RolloutRecord | undefined): readonly string[] {
  return (record?.watch?.workloads ?? []).filter(isProving).map(({ id }) => id);
}

function isProving({ up }: WatchedWorkload): boolean {
  return up !== undefined && up.to === undefined;
}

/** Why workloads have not rolled out, even if they are ready, by their ids. */
export function findUnproven(record: RolloutRecord | undefined): ReadonlyMap<string, Verdict> {
  const { checks = [], workloads = [] } = record?.watch ?? {};
  return new Map(
    workloads.filter(isUnproven).map((workload) => {
      const holding = checks.filter((each) => each.object === workload.id && holdsRollout(each));
      const check = holding.find(({ state }) => state === "failed") ?? holding[0];
      return [workload.id, check ? verdictOfCheck(check) : verdictOfWait(workload)];
    }),
  );
}

/** The cause of a stall or a hold. */
export function describeCheckCause({
  message,
  name,
  state,
}: Pick<WatchedCheck, "message" | "name" | "state">): string {
  return `metric check ${name} ${CHECK_STATES[state].words}: ${message}`;
}

function verdictOfCheck(check: WatchedCheck): Verdict {
  const message = describeCheckCause(check);
  return check.state === "failed"
    ? failed(message, { pod: "", reason: CHECK_FAILED, message })
    : waiting("NotStable", message);
}

function verdictOfWait({ followsLoop, idleSince, stableForMs = 0, up }: WatchedWorkload): Verdict {
  const length = settingDurationText(stableForMs);
  const isRunning = up !== undefined && up.to === undefined;
  const pause = idleSince === undefined ? "" : ", and has no pods";
  const until = isRunning
    ? `, until ${timeText(formatTime(Date.parse(up.from) + stableForMs))}`
    : pause;
  const reason = followsLoop ? "after its crash loop" : "(stableFor)";
  return waiting("NotStable", `it must stay up for ${length} ${reason}${until}`);
}
