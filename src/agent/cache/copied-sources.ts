import type { JsonObject } from "../../core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { COMPARED_SOURCES_MAX, findCopiedSources } from "../../core/rollout/owned/primary.ts";
import type { RelatedReads } from "../../core/rollout/pods/related-reads.ts";
import type { RolloutStatus } from "../../core/rollout/rollout-status.ts";

/**
 * The reads for `RolloutStatus.copiedSources`.
 * @param findLive Finds the stack's own objects, which need no further read.
 */
export function findCopiedSourceReads(
  resource: Pick<RolloutStatus, "object" | "owned">,
  findLive: (key: ObjectKey) => JsonObject | undefined = () => undefined,
): RelatedReads | undefined {
  const ids = findCopiedSources(resource)
    .slice(0, COMPARED_SOURCES_MAX)
    .flatMap(({ original, copy }) => [original, copy]);
  if (ids.length === 0) return undefined;
  const known = ids.map((id) => findLive(objectKey(id)));
  return {
    sources: ids
      .filter((_, index) => known[index] === undefined)
      .map((id) => ({ ...id, apiVersion: "v1", isOptional: true, isDenialSilent: true })),
    pick: (objects) => [...known.filter((each) => each !== undefined), ...objects],
  };
}
