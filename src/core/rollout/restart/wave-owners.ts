import type { Operation } from "fast-json-patch";
import { isJsonObject, type Json, type JsonObject, listAt } from "../../model/object/json.ts";
import { resourceVersionOf } from "../../model/object/live-object.ts";

/**
 * An ownerReference from a Secret or ConfigMap to a workload that uses it, added by Wave. Wave is a
 * controller that restarts pods when their configuration changes, and is unrelated to sync waves.
 */
export interface WaveOwner {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

/**
 * The finalizer that lets Wave remove its references before a workload is deleted. Once Wave is
 * uninstalled, the finalizer blocks the deletion forever.
 */
export const WAVE_FINALIZER = "wave.pusher.com/finalizer";

const WAVE_OWNER_KINDS: ReadonlySet<string> = new Set(["Deployment", "StatefulSet", "DaemonSet"]);

/**
 * The ownerReferences of a Secret or ConfigMap that have exactly the form that Wave writes. They
 * make the garbage collector delete the object with its last owner.
 * @see https://github.com/wave-k8s/wave/blob/master/pkg/core/owner_references.go
 */
export function findWaveOwners(secretOrConfigMap: JsonObject): readonly WaveOwner[] {
  return listAt(secretOrConfigMap, "metadata", "ownerReferences").flatMap(
    (each) => asWaveOwner(each) ?? [],
  );
}

function asWaveOwner(reference: Json): WaveOwner | undefined {
  if (!isJsonObject(reference)) return undefined;
  const { apiVersion, kind, name, uid, controller, blockOwnerDeletion, ...otherFields } = reference;
  const hasWaveShape =
    apiVersion === "apps/v1" &&
    controller === false &&
    blockOwnerDeletion === true &&
    Object.keys(otherFields).length === 0;
  const hasId = typeof kind === "string" && typeof name === "string" && typeof uid === "string";
  return hasWaveShape && hasId && WAVE_OWNER_KINDS.has(kind) ? { kind, name, uid } : undefined;
}

/**
 * A JSON patch that removes Wave's references to these uids and keeps all others in order. It is
 * guarded by the resourceVersion.
 */
export function waveOwnerRemovalPatch(
  secretOrConfigMap: JsonObject,
  ownerUids: ReadonlySet<string>,
): readonly Operation[] {
  const remainingReferences = listAt(secretOrConfigMap, "metadata", "ownerReferences").filter(
    (each) => !ownerUids.has(asWaveOwner(each)?.uid ?? ""),
  );
  const path = "/metadata/ownerReferences";
  return [
    remainingReferences.length === 0
      ? { op: "remove", path }
      : { op: "replace", path, value: remainingReferences },
    {
      op: "replace",
      path: "/metadata/resourceVersion",
      value: resourceVersionOf(secretOrConfigMap),
    },
  ];
}
