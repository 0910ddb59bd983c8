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
import { timeOf, timeText } from "../../base/time-text.ts";
import { JOBS, PODS } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { createPod, deletePod } from "../pods/pod-control.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import { controllerOf, selfOrController } from "../runtime/ownership.ts";
import { backOffAfter, type Pace } from "../runtime/pace.ts";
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
  endingConditions,
  failuresOf,
  isJobFinished,
  isTracked,
  type JobCounts,
  type JobEnding,
  type JobState,
  jobEnding,
  jobState,
  phaseOf,
  successesOf,
  TRACKING,
} from "./job-state.ts";

/** The most pods created or deleted in one reconcile. */
const BURST = 50;

/**
 * Runs Jobs to completion.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/
 */
export function jobController(pace: Pace): Controller {
  return {
    name: "job-controller",
    userAgent: "kube-controller-manager",
    concerns: (change) => selfOrController(change, { collection: JOBS, kind: "Job" }),
    decide: (location, view) => {
      const job = view.get(location);
      if (job === undefined || isTerminating(job)) {
        return { writes: releaseOrphans(location, view) };
      }
      if (isJobFinished(job)) return expire(job, view.now);
      return advance(jobState(job, view), view, pace);
    },
  };
}

/** Removes the tracking finalizer from the pods of a deleted Job. */
function releaseOrphans(location: ObjectLocation, view: ClusterView): readonly Write[] {
  return view
    .list(PODS, location.namespace)
    .filter((pod) => isTracked(pod) && textAt(controllerOf(pod), "kind") === "Job")
    .filter((pod) => textAt(controllerOf(pod), "name") === location.name)
    .map(removeTrackingFinalizer);
}

/**
 * Deletes a finished Job after its TTL.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/ttlafterfinished/
 */
function expire(job: JsonObject, now: number): Decision {
  const seconds = numberAt(job, "spec", "ttlSecondsAfterFinished");
  if (seconds === undefined) return NO_WRITES;
  const type = isConditionTrue(job, "Complete") ? "Complete" : "Failed";
  const ended = timeOf(textAt(conditionOf(job, type), "lastTransitionTime"));
  const wait = (ended ?? now) + seconds * 1000 - now;
  if (wait > 0) return { writes: [], requeueAfterMs: wait };
  return { writes: [remove(job, { propagationPolicy: "Foreground" })] };
}

function advance(state: JobState, view: ClusterView, pace: Pace): Decision {
  const counts = countPods(state);
  const ending = decidedEnding(state);
  if (ending !== undefined) return { writes: endJob(state, counts, ending) };
  const { writes, requeueAfterMs } = state.isSuspended
    ? { writes: suspend(state), requeueAfterMs: undefined }
    : managePods(state, view, pace);
  const conditions = suspension(state);
  const deadline = deadlineOf(state);
  const waits = [requeueAfterMs, deadline === undefined ? undefined : deadline - state.now].filter(
    (each) => each !== undefined,
  );
  return {
    writes: [
      ...writes,
      ...writeStatus(state.job, {
        ...counts.status,
        ...(conditions.length === 0 ? {} : { conditions }),
      }),
      ...counts.noted.map(removeTrackingFinalizer),
    ],
    ...(waits.length === 0 ? {} : { requeueAfterMs: Math.max(0, Math.min(...waits)) }),
  };
}

/**
 * The Job's outcome, or `undefined` while it runs. An outcome that the conditions already record is
 * final.
 */
function decidedEnding(state: JobState): JobEnding | undefined {
  const decided = conditionsOf(state.job).find((each) =>
    ["SuccessCriteriaMet", "FailureTarget"].includes(textAt(each, "type") ?? ""),
  );
  if (decided === undefined) return jobEnding(state);
  return {
    isComplete: textAt(decided, "type") === "SuccessCriteriaMet",
    reason: textAt(decided, "reason") ?? "",
    message: textAt(decided, "message") ?? "",
  };
}

function endJob(state: JobState, counts: JobCounts, ending: JobEnding): readonly Write[] {
  const { job, active, now } = state;
  const isOver =
    active.length === 0 && counts.uncounted === 0 && counts.status["terminating"] === 0;
  const conditions = endingConditions(ending, { now, isOver }).reduce(
    setCondition,
    conditionsOf(job),
  );
  const over = ending.isComplete
    ? normalEvent(job, "Completed", "Job completed")
    : warningEvent(job, ending.reason, ending.message);
  return [
    ...active.slice(0, BURST).flatMap((pod) => deletePod(job, pod)),
    ...writeStatus(job, {
      ...counts.status,
      ...(isOver && ending.isComplete ? { completionTime: timeText(now) } : {}),
      conditions,
    }),
    ...counts.noted.map(removeTrackingFinalizer),
    ...(isOver ? [over] : []),
  ];
}

function suspend({ job, active }: JobState): readonly Write[] {
  const isNewlySuspended = !isConditionTrue(job, "Suspended");
  return [
    ...active.slice(0, BURST).flatMap((pod) => deletePod(job, pod)),
    ...(isNewlySuspended ? [normalEvent(job, "Suspended", "Job suspended")] : []),
  ];
}

function suspension({ job, isSuspended, now }: JobState): readonly JsonObject[] {
  const conditions = conditionsOf(job);
  const isKnown = findCondition(conditions, "Suspended") !== undefined;
  if (isConditionTrue(job, "Suspended") === isSuspended && (isKnown || !isSuspended)) {
    return conditions;
  }
  return setCondition(conditions, {
    type: "Suspended",
    status: isSuspended ? "True" : "False",
    lastProbeTime: timeText(now),
    lastTransitionTime: timeText(now),
    reason: isSuspended ? "JobSuspended" : "JobResumed",
    message: isSuspended ? "Job suspended" : "Job resumed",
  });
}

/** Deletes excess pods, or creates missing ones after any failure backoff. */
function managePods(
  state: JobState,
  view: ClusterView,
  pace: Pace,
): { readonly writes: readonly Write[]; readonly requeueAfterMs: number | undefined } {
  const { job, active, now } = state;
  const missing = wantedPods(state) - active.length;
  if (missing <= 0) {
    const excess = active.slice(0, Math.min(BURST, -missing));
    return { writes: excess.flatMap((pod) => deletePod(job, pod)), requeueAfterMs: undefined };
  }
  const wait = retryAt(state, pace) - now;
  if (wait > 0) return { writes: [], requeueAfterMs: wait };
  const writes = Array.from({ length: Math.min(missing, BURST) }).flatMap(() =>
    createPod(job, view, [TRACKING]),
  );
  return { writes, requeueAfterMs: undefined };
}

function wantedPods(state: JobState): number {
  const { completions, parallelism, active } = state;
  const successes = successesOf(state) + state.pods.filter(isUnrecordedSuccess(state)).length;
  if (completions === undefined) return successes > 0 ? active.length : parallelism;
  return Math.max(0, Math.min(parallelism, completions - successes));
}

function isUnrecordedSuccess({ uncounted }: JobState): (pod: JsonObject) => boolean {
  return (pod) =>
    isTracked(pod) &&
    phaseOf(pod) === "Succeeded" &&
    !uncounted.succeeded.includes(textAt(pod, "metadata", "uid") ?? "");
}

/** When the backoff after the last failed pod ends. */
function retryAt(state: JobState, pace: Pace): number {
  const failures = state.pods.filter((pod) => phaseOf(pod) === "Failed");
  if (failures.length === 0) return 0;
  const last = Math.max(...failures.map(finishedAt));
  return last + backOffAfter(Math.max(1, failuresOf(state)), pace.backOffMs);
}

function finishedAt(pod: JsonObject): number {
  const times = listAt(pod, "status", "containerStatuses").map(
    (each) => timeOf(textAt(each, "state", "terminated", "finishedAt")) ?? 0,
  );
  return Math.max(0, ...times);
}

function removeTrackingFinalizer(pod: JsonObject): Write {
  const finalizers = finalizersWithout(pod, TRACKING);
  return mergePatch(pod, {
    metadata: { resourceVersion: resourceVersionOf(pod), finalizers },
  });
}
