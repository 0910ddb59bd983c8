import { hookEventsOf } from "../../manifests/hook-annotations.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { annotationOf, createdAt, isTerminating } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { imageSetOf } from "../../rollout/versions/image-history.ts";
import { type Queried, withoutQueries } from "../context/plan-context.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { isConfirmed } from "../policy/confirmation.ts";
import { mayBePruned, type Orphan } from "./dependents.ts";
import { imagesKey } from "./moved-workloads.ts";

/**
 * An orphaned workload without a successor, if its prune leaves a stack that stays with nothing to run. A bad
 * merge in a small stack does that without exceeding the prune limit.
 */
export function findLastWorkload(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): Queried<Orphan | undefined> {
  const { desired, family, isRollback, rules } = snapshot;
  const isGuarded =
    rules.prune.percentMax < 100 &&
    isRollback !== true &&
    family?.removal === undefined &&
    desired.hasChildren !== true &&
    !desired.manifests.some(({ body }) => isWorkload(body, snapshot));
  if (!isGuarded) return withoutQueries(undefined);
  const removed = orphans
    .filter((each) => mayBePruned(each) && isWorkload(each.object, snapshot))
    .filter(({ object }) => !isTerminating(object) && !isConfirmed(object, snapshot))
    .map((orphan) => ({ orphan, twins: findTwins(orphan, snapshot) }));
  const queries = removed
    .flatMap(({ twins }) => twins)
    .filter(({ id }) => !snapshot.observations.has(objectKey(id)))
    .map(({ id, apiVersion }) => ({ type: "object", ref: { id, apiVersion } }) as const);
  const last = removed.find(
    ({ orphan, twins }) => !twins.some((each) => isSuccessor(each, orphan, snapshot)),
  );
  return { value: last?.orphan, queries };
}

/** A built-in workload, or a custom resource that names an image or a version. Jobs and hooks run only once. */
function isWorkload(body: JsonObject, { rules }: Snapshot): boolean {
  if (hookEventsOf(body, rules.profile).length > 0) return false;
  const family = workloadFamilyOf(body);
  if (family === "Pod") return (textAt(body, "spec", "restartPolicy") ?? "Always") === "Always";
  if (family !== undefined) return family !== "Job";
  const { images, version } = imageSetOf(body, rules.versionPaths);
  return images.size > 0 || version !== undefined;
}

/** The workloads of other stacks that have the orphan's kind and images. */
function findTwins({ object }: Orphan, { otherStacks }: Snapshot): readonly Manifest[] {
  const key = imagesKey(object);
  if (key === "") return [];
  return otherStacks
    .all()
    .flatMap(({ manifests }) => manifests.filter(({ body }) => imagesKey(body) === key));
}

/** A twin that was there before this commit is another copy of the application, such as its staging. */
function isSuccessor({ id }: Manifest, { object }: Orphan, snapshot: Snapshot): boolean {
  const live = findLive(objectKey(id), snapshot);
  if (live === undefined) return snapshot.observations.get(objectKey(id))?.kind === "absent";
  return (
    annotationOf(live, CONTROL_KEYS.revision) === snapshot.desired.revision &&
    createdAt(live) >= createdAt(object)
  );
}
