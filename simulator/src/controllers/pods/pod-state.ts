import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { conditionOf, isConditionTrue } from "../../base/conditions.ts";
import { parseTimestamp } from "../../base/timestamps.ts";

/** Whether a pod counts as a replica: it is neither finished nor terminating. */
export function isActive(pod: JsonObject): boolean {
  return !isFinished(pod) && !isTerminating(pod);
}

export function isFinished(pod: JsonObject): boolean {
  const phase = textAt(pod, "status", "phase");
  return phase === "Succeeded" || phase === "Failed";
}

export function isReady(pod: JsonObject): boolean {
  return isConditionTrue(pod, "Ready");
}

/**
 * When a pod will have been ready for `minReadySeconds`, in epoch milliseconds, or `undefined` if
 * it is not ready.
 */
function availableAt(pod: JsonObject, minReadySeconds: number): number | undefined {
  if (!isReady(pod)) return undefined;
  if (minReadySeconds === 0) return 0;
  const readySince = textAt(conditionOf(pod, "Ready"), "lastTransitionTime");
  return (parseTimestamp(readySince) ?? 0) + minReadySeconds * 1000;
}

export function isAvailable(pod: JsonObject, minReadySeconds: number, now: number): boolean {
  const availableAtMs = availableAt(pod, minReadySeconds);
  return availableAtMs !== undefined && availableAtMs <= now;
}

/**
 * The requeue delay until the next ready pod becomes available. Empty if no pod is waiting for
 * `minReadySeconds`.
 */
export function requeueWhenAvailable(
  pods: readonly JsonObject[],
  minReadySeconds: number,
  now: number,
): { readonly requeueAfterMs?: number } {
  const delaysMs = pods
    .map((pod) => (availableAt(pod, minReadySeconds) ?? 0) - now)
    .filter((delayMs) => delayMs > 0);
  return delaysMs.length === 0 ? {} : { requeueAfterMs: Math.min(...delaysMs) };
}

/** The highest restart count among a pod's containers. */
export function restartsOf(pod: JsonObject): number {
  return Math.max(
    0,
    ...listAt(pod, "status", "containerStatuses").map(
      (each) => numberAt(each, "restartCount") ?? 0,
    ),
  );
}

export function nodeNameOf(pod: JsonObject): string {
  return textAt(pod, "spec", "nodeName") ?? "";
}

/** Whether the object has every one of these labels, with the same value. */
export function hasLabels(object: JsonObject, labels: JsonObject): boolean {
  return Object.entries(labels).every(
    ([key, value]) => valueAt(object, "metadata", "labels", key) === value,
  );
}

/**
 * The names of the PersistentVolumeClaims that a pod mounts. An ephemeral volume's claim is named
 * `<pod>-<volume>`.
 */
export function claimNamesOf(pod: JsonObject): readonly string[] {
  return listAt(pod, "spec", "volumes").flatMap((volume) => {
    const name = textAt(volume, "persistentVolumeClaim", "claimName");
    if (name !== undefined) return [name];
    if (valueAt(volume, "ephemeral") === undefined) return [];
    return [`${idOf(pod).name}-${textAt(volume, "name") ?? ""}`];
  });
}
