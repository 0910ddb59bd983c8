import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { isInCollection, VOLUME_CLAIMS, VOLUMES } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { finalizersWithout, mergePatch, remove, writeStatus } from "../runtime/writes.ts";

const PROTECTION_FINALIZER = "kubernetes.io/pv-protection";

/**
 * Updates the phase of volumes, and deletes released ones whose reclaim policy is `Delete`.
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#reclaiming
 */
export function volumeController(): Controller {
  return {
    name: "persistentvolume-controller",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile,
  };
}

function affectedObjects({ location, object }: Change): readonly ObjectLocation[] {
  if (isInCollection(location, VOLUMES)) return [location];
  const name = isInCollection(location, VOLUME_CLAIMS)
    ? textAt(object, "spec", "volumeName")
    : undefined;
  return name === undefined ? [] : [{ ...VOLUMES, namespace: "", name }];
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const volume = view.get(location);
  if (volume === undefined) return NO_WRITES;
  const phase = phaseOf(volume, view);
  if (isTerminating(volume)) {
    const finalizers = listAt(volume, "metadata", "finalizers");
    if (phase === "Bound" || !finalizers.includes(PROTECTION_FINALIZER)) return NO_WRITES;
    const remainingFinalizers = finalizersWithout(volume, PROTECTION_FINALIZER);
    return { writes: [mergePatch(volume, { metadata: { finalizers: remainingFinalizers } })] };
  }
  if (textAt(volume, "status", "phase") !== phase) {
    return {
      writes: writeStatus(volume, {
        ...objectAt(volume, "status"),
        phase,
        lastPhaseTransitionTime: formatTimestamp(view.now),
      }),
    };
  }
  const policy = textAt(volume, "spec", "persistentVolumeReclaimPolicy");
  return phase === "Released" && policy === "Delete" ? { writes: [remove(volume)] } : NO_WRITES;
}

function phaseOf(volume: JsonObject, view: ClusterView): string {
  const reference = objectAt(volume, "spec", "claimRef");
  const uid = textAt(reference, "uid");
  if (uid === undefined) return "Available";
  const namespace = textAt(reference, "namespace") ?? "";
  const claim = view.get({
    ...VOLUME_CLAIMS,
    namespace,
    name: textAt(reference, "name") ?? "",
  });
  return claim !== undefined && uidOf(claim) === uid ? "Bound" : "Released";
}
