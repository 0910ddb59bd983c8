import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  textsAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { isConditionTrue } from "../../base/conditions.ts";
import { omitUndefined } from "../../base/fields.ts";
import { formatTimestamp, parseTimestamp } from "../../base/timestamps.ts";
import { isActive, isFinished, isReady, restartsOf } from "../pods/pod-state.ts";
import type { ClusterView } from "../runtime/controller.ts";
import { controlledObjects } from "../runtime/ownership.ts";
import { omitZero } from "../runtime/writes.ts";

/** The finalizer that keeps a finished pod until its Job has counted it. */
export const TRACKING_FINALIZER = "batch.kubernetes.io/job-tracking";

/** The inputs for reconciling one Job. */
export interface JobState {
  readonly job: JsonObject;
  readonly pods: readonly JsonObject[];
  /** The pods that are neither finished nor terminating. */
  readonly active: readonly JsonObject[];
  /** The required number of successful pods. If it is `undefined`, one successful pod is enough. */
  readonly completions: number | undefined;
  readonly parallelism: number;
  readonly backoffLimit: number;
  readonly isSuspended: boolean;
  /** The count in `status.succeeded`. */
  readonly succeeded: number;
  /** The count in `status.failed`. */
  readonly failed: number;
  /** The uids in `status.uncountedTerminatedPods`. */
  readonly uncounted: { readonly succeeded: readonly string[]; readonly failed: readonly string[] };
  readonly startedAtMs: number | undefined;
  readonly now: number;
}

export function jobState(job: JsonObject, view: ClusterView): JobState {
  const pods = controlledObjects(job, "Pod", view);
  return {
    job,
    pods,
    active: pods.filter(isActive),
    completions: numberAt(job, "spec", "completions"),
    parallelism: numberAt(job, "spec", "parallelism") ?? 1,
    backoffLimit: numberAt(job, "spec", "backoffLimit") ?? 6,
    isSuspended: valueAt(job, "spec", "suspend") === true,
    succeeded: numberAt(job, "status", "succeeded") ?? 0,
    failed: numberAt(job, "status", "failed") ?? 0,
    uncounted: { succeeded: uncountedOf(job, "succeeded"), failed: uncountedOf(job, "failed") },
    startedAtMs: parseTimestamp(textAt(job, "status", "startTime")),
    now: view.now,
  };
}

function uncountedOf(job: JsonObject, field: string): readonly string[] {
  return textsAt(job, "status", "uncountedTerminatedPods", field);
}

export function isJobFinished(job: JsonObject): boolean {
  return isConditionTrue(job, "Complete") || isConditionTrue(job, "Failed");
}

export function hasTrackingFinalizer(pod: JsonObject): boolean {
  return listAt(pod, "metadata", "finalizers").includes(TRACKING_FINALIZER);
}

/** The number of pods that are being deleted and have not finished. */
function countTerminating({ pods }: JobState): number {
  return pods.filter((pod) => isTerminating(pod) && !["Succeeded", "Failed"].includes(phaseOf(pod)))
    .length;
}

function countReady({ active }: JobState): number {
  return active.filter(isReady).length;
}

/**
 * The failures that count against `backoffLimit`: failed pods, and container restarts in active
 * ones.
 */
export function failuresOf({ failed, uncounted, active }: JobState): number {
  const restarts = active.map(restartsOf).reduce((sum, each) => sum + each, 0);
  return failed + uncounted.failed.length + restarts;
}

export function successesOf({ succeeded, uncounted }: JobState): number {
  return succeeded + uncounted.succeeded.length;
}

export function phaseOf(pod: JsonObject): string {
  return textAt(pod, "status", "phase") ?? "";
}

/** The pod counts of a Job's status. */
export interface JobCounts {
  readonly status: JsonObject;
  /**
   * The finished pods whose uid is in `status.uncountedTerminatedPods`. Their tracking finalizer can be
   * removed once that status is written.
   */
  readonly recordedPods: readonly JsonObject[];
  /** The number of uids in `status.uncountedTerminatedPods`. */
  readonly uncountedCount: number;
}

/**
 * Counts each finished pod exactly once, over successive reconciles: first its uid goes into
 * `status.uncountedTerminatedPods`, then its finalizer is removed, and then it is added to
 * `status.succeeded` or `status.failed`.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#job-tracking-with-finalizers
 */
export function countPods(state: JobState): JobCounts {
  const { job, pods, uncounted, now } = state;
  const uidsWithFinalizer = new Set(pods.filter(hasTrackingFinalizer).map(uidOf));
  const succeeded = advanceUncounted(
    uncounted.succeeded,
    uidsWithFinalizer,
    finishedUids(state, "Succeeded"),
  );
  const failed = advanceUncounted(
    uncounted.failed,
    uidsWithFinalizer,
    finishedUids(state, "Failed"),
  );
  const recordedUids = new Set([...succeeded.uncountedUids, ...failed.uncountedUids]);
  return {
    status: omitUndefined({
      startTime:
        textAt(job, "status", "startTime") ??
        (state.isSuspended ? undefined : formatTimestamp(now)),
      active: omitZero(state.active.length),
      ready: countReady(state),
      terminating: countTerminating(state),
      succeeded: omitZero(state.succeeded + succeeded.newlyCounted),
      failed: omitZero(state.failed + failed.newlyCounted),
      uncountedTerminatedPods: omitUndefined({
        succeeded: nonEmptyOrUndefined(succeeded.uncountedUids),
        failed: nonEmptyOrUndefined(failed.uncountedUids),
      }),
      completionTime: textAt(job, "status", "completionTime"),
    }),
    recordedPods: pods.filter((pod) => hasTrackingFinalizer(pod) && recordedUids.has(uidOf(pod))),
    uncountedCount: recordedUids.size,
  };
}

function finishedUids({ pods }: JobState, phase: string): readonly string[] {
  return pods
    .filter((pod) => hasTrackingFinalizer(pod) && isFinished(pod) && phaseOf(pod) === phase)
    .map(uidOf);
}

/**
 * Updates one list of `status.uncountedTerminatedPods`. Pods that have lost their finalizer leave the
 * list and are counted, and newly finished pods join it.
 */
function advanceUncounted(
  recordedUids: readonly string[],
  uidsWithFinalizer: ReadonlySet<string>,
  finishedPodUids: readonly string[],
): { readonly uncountedUids: readonly string[]; readonly newlyCounted: number } {
  const uncountedUids = recordedUids.filter((uid) => uidsWithFinalizer.has(uid));
  const newUids = finishedPodUids.filter((uid) => !recordedUids.includes(uid));
  return {
    uncountedUids: [...uncountedUids, ...newUids],
    newlyCounted: recordedUids.length - uncountedUids.length,
  };
}

function nonEmptyOrUndefined(uids: readonly string[]): readonly string[] | undefined {
  return uids.length === 0 ? undefined : uids;
}

/** Whether a Job succeeded or failed, and why. */
export interface JobOutcome {
  readonly isComplete: boolean;
  readonly reason: string;
  readonly message: string;
}

/**
 * The outcome of a Job, or `undefined` while it is still running.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#job-termination-and-cleanup
 */
export function jobOutcome(state: JobState): JobOutcome | undefined {
  if (failuresOf(state) > state.backoffLimit) {
    return {
      isComplete: false,
      reason: "BackoffLimitExceeded",
      message: "Job has reached the specified backoff limit",
    };
  }
  const deadlineMs = deadlineOf(state);
  if (deadlineMs !== undefined && !state.isSuspended && deadlineMs <= state.now) {
    return {
      isComplete: false,
      reason: "DeadlineExceeded",
      message: "Job was active longer than specified deadline",
    };
  }
  return hasEnoughSuccesses(state)
    ? {
        isComplete: true,
        reason: "CompletionsReached",
        message: "Reached expected number of succeeded pods",
      }
    : undefined;
}

/** The end of `activeDeadlineSeconds`, in epoch milliseconds. */
export function deadlineOf({ job, startedAtMs }: JobState): number | undefined {
  const seconds = numberAt(job, "spec", "activeDeadlineSeconds");
  return seconds === undefined || startedAtMs === undefined
    ? undefined
    : startedAtMs + seconds * 1000;
}

/**
 * The conditions of a finishing Job: `SuccessCriteriaMet` or `FailureTarget` at once, plus `Complete` or
 * `Failed` once all its pods have stopped and been counted.
 */
export function outcomeConditions(
  { isComplete, reason, message }: JobOutcome,
  { now, arePodsDone }: { readonly now: number; readonly arePodsDone: boolean },
): readonly JsonObject[] {
  const interimType = isComplete ? "SuccessCriteriaMet" : "FailureTarget";
  const finalType = isComplete ? "Complete" : "Failed";
  return (arePodsDone ? [interimType, finalType] : [interimType]).map((type) => ({
    type,
    status: "True",
    lastProbeTime: formatTimestamp(now),
    lastTransitionTime: formatTimestamp(now),
    reason,
    message,
  }));
}

function hasEnoughSuccesses(state: JobState): boolean {
  const { completions, active } = state;
  const successes = successesOf(state);
  if (completions === undefined) return successes > 0 && active.length === 0;
  return successes >= completions;
}
