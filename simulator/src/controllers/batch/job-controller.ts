import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating, resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import {
  conditionOf,
  conditionsOf,
  findCondition,
  isConditionTrue,
  setCondition,
} from "../../base/conditions.ts";
import { formatTimestamp, parseTimestamp } from "../../base/timestamps.ts";
import { JOBS, PODS } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { createPod, deletePod } from "../pods/pod-control.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { controllerOf, selfOrController } from "../runtime/ownership.ts";
import { backoffDelayMs, type Timings } from "../runtime/timings.ts";
import {
  finalizersWithout,
  mergePatch,
  normalEvent,
  remove,
  type Write,
  warningEvent,
  writeStatus,
} from "../runtime/writes.ts";
import {
  countPods,
  deadlineOf,
  failuresOf,
  hasTrackingFinalizer,
  isJobFinished,
  type JobCounts,
  type JobOutcome,
  type JobState,
  jobOutcome,
  jobState,
  outcomeConditions,
  phaseOf,
  successesOf,
  TRACKING_FINALIZER,
} from "./job-state.ts";

/** The most pods created or deleted in one reconcile. */
const BURST_MAX = 50;

/**
 * Runs Jobs to completion.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/
 */
export function jobController(timings: Timings): Controller {
  return {
    name: "job-controller",
    userAgent: "kube-controller-manager",
    affectedObjects: (change) => selfOrController(change, { collection: JOBS, kind: "Job" }),
    reconcile: (location, view) => {
      const job = view.get(location);
      if (job === undefined || isTerminating(job)) {
        return { writes: removeOrphanFinalizers(location, view) };
      }
      if (isJobFinished(job)) return expireAfterTtl(job, view.now);
      return syncJob(jobState(job, view), view, timings);
    },
  };
}

/**
 * Removes the tracking finalizer from the pods of a deleted Job. Otherwise they could never be deleted.
 */
function removeOrphanFinalizers(location: ObjectLocation, view: ClusterView): readonly Write[] {
  return view
    .list(PODS, location.namespace)
    .filter((pod) => hasTrackingFinalizer(pod) && textAt(controllerOf(pod), "kind") === "Job")
    .filter((pod) => textAt(controllerOf(pod), "name") === location.name)
    .map(removeTrackingFinalizer);
}

/**
 * Deletes a finished Job after its TTL.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/ttlafterfinished/
 */
function expireAfterTtl(job: JsonObject, now: number): ReconcileResult {
  const seconds = numberAt(job, "spec", "ttlSecondsAfterFinished");
  if (seconds === undefined) return NO_WRITES;
  const type = isConditionTrue(job, "Complete") ? "Complete" : "Failed";
  const finishedMs = parseTimestamp(textAt(conditionOf(job, type), "lastTransitionTime"));
  const delayMs = (finishedMs ?? now) + seconds * 1000 - now;
  if (delayMs > 0) return { writes: [], requeueAfterMs: delayMs };
  return { writes: [remove(job, { propagationPolicy: "Foreground" })] };
}

function syncJob(state: JobState, view: ClusterView, timings: Timings): ReconcileResult {
  const counts = countPods(state);
  const outcome = recordedOrNewOutcome(state);
  if (outcome !== undefined) return { writes: finishJob(state, counts, outcome) };
  const { writes, requeueAfterMs } = state.isSuspended
    ? { writes: suspend(state), requeueAfterMs: undefined }
    : managePods(state, view, timings);
  const conditions = withSuspendedCondition(state);
  const deadlineMs = deadlineOf(state);
  const delaysMs = [
    requeueAfterMs,
    deadlineMs === undefined ? undefined : deadlineMs - state.now,
  ].filter((each) => each !== undefined);
  return {
    writes: [
      ...writes,
      ...writeStatus(state.job, {
        ...counts.status,
        ...(conditions.length === 0 ? {} : { conditions }),
      }),
      ...counts.recordedPods.map(removeTrackingFinalizer),
    ],
    ...(delaysMs.length === 0 ? {} : { requeueAfterMs: Math.max(0, Math.min(...delaysMs)) }),
  };
}

/**
 * The Job's outcome, or `undefined` while it runs. Once a `SuccessCriteriaMet` or `FailureTarget`
 * condition records an outcome, it is not computed again.
 */
function recordedOrNewOutcome(state: JobState): JobOutcome | undefined {
  const interimCondition = conditionsOf(state.job).find((each) =>
    ["SuccessCriteriaMet", "FailureTarget"].includes(textAt(each, "type") ?? ""),
  );
  if (interimCondition === undefined) return jobOutcome(state);
  return {
    isComplete: textAt(interimCondition, "type") === "SuccessCriteriaMet",
    reason: textAt(interimCondition, "reason") ?? "",
    message: textAt(interimCondition, "message") ?? "",
  };
}

function finishJob(state: JobState, counts: JobCounts, outcome: JobOutcome): readonly Write[] {
  const { job, active, now } = state;
  const arePodsDone =
    active.length === 0 && counts.uncountedCount === 0 && counts.status["terminating"] === 0;
  const conditions = outcomeConditions(outcome, { now, arePodsDone }).reduce(
    setCondition,
    conditionsOf(job),
  );
  const finalEvent = outcome.isComplete
    ? normalEvent(job, "Completed", "Job completed")
    : warningEvent(job, outcome.reason, outcome.message);
  return [
    ...active.slice(0, BURST_MAX).flatMap((pod) => deletePod(job, pod)),
    ...writeStatus(job, {
      ...counts.status,
      ...(arePodsDone && outcome.isComplete ? { completionTime: formatTimestamp(now) } : {}),
      conditions,
    }),
    ...counts.recordedPods.map(removeTrackingFinalizer),
    ...(arePodsDone ? [finalEvent] : []),
  ];
}

function suspend({ job, active }: JobState): readonly Write[] {
  const isNewlySuspended = !isConditionTrue(job, "Suspended");
  return [
    ...active.slice(0, BURST_MAX).flatMap((pod) => deletePod(job, pod)),
    ...(isNewlySuspended ? [normalEvent(job, "Suspended", "Job suspended")] : []),
  ];
}

function withSuspendedCondition({ job, isSuspended, now }: JobState): readonly JsonObject[] {
  const conditions = conditionsOf(job);
  const hasCondition = findCondition(conditions, "Suspended") !== undefined;
  if (isConditionTrue(job, "Suspended") === isSuspended && (hasCondition || !isSuspended)) {
    return conditions;
  }
  return setCondition(conditions, {
    type: "Suspended",
    status: isSuspended ? "True" : "False",
    lastProbeTime: formatTimestamp(now),
    lastTransitionTime: formatTimestamp(now),
    reason: isSuspended ? "JobSuspended" : "JobResumed",
    message: isSuspended ? "Job suspended" : "Job resumed",
  });
}

/** Deletes excess pods, or creates missing ones after any failure backoff. */
function managePods(
  state: JobState,
  view: ClusterView,
  timings: Timings,
): { readonly writes: readonly Write[]; readonly requeueAfterMs: number | undefined } {
  const { job, active, now } = state;
  const missingCount = desiredActivePods(state) - active.length;
  if (missingCount <= 0) {
    const excessPods = active.slice(0, Math.min(BURST_MAX, -missingCount));
    return { writes: excessPods.flatMap((pod) => deletePod(job, pod)), requeueAfterMs: undefined };
  }
  const delayMs = backoffEndMs(state, timings) - now;
  if (delayMs > 0) return { writes: [], requeueAfterMs: delayMs };
  const writes = Array.from({ length: Math.min(missingCount, BURST_MAX) }).flatMap(() =>
    createPod(job, view, [TRACKING_FINALIZER]),
  );
  return { writes, requeueAfterMs: undefined };
}

function desiredActivePods(state: JobState): number {
  const { completions, parallelism, active } = state;
  const successes = successesOf(state) + state.pods.filter(isUnrecordedSuccess(state)).length;
  if (completions === undefined) return successes > 0 ? active.length : parallelism;
  return Math.max(0, Math.min(parallelism, completions - successes));
}

/** Returns a predicate that matches succeeded pods not yet recorded in the Job's status. */
function isUnrecordedSuccess({ uncounted }: JobState): (pod: JsonObject) => boolean {
  return (pod) =>
    hasTrackingFinalizer(pod) &&
    phaseOf(pod) === "Succeeded" &&
    !uncounted.succeeded.includes(textAt(pod, "metadata", "uid") ?? "");
}

/**
 * When the backoff after the last failed pod ends, in epoch milliseconds. It is 0 if no pod has failed.
 */
function backoffEndMs(state: JobState, timings: Timings): number {
  const failedPods = state.pods.filter((pod) => phaseOf(pod) === "Failed");
  if (failedPods.length === 0) return 0;
  const lastFailureMs = Math.max(...failedPods.map(finishedAtMs));
  return lastFailureMs + backoffDelayMs(Math.max(1, failuresOf(state)), timings.backOffMs);
}

function finishedAtMs(pod: JsonObject): number {
  const times = listAt(pod, "status", "containerStatuses").map(
    (each) => parseTimestamp(textAt(each, "state", "terminated", "finishedAt")) ?? 0,
  );
  return Math.max(0, ...times);
}

function removeTrackingFinalizer(pod: JsonObject): Write {
  const finalizers = finalizersWithout(pod, TRACKING_FINALIZER);
  return mergePatch(pod, {
    metadata: { resourceVersion: resourceVersionOf(pod), finalizers },
  });
}
