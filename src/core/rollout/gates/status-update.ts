import { dequal } from "dequal";
import type { Memos } from "../../model/base/memoize.ts";
import { isJsonEqual, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import type { VersionPaths } from "../graph/declared-version.ts";
import { assessHealth } from "../health/health.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { readVersions } from "../versions/running.ts";

/**
 * Whether an update of a healthy object changes only its status, and leaves it healthy at the same
 * versions. Such an update, like a heartbeat, causes no drift and opens or closes no gate.
 */
export function isRoutineStatusUpdate(
  before: RolloutStatus,
  object: JsonObject,
  paths: VersionPaths,
  memos: Memos,
): boolean {
  const isStatusOnly =
    !isJsonEqual(before.object["status"], object["status"]) &&
    isJsonEqual(withoutStatus(before.object), withoutStatus(object));
  if (!isStatusOnly) return false;
  const after = { ...before, object };
  const options = { paths, trust: "status" } as const;
  return (
    memos.call(assessHealth, before).kind === "ok" &&
    assessHealth(after).kind === "ok" &&
    dequal(readVersions(before, options, memos), readVersions(after, options))
  );
}

/** Blanks everything that a write to the status subresource changes. */
function withoutStatus(object: JsonObject): JsonObject {
  const metadata = objectAt(object, "metadata");
  const managedFields = listAt(metadata, "managedFields").filter(
    (entry) => textAt(entry, "subresource") !== "status",
  );
  return { ...object, metadata: { ...metadata, resourceVersion: "", managedFields }, status: null };
}
