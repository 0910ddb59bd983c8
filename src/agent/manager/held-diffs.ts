import {
  appliedDigestOf,
  isAnyDigestSensitive,
} from "../../core/manifests/inputs/render-digest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { annotationOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { diffManifests } from "../../core/report/diff/change.ts";
import type { ObjectDiff } from "../../core/state/status/status-document.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

export type HeldDiffs = ReadonlyMap<string, ObjectDiff | undefined>;

/**
 * The diffs of a stack's held changes, by object id. The stored status has none, because a ConfigMap is no place
 * for manifests, so a standby compares the stored revisions.
 * @param known The last result for this revision.
 * @throws {ClusterError}
 */
export async function readHeldDiffs(
  { cache, source, state }: Reconciler,
  known: HeldDiffs | undefined,
): Promise<HeldDiffs> {
  const [status, { manifests = [], revision } = {}] = [await state.readStatus(), source.desired];
  const diffs = new Map<string, ObjectDiff | undefined>();
  if (status === undefined || status.revision !== revision) return diffs;
  const refused = new Set(status.refusals.map(({ id }) => id));
  const unknown = status.objects.flatMap(({ blockers, id }) => {
    if (blockers.length === 0 && !refused.has(id)) return [];
    const manifest = manifests[indexOfKey(manifests, id)];
    const live = manifest && cache.rollouts?.get(objectKey(manifest.id))?.object;
    const [commit, digest] = [
      live && annotationOf(live, CONTROL_KEYS.revision),
      appliedDigestOf(live),
    ];
    if (!manifest || !commit || (commit === revision && digest === manifest.digest)) return [];
    diffs.set(id, known?.get(id));
    return known?.has(id) ? [] : { commit, digest, key: objectKey(manifest.id), live, manifest };
  });
  for (const [commit, held] of Map.groupBy(unknown, (each) => each.commit)) {
    const digests = new Map(held.map(({ key, digest }) => [key, digest]));
    const earlier = await source.earlierManifests.read(commit, digests);
    for (const { digest, key, live, manifest } of held) {
      const applied = earlier.get(key);
      if (typeof applied !== "object") continue;
      // Only a plan knows which of a chart's generated values are in use.
      const hasGenerated = [applied, manifest].some((each) => each.rendering?.generated?.length);
      const isSensitive = hasGenerated || isAnyDigestSensitive(digest, manifest.digest);
      const change = { applied: applied.body, wanted: manifest.body, live, isSensitive };
      const diff = diffManifests(manifest.id, { ...change, generated: [], step: undefined });
      diffs.set(key, diff && source.inputs.secrets.maskMessages(diff));
    }
  }
  return diffs;
}
