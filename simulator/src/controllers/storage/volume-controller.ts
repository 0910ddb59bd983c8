import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { timeText } from "../../base/time-text.ts";
import { isOf, VOLUME_CLAIMS, VOLUMES } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import { finalizersWithout, mergePatch, remove, writeStatus } from "../runtime/writes.ts";

const PROTECTION = "kubernetes.io/pv-protection";

/**
 * Updates the phase of volumes, and deletes released ones whose reclaim policy is `Delete`.
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#reclaiming
 */
export function volumeController(): Controller {
  return {
    name: "persistentvolume-controller",
    userAgent: "kube-controller-manager",
    concerns,
    decide,
  };
}

function concerns({ place: location, object }: Change): readonly ObjectLocation[] {
  if (isOf(location, VOLUMES)) return [location];
  const name = isOf(location, VOLUME_CLAIMS) ? textAt(object, "spec", "volumeName") : undefined;
  return name === undefined ? [] : [{ ...VOLUMES, namespace: "", name }];
}

function decide(location: ObjectLocation, view: ClusterView): Decision {
  const volume = view.get(location);
  if (volume === undefined) return NO_WRITES;
  const phase = phaseOf(volume, view);
  if (isTerminating(volume)) {
    const finalizers = listAt(volume, "metadata", "finalizers");
    if (phase === "Bound" || !finalizers.includes(PROTECTION)) return NO_WRITES;
    const next = finalizersWithout(volume, PROTECTION);
    return { writes: [mergePatch(volume, { metadata: { finalizers: next } })] };
  }
  if (textAt(volume, "status", "phase") !== phase) {
    return {
      writes: writeStatus(volume, {
        ...objectAt(volume, "status"),
        phase,
        lastPhaseTransitionTime: timeText(view.now),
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
