import { isTestOnly } from "../../manifests/hook-annotations.ts";
import { type JsonObject, numberAt, textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { findDeadlineMs, taskStatusOf } from "../../rollout/hooks/task.ts";
import { listContainers } from "../../rollout/pods/containers.ts";
import type { Snapshot } from "../model/snapshot.ts";

/**
 * Whether an unfinished task may be replaced or pruned: it is past the progress deadline, and no pod of it runs.
 * Tests and the hooks of a closed environment do not get that exception.
 */
export function isOverdue(task: JsonObject, snapshot: Snapshot): boolean {
  const { family, nowMs, rules } = snapshot;
  if (taskStatusOf(task) !== "running") return false;
  if (nowMs < findDeadlineMs(task, rules.progressDeadlineMs)) return false;
  const isExpendable = isTestOnly(task, rules.profile) || family?.removal?.closing !== undefined;
  return isExpendable || !mayHaveRunningPod(task, snapshot);
}

/** When a wait for the task must be checked again. Past the deadline, only a change of the task ends it. */
export function findRecheckTime(task: JsonObject, { nowMs, rules }: Snapshot): number | "event" {
  const deadlineMs = findDeadlineMs(task, rules.progressDeadlineMs);
  return nowMs < deadlineMs && deadlineMs < Infinity ? deadlineMs : "event";
}

export function mayHaveRunningPod(task: JsonObject, { rollouts }: Snapshot): boolean {
  const id = idOf(task);
  if (id.kind === "Pod") return isRunning(task);
  // An Argo Workflow's pods are not read.
  if (id.kind !== "Job") return textAt(task, "status", "phase") === "Running";
  const { pods = [] } = rollouts.get(objectKey(id)) ?? {};
  const unfinished = pods.filter((pod) => taskStatusOf(pod) === "running");
  const hasUnseenPod = (numberAt(task, "status", "active") ?? 0) > unfinished.length;
  return hasUnseenPod || unfinished.some(isRunning);
}

/** A pod also runs between two of its containers. A sidecar only serves the others. */
function isRunning(pod: JsonObject): boolean {
  const containers = listContainers(pod).filter(({ role }) => role !== "sidecar");
  if (containers.some(({ state }) => state === "Running")) return true;
  return (
    containers.some(({ isHealthy }) => isHealthy) &&
    containers.every(({ state }) => state !== "CrashLoopBackOff")
  );
}

export function describeStopping({ kind, name, namespace }: ObjectId): string {
  return `to stop it, run: kubectl delete ${kind.toLowerCase()} ${name} -n ${namespace}`;
}
