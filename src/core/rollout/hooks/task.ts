import type { Profile } from "../../catalogue/profiles/profiles.ts";
import { isHookTask, isTestOnly } from "../../manifests/hook-annotations.ts";
import { setField } from "../../manifests/inputs/generated/generated-fields.ts";
import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, numberAt, objectAt, textAt, valueAt } from "../../model/object/json.ts";
import {
  annotationOf,
  createdAt,
  idOf,
  isTerminating,
  uidOf,
} from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { conditionStatus } from "../status-fields.ts";
import { findWriteTime } from "../write-times.ts";
import type { Run } from "./state.ts";

/** The annotation that holds the run's id on a hook's Job or Pod. */
const RUN_ID_ANNOTATION = "lockstep.dev/hook-run";

/**
 * The lowest TTL that is sent for a Job. A finished Job must outlive an agent outage, or its
 * outcome is lost. The agent enforces shorter TTLs itself.
 */
const TTL_SECONDS_MIN = 7 * 24 * 60 * 60;

/** On a Job whose TTL the agent has raised: the TTL in seconds that its manifest asks for. */
export const TTL_ANNOTATION = "lockstep.dev/ttl-seconds";

/** The Job or Pod to create for a run. */
export function buildRunTask(body: JsonObject, run: Run, inGit: JsonObject): JsonObject {
  const annotated = setField(body, ["metadata", "annotations", RUN_ID_ANNOTATION], run.id);
  const labels = { ...defaultLabelsOf(inGit), ...objectAt(body, "metadata", "labels") };
  return withLongTtl(setField(annotated, ["metadata", "labels"], labels));
}

/**
 * The labels that the API server gives a Job without any: those of its pods. Lockstep's own labels prevent that.
 * Source: `SetDefaults_Job` and `generateSelector` in github.com/kubernetes/kubernetes.
 */
function defaultLabelsOf(task: JsonObject): JsonObject {
  const { name, ...id } = idOf(task);
  const hasLabels = Object.keys(objectAt(task, "metadata", "labels") ?? {}).length > 0;
  if (hasLabels || kindKey(id) !== "Job.batch") return {};
  const isGenerated = valueAt(task, "spec", "manualSelector") !== true;
  return {
    ...(isGenerated && { "job-name": name, "batch.kubernetes.io/job-name": name }),
    ...objectAt(task, "spec", "template", "metadata", "labels"),
  };
}

/** Raises a Job's TTL to `TTL_SECONDS_MIN`, and records its own. */
export function withLongTtl(body: JsonObject): JsonObject {
  const ttlMs = shortTtlMsOf(body);
  if (ttlMs === undefined) return body;
  const annotated = setField(body, ["metadata", "annotations", TTL_ANNOTATION], `${ttlMs / 1_000}`);
  return setField(annotated, ["spec", "ttlSecondsAfterFinished"], TTL_SECONDS_MIN);
}

/** The Job's `ttlSecondsAfterFinished` in milliseconds, if it is below `TTL_SECONDS_MIN`. */
export function shortTtlMsOf(body: JsonObject): number | undefined {
  const seconds = valueAt(body, "spec", "ttlSecondsAfterFinished");
  return typeof seconds === "number" && seconds < TTL_SECONDS_MIN ? seconds * 1_000 : undefined;
}

/** A task that was applied without the annotation is identified by its uid. */
export function belongsToRun(task: JsonObject | undefined, run: Run): boolean {
  return (
    task !== undefined &&
    (annotationOf(task, RUN_ID_ANNOTATION) === run.id || uidOf(task) === run.id)
  );
}

export function taskStatusOf(task: JsonObject): "running" | "complete" | "failed" {
  const phase = textAt(task, "status", "phase");
  // An Argo Workflow may also end with `Error`.
  if (phase === "Failed" || phase === "Error" || conditionStatus(task, "Failed") === "True") {
    return "failed";
  }
  // A Pod that is deleted while running also reports Succeeded if it exits with 0 on SIGTERM.
  const hasSucceeded = phase === "Succeeded" && !isTerminating(task);
  // So does one that its node evicts or shuts down.
  if (hasSucceeded && conditionStatus(task, "DisruptionTarget") === "True") return "failed";
  return hasSucceeded || conditionStatus(task, "Complete") === "True" ? "complete" : "running";
}

/** Whether the object is a hook Job or Pod that has not finished, and is not being deleted. Tests do not count. */
export function isActiveHook(object: JsonObject, profile: Profile): boolean {
  if (isTestOnly(object, profile)) return false;
  return (
    isHookTask(object, profile) && taskStatusOf(object) === "running" && !isTerminating(object)
  );
}

export function isFinishedTask(object: JsonObject, profile: Profile): boolean {
  return isHookTask(object, profile) && taskStatusOf(object) !== "running";
}

/**
 * The time at which a running hook Job or Pod exceeds the progress deadline. The deadline counts
 * from creation or, once a pod of the Job has succeeded, from its last status change. Both times
 * survive a restart of the agent.
 */
export function findDeadlineMs(task: JsonObject, progressDeadlineMs: number): number {
  const hasProgressed = (numberAt(task, "status", "succeeded") ?? 0) > 0;
  const sinceMs = hasProgressed ? findWriteTime(task, "status") : parseTime(createdAt(task));
  return (sinceMs ?? Infinity) + progressDeadlineMs;
}
