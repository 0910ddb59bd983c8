import { retentionOf } from "../../manifests/hooks/retention.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { countText } from "../../model/base/text.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { createdAt, isTerminating } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { PRUNE_TRAILER } from "../inventory/state-config-map.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import type { Orphan } from "./dependents.ts";

/**
 * Why the prune needs confirmation: Git has no objects, or the prune limit is exceeded. A wrong
 * path, a renamed folder or truncated generator output looks just like an intended removal.
 *
 * @param prunable The orphans that would be deleted.
 */
export function explainPruneLimit(
  prunable: readonly Orphan[],
  snapshot: Snapshot,
): string | undefined {
  const { desired, members, rules } = snapshot;
  if (snapshot.confirmedPrune === desired.revision) return undefined;
  const toDelete = prunable.filter(
    ({ object }) => !isTerminating(object) && retentionOf(object) !== "disposable",
  );
  const count = withoutReplaced(toDelete, snapshot).length;
  if (count === 0) return undefined;
  const isEmpty = desired.manifests.length === 0;
  const exceedsLimit =
    count > rules.prune.objectsMax && count * 100 > rules.prune.percentMax * members.size;
  if (!isEmpty && !exceedsLimit) return undefined;
  const cause = isEmpty
    ? "Git contains no objects"
    : `prune limit exceeded (${countText(count, "object")} of ${members.size})`;
  return `${cause}: to confirm pruning, add the commit trailer "${PRUNE_TRAILER}: ${rules.name}"`;
}

/**
 * Kinds that are often renamed with each change, because they are immutable or to restart their
 * consumers.
 */
const RENAMED_KINDS: ReadonlySet<string> = new Set(["ConfigMap", "Secret", "Job.batch"]);

/** @see https://github.com/kubernetes-sigs/kustomize/blob/master/api/hasher/hasher.go */
const KUSTOMIZE_HASH = /-[24-9bcdfghkmt]{10}$/;

/** A name suffix that looks like a checksum, revision or version. */
const GENERATED_SUFFIX = /[-.](?:[a-z]*\d[a-z\d]*|[a-f]{5,})(?:[-.]\d+)*$/;

/**
 * Leaves out the orphans that Git has replaced with the same name and another suffix. Only
 * kustomize's hash certainly marks a version. Other suffixes may just number separate objects, so
 * each new object then replaces only one orphan.
 */
function withoutReplaced(orphans: readonly Orphan[], snapshot: Snapshot): readonly Orphan[] {
  const matchedManifests = new Set<Manifest>();
  return orphans.filter(({ ref, object }) => {
    const stem = stemOf(ref.id);
    if (stem === "") return true;
    const versions = snapshot.memos.call(groupByStem, snapshot.desired.manifests).get(stem) ?? [];
    if (KUSTOMIZE_HASH.test(ref.id.name)) return versions.length === 0;
    const successor = versions.find(
      (each) => !matchedManifests.has(each) && isNewer(each, object, snapshot),
    );
    if (successor !== undefined) matchedManifests.add(successor);
    return successor === undefined;
  });
}

function groupByStem(manifests: readonly Manifest[]): ReadonlyMap<string, readonly Manifest[]> {
  return groupBy(manifests, ({ id }) => stemOf(id));
}

/** The key without the generated suffix; empty if there is none. */
function stemOf(id: ObjectId): string {
  const suffix = KUSTOMIZE_HASH.exec(id.name) ?? GENERATED_SUFFIX.exec(id.name);
  if (suffix === null || !RENAMED_KINDS.has(kindKey(id))) return "";
  return objectKey({ ...id, name: id.name.slice(0, suffix.index) });
}

function isNewer({ id }: Manifest, orphan: JsonObject, snapshot: Snapshot): boolean {
  const live = findLive(objectKey(id), snapshot);
  return live === undefined || createdAt(live) > createdAt(orphan);
}
