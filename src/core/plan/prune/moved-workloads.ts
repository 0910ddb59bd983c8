import type { Manifest } from "../../manifests/manifest.ts";
import { type JsonObject, listAt } from "../../model/object/json.ts";
import { podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { createdAt, idOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { imageRepositoryOf } from "../../rollout/pods/owned-pods.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { findLive } from "../model/snapshot.ts";

/**
 * The workloads in Git that an orphan may have moved to: they are in another namespace, have its
 * kind and image repositories, and are absent or no older than it. Names and labels are not
 * compared, because Flux derives them from the namespace.
 */
export function findMovedWorkloads(
  orphan: JsonObject,
  { snapshot }: PlanContext,
): readonly Manifest[] {
  const key = imagesKey(orphan);
  if (key === "") return [];
  const { namespace } = idOf(orphan);
  const candidates = snapshot.memos.call(groupByImages, snapshot.desired.manifests).get(key) ?? [];
  return candidates.filter(({ id, hook }) => {
    if (hook !== undefined || id.namespace === namespace) return false;
    const live = findLive(objectKey(id), snapshot);
    return live === undefined || createdAt(live) >= createdAt(orphan);
  });
}

function groupByImages(manifests: readonly Manifest[]): ReadonlyMap<string, readonly Manifest[]> {
  return Map.groupBy(manifests, ({ body }) => imagesKey(body));
}

/** The kind and the images without tags or digests. Empty for an object without containers. */
export function imagesKey(body: JsonObject): string {
  const repositories = listImageRepositories(body);
  return repositories.length === 0 ? "" : [kindKey(idOf(body)), ...repositories].join(" ");
}

export function listImageRepositories(body: JsonObject): readonly string[] {
  return listAt(podTemplateOrPodOf(body), "spec", "containers")
    .flatMap((each) => imageRepositoryOf(each) ?? [])
    .toSorted();
}
