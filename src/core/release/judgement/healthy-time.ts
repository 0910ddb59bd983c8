import { pausePeriod, runPeriod } from "../../model/base/period.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import { hasRelapsed, RELAPSE_MS } from "../../rollout/crashes/outage.ts";
import type { CrashStatus } from "../../rollout/crashes/status.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { isIdle, type RolloutObservation } from "./observation.ts";
import { describeCheckCause } from "./workloads.ts";

/** The longest that a crash pauses the healthy time. */
const CRASH_PAUSE_MS_MAX = 600_000;

/** Only a sign that the release is unhealthy starts its healthy time again. All else at most pauses it. */
export function advanceHealthyTime(
  record: RolloutRecord,
  observation: RolloutObservation,
  unobservedSinceMs: number | undefined,
): Pick<RolloutRecord, "healthy" | "interruption"> {
  const { health, nowMs } = observation;
  const found = findInterruption(record, observation);
  // The same crashes are seen again for as long as they count.
  const isNew = found !== undefined && (found.lasts || found.text !== record.interruption);
  const interruption = isNew && record.healthy ? found.text : record.interruption;
  const kept = isNew ? undefined : record.healthy;
  const observed = unobservedSinceMs ? pausePeriod(kept, unobservedSinceMs) : kept;
  const isPaused = health === "unhealthy" || provesNothing(record, observation);
  const unpaused = health === "healthy" && !isNew ? runPeriod(observed, nowMs) : observed;
  const healthy = isPaused ? pausePeriod(observed, nowMs) : unpaused;
  const text = isNew && !found.lasts ? found.text : interruption;
  return { ...(healthy && { healthy }), ...(text !== undefined && { interruption: text }) };
}

/** Whether a changed workload has lost its pods, or may be about to fail again. */
function provesNothing(record: RolloutRecord, observation: RolloutObservation): boolean {
  const { workloads = [] } = record.watch ?? {};
  return (
    workloads.some(isIdle) ||
    listCrashPauses(record, observation).some((atMs) => atMs > observation.nowMs)
  );
}

/** For a stack that is not judged at present, such as a suspended one. */
export function pauseHealthyTime(
  records: readonly RolloutRecord[],
  nowMs: number,
): readonly RolloutRecord[] {
  const [newest, ...older] = records;
  const healthy = pausePeriod(newest?.healthy, nowMs);
  return newest && healthy && healthy !== newest.healthy
    ? [{ ...newest, healthy }, ...older]
    : records;
}

function findInterruption(
  record: RolloutRecord,
  observation: RolloutObservation,
): { readonly text: string; readonly lasts: boolean } | undefined {
  const { notable, rules, status } = observation;
  const { watch } = record;
  if (record.outcome === "failed" && record.stalls !== undefined) {
    return { text: record.cause ?? "it failed", lasts: true };
  }
  const stalled = [...notable.values()].find(
    (object) =>
      object.phase === "Stalled" &&
      !isFailingToStart(object) &&
      (watch?.workloads.some(({ id }) => id === object.id) ?? true),
  );
  if (stalled !== undefined) return { text: `${stalled.id} stalled`, lasts: true };
  const unmet = status.healthChecks?.find(({ isProgressing }) => !isProgressing);
  if (unmet !== undefined) return { text: `${unmet.target} was not healthy`, lasts: true };
  const check = watch?.checks?.find(
    ({ name, state, streak }) =>
      state === "failing" &&
      rules.checks.some((rule) => rule.name === name && streak >= rule.failures),
  );
  if (check !== undefined) return { text: describeCheckCause(check), lasts: true };
  const [id, crashes] = listCrashes(record, observation).find(([, { count }]) => count > 1) ?? [];
  return (
    crashes && {
      text: `${id} crashed again at ${timeText(formatTime(Date.parse(crashes.lastAt)))}`,
      lasts: false,
    }
  );
}

/** A pod that has not been ready yet, as after a scale-up, may only be waiting for a dependency. */
function isFailingToStart({ cause, crashes }: ObjectStatus): boolean {
  return cause?.reason === "CrashLoopBackOff" && crashes?.isLoop !== true;
}

/** One crash may be the first of a loop, so the time waits until the container has outlived that run. */
export function listCrashPauses(
  record: RolloutRecord,
  observation: RolloutObservation,
): readonly number[] {
  const relapses = (record.watch?.workloads ?? []).flatMap(({ hasNewPods, id, wasCrashing }) => {
    const { crashes, outage } = observation.notable.get(id) ?? {};
    if (!hasNewPods || outage === undefined) return [];
    const isFlapping = outage.symptom === "unready" && hasRelapsed(outage);
    // The crashed pod is gone, and with it the length of its run.
    const isReplaced = outage.symptom === "crashes" && crashes === undefined && !wasCrashing;
    return isFlapping || isReplaced ? Date.parse(outage.lastAt) + RELAPSE_MS : [];
  });
  return [...relapses, ...listCrashes(record, observation).map(([, each]) => outlivedAtMs(each))];
}

/** When a container has stayed up for long enough that its crashes do not look like a loop. */
export function outlivedAtMs({ lastAt, longestRunMs }: CrashStatus): number {
  return Date.parse(lastAt) + Math.min(2 * longestRunMs, CRASH_PAUSE_MS_MAX);
}

/** The crashes of the pods that the rollout started. */
function listCrashes(
  { watch }: RolloutRecord,
  { notable }: RolloutObservation,
): readonly (readonly [string, CrashStatus])[] {
  return (watch?.workloads ?? []).flatMap(({ hasNewPods, id, wasCrashing }) => {
    const crashes = notable.get(id)?.crashes;
    return crashes && hasNewPods && !wasCrashing ? [[id, crashes] as const] : [];
  });
}
