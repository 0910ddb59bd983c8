import type { Manifest } from "../../manifests/manifest.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { TTL_ANNOTATION, withLongTtl } from "../../rollout/hooks/task.ts";
import type { DesiredObject } from "./desired-object.ts";
import { isPlainJob } from "./job-result.ts";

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
  return {
    ...desired,
    body: withLongTtl(body),
    created: withLongTtl(created),
    expected: withLongTtl(expected),
  };
}
