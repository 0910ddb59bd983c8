import { shortTtlMsOf, withLongTtl } from "../../manifests/hooks/task.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { conditionOf, conditionStatus } from "../../rollout/status-fields.ts";
import { type DesiredObject, withMetadata } from "./desired-object.ts";
import { isPlainJob } from "./job-result.ts";
import type { ObjectState } from "./object-state.ts";

/** On a Job whose TTL the agent has raised: the TTL in seconds that its manifest asks for. */
const TTL_ANNOTATION = "lockstep.dev/ttl-seconds";

/**
 * Raises the short TTL of a plain Job, so that Kubernetes does not remove the Job before its outcome is stored.
 * The hashes stay the same, and so does a Job that was created with its own TTL.
 */
export function withRaisedTtl(
  desired: DesiredObject,
  manifest: Manifest,
  live: JsonObject | undefined,
): DesiredObject {
  if (!isPlainJob(manifest)) return desired;
  if (live !== undefined && annotationOf(live, TTL_ANNOTATION) === undefined) return desired;
  const { body, created, expected } = desired;
  return { ...desired, body: raise(body), created: raise(created), expected: raise(expected) };
}

function raise(body: JsonObject): JsonObject {
  const ttlMs = shortTtlMsOf(body);
  if (ttlMs === undefined) return body;
  return withMetadata(withLongTtl(body), "annotations", { [TTL_ANNOTATION]: `${ttlMs / 1_000}` });
}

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
  const seconds = annotationOf(live, TTL_ANNOTATION) ?? "";
  const type = ["Complete", "Failed"].find((each) => conditionStatus(live, each) === "True");
  if (type === undefined || !/^\d+$/.test(seconds)) return undefined;
  const endedAtMs = parseTime(textAt(conditionOf(live, type), "lastTransitionTime") ?? "");
  return endedAtMs === undefined ? undefined : endedAtMs + Number(seconds) * 1_000;
}
