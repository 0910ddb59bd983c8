import { type JsonObject, objectAt, textAt } from "../../object/json.ts";
import { annotationOf } from "../../object/live-object.ts";
import type { RolloutReading } from "../reading.ts";
import { conditionStatus, conditionText } from "../status.ts";
import { failed, firstShut, OK, type Verdict, waiting } from "../verdict.ts";

/** Conditions under which the volume is not of the size or class that the claim asks for. */
const CHANGING: readonly string[] = [
  "ControllerResizeError",
  "NodeResizeError",
  "ModifyVolumeError",
  "Resizing",
  "FileSystemResizePending",
  "ModifyingVolume",
];

/**
 * A PersistentVolumeClaim is ready when it is bound and its volume is of the size that it asks for. One whose volume is
 * gone has failed.
 *
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#expanding-persistent-volumes-claims
 */
export function assessClaim(reading: RolloutReading): Verdict {
  const { object } = reading;
  const phase = textAt(object, "status", "phase");
  if (phase === "Lost") return failed("phase Lost: its volume is gone");
  if (phase === "Pending" && waitsForFirstPod(reading)) return OK;
  if (phase !== "Bound") return waiting("NotReady", `phase ${phase ?? "unknown"}, not Bound`);
  return firstShut([
    assessResize(object),
    ...CHANGING.map((type) =>
      conditionStatus(object, type) === "True"
        ? waiting("RollingOut", conditionText(object, type))
        : OK,
    ),
  ]);
}

/** What the storage says of a resize by resource: `NodeResizeInfeasible` and the like are final. */
function assessResize(body: JsonObject): Verdict {
  const states = objectAt(body, "status", "allocatedResourceStatuses") ?? {};
  const infeasible = Object.values(states).find(
    (state) => typeof state === "string" && state.endsWith("Infeasible"),
  );
  return typeof infeasible === "string" ? failed(`it cannot be resized: ${infeasible}`) : OK;
}

/**
 * A PersistentVolume is ready when a claim may take it or has taken it. One that was released keeps the data of a claim
 * that is gone, and nobody can take it.
 *
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#phase
 */
export function assessVolume({ object }: RolloutReading): Verdict {
  const phase = textAt(object, "status", "phase");
  if (phase === "Available" || phase === "Bound") return OK;
  if (phase !== "Failed") {
    return waiting("NotReady", `phase ${phase ?? "unknown"}, neither Available nor Bound`);
  }
  const message = textAt(object, "status", "message") ?? "no reason given";
  return failed(`phase Failed: ${message}`);
}

/**
 * Such a claim is only bound once a pod uses it, so waiting for it would hold that very pod. The scheduler's annotation
 * shows that a pod has come and provisioning has begun.
 *
 * @see https://kubernetes.io/docs/concepts/storage/storage-classes/#volume-binding-mode
 */
function waitsForFirstPod({ object, related = [] }: RolloutReading): boolean {
  return (
    textAt(related[0], "volumeBindingMode") === "WaitForFirstConsumer" &&
    textAt(object, "spec", "volumeName") === undefined &&
    annotationOf(object, "volume.kubernetes.io/selected-node") === undefined
  );
}
