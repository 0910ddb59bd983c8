import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { TTL_ANNOTATION } from "../../rollout/hooks/task.ts";
import { conditionOf, conditionStatus } from "../../rollout/status-fields.ts";
import { isPlainJob } from "./job-result.ts";
import type { ObjectState } from "./object-state.ts";

/**
 * When the agent deletes a finished Job whose TTL it has raised. Like Kubernetes, it counts from the Job's final
 * condition, and ignores the protections against pruning.
 * @see https://github.com/kubernetes/kubernetes/blob/master/pkg/controller/ttlafterfinished/ttlafterfinished_controller.go
 */
export function findJobExpiryMs(item: ObjectState): number | undefined {
  const { isMember, live, manifest, mode, skipStatus } = item;
  if (live === undefined || !isMember || !isPlainJob(manifest)) return undefined;
  if (mode.mode === "observe" || mode.mode === "off" || skipStatus.skip !== undefined) {
    return undefined;
  }
  return findTtlEndMs(live);
}

/** When the TTL from Git ends, for a finished Job that was created with a longer one. */
export function findTtlEndMs(live: JsonObject): number | undefined {
  const seconds = annotationOf(live, TTL_ANNOTATION) ?? "";
  const type = ["Complete", "Failed"].find((each) => conditionStatus(live, each) === "True");
  if (type === undefined || !/^\d+$/.test(seconds)) return undefined;
  const endedAtMs = parseTime(textAt(conditionOf(live, type), "lastTransitionTime") ?? "");
  return endedAtMs === undefined ? undefined : endedAtMs + Number(seconds) * 1_000;
}
