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
import { definedOnly } from "../../base/fields.ts";
import { timeOf, timeText } from "../../base/time-text.ts";
import { isActive, isFinished, isReady, restartsOf } from "../pods/pod-state.ts";
import type { ClusterView } from "../runtime/controller.ts";
import { controlledObjects } from "../runtime/ownership.ts";
import { omitZero } from "../runtime/writes.ts";

/** The finalizer that keeps a finished pod until its Job has counted it. */
export const TRACKING = "batch.kubernetes.io/job-tracking";

/** The inputs for reconciling one Job. */
export interface JobState {
  readonly job: JsonObject;
  readonly pods: readonly JsonObject[];
  readonly active: readonly JsonObject[];
  /** If it is `undefined`, the first successful pod completes the Job. */
  readonly completions: number | undefined;
  readonly parallelism: number;
  readonly backoffLimit: number;
  readonly isSuspended: boolean;
  readonly succeeded: number;
  readonly failed: number;
  /** The uids in `status.uncountedTerminatedPods`. */
  readonly uncounted: { readonly succeeded: readonly string[]; readonly failed: readonly string[] };
  readonly startedAt: number | undefined;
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
    startedAt: timeOf(textAt(job, "status", "startTime")),
    now: view.now,
  };
}

function uncountedOf(job: JsonObject, field: string): readonly string[] {
  return textsAt(job, "status", "uncountedTerminatedPods", field);
}

export function isJobFinished(job: JsonObject): boolean {
  return isConditionTrue(job, "Complete") || isConditionTrue(job, "Failed");
}

export function isTracked(pod: JsonObject): boolean {
  return listAt(pod, "metadata", "finalizers").includes(TRACKING);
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
  /** The pods whose uid is recorded, so that their finalizer can be removed. */
  readonly noted: readonly JsonObject[];
  readonly uncounted: number;
}

/**
 * Counts each finished pod exactly once, in three steps: record its uid, remove its finalizer, then
 * add it to the totals.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#job-tracking-with-finalizers
 */
export function countPods(state: JobState): JobCounts {
  const { job, pods, uncounted, now } = state;
  const kept = new Set(pods.filter(isTracked).map(uidOf));
  const succeeded = advanceUncounted(uncounted.succeeded, kept, finishedUids(state, "Succeeded"));
  const failed = advanceUncounted(uncounted.failed, kept, finishedUids(state, "Failed"));
  const noted = new Set([...succeeded.waiting, ...failed.waiting]);
  return {
    status: definedOnly({
      startTime:
        textAt(job, "status", "startTime") ?? (state.isSuspended ? undefined : timeText(now)),
      active: omitZero(state.active.length),
      ready: countReady(state),
      terminating: countTerminating(state),
      succeeded: omitZero(state.succeeded + succeeded.moved),
      failed: omitZero(state.failed + failed.moved),
      uncountedTerminatedPods: definedOnly({
        succeeded: someOrNone(succeeded.waiting),
        failed: someOrNone(failed.waiting),
      }),
      completionTime: textAt(job, "status", "completionTime"),
    }),
    noted: pods.filter((pod) => isTracked(pod) && noted.has(uidOf(pod))),
    uncounted: noted.size,
  };
}

function finishedUids({ pods }: JobState, phase: string): readonly string[] {
  return pods
    .filter((pod) => isTracked(pod) && isFinished(pod) && phaseOf(pod) === phase)
    .map(uidOf);
}

function advanceUncounted(
  noted: readonly string[],
  kept: ReadonlySet<string>,
  finished: readonly string[],
): { readonly waiting: readonly string[]; readonly moved: number } {
  const waiting = noted.filter((uid) => kept.has(uid));
  const fresh = finished.filter((uid) => !noted.includes(uid));
  return { waiting: [...waiting, ...fresh], moved: noted.length - waiting.length };
}

function someOrNone(uids: readonly string[]): readonly string[] | undefined {
  return uids.length === 0 ? undefined : uids;
}

/** Whether a Job succeeded or failed, and why. */
export interface JobEnding {
  readonly isComplete: boolean;
  readonly reason: string;
  readonly message: string;
}

/**
 * The outcome of a Job, or `undefined` while it is still running.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#job-termination-and-cleanup
 */
export function jobEnding(state: JobState): JobEnding | undefined {
  if (failuresOf(state) > state.backoffLimit) {
    return {
      isComplete: false,
      reason: "BackoffLimitExceeded",
      message: "Job has reached the specified backoff limit",
    };
  }
  const deadline = deadlineOf(state);
  if (deadline !== undefined && !state.isSuspended && deadline <= state.now) {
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
export function deadlineOf({ job, startedAt }: JobState): number | undefined {
  const seconds = numberAt(job, "spec", "activeDeadlineSeconds");
  return seconds === undefined || startedAt === undefined ? undefined : startedAt + seconds * 1000;
}

/** The conditions of a finishing Job: the interim one, and the final one once no pod is left. */
export function endingConditions(
  { isComplete, reason, message }: JobEnding,
  { now, isOver }: { readonly now: number; readonly isOver: boolean },
): readonly JsonObject[] {
  const decided = isComplete ? "SuccessCriteriaMet" : "FailureTarget";
  const over = isComplete ? "Complete" : "Failed";
  return (isOver ? [decided, over] : [decided]).map((type) => ({
    type,
    status: "True",
    lastProbeTime: timeText(now),
    lastTransitionTime: timeText(now),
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
