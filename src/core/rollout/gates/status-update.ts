import { dequal } from "dequal";
import { isJsonEqual, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { listRuns } from "../crashes/runs.ts";
import type { VersionPaths } from "../graph/declared-version.ts";
import { assessHealth } from "../health/health.ts";
import { fingerprintProgress } from "../health/progress.ts";
import { findStallCause } from "../health/stall-cause.ts";
import { findOwnedWorkloads } from "../owned/workloads.ts";
import { findMixedImages } from "../pods/builds.ts";
import { isPodFinished } from "../pods/owned-pods.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { readVersions } from "../versions/running.ts";

/**
 * Whether an update changes only the status, and so causes no drift. The end of a pod does not
 * count, because it may free an orphan that the pod used.
 */
export function isStatusWrite(before: JsonObject, after: JsonObject): boolean {
  return (
    !isJsonEqual(before["status"], after["status"]) &&
    isPodFinished(before) === isPodFinished(after) &&
    isJsonEqual(withoutStatus(before), withoutStatus(after))
  );
}

/**
 * Whether status writes, such as heartbeats, have left an object with the same health and versions.
 * They then open or close no gate, and change nothing that is reported.
 */
export function hasSameRollout(
  before: RolloutStatus,
  after: RolloutStatus,
  paths: VersionPaths,
): boolean {
  return dequal(healthAndVersionsOf(before, paths), healthAndVersionsOf(after, paths));
}

function healthAndVersionsOf(rollout: RolloutStatus, paths: VersionPaths): readonly unknown[] {
  const health = assessHealth(rollout);
  const options = { paths, trust: "status" } as const;
  const podOptions = { paths, trust: "pods" } as const;
  const versions = [
    readVersions(rollout, options),
    readVersions(rollout, podOptions),
    [rollout, ...findOwnedWorkloads(rollout)].map(findMixedImages),
    // A restart may leave the pod Ready.
    listRuns(rollout).filter(({ exits }) => exits > 0),
  ];
  if (health.kind === "ok") return versions;
  // Progress postpones the deadline of a rollout, and the cause is shown once it has stalled.
  return [...versions, health, fingerprintProgress(rollout, options), findStallCause(rollout)];
}

/** Blanks everything that a write to the status subresource changes. */
function withoutStatus(object: JsonObject): JsonObject {
  const metadata = objectAt(object, "metadata");
  const managedFields = listAt(metadata, "managedFields").filter(
    (entry) => textAt(entry, "subresource") !== "status",
  );
  return { ...object, metadata: { ...metadata, resourceVersion: "", managedFields }, status: null };
}
