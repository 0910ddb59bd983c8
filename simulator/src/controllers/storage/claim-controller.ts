import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  annotationOf,
  idOf,
  isTerminating,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined } from "../../base/fields.ts";
import { parseTimestamp } from "../../base/timestamps.ts";
import {
  isInCollection,
  locationIn,
  PODS,
  STORAGE_CLASSES,
  VOLUME_CLAIMS,
  VOLUMES,
} from "../../kinds/model/collections.ts";
import { quantityNanos } from "../../kinds/model/quantity.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { claimNamesOf, isFinished } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import type { Timings } from "../runtime/timings.ts";
import {
  create,
  finalizersWithout,
  mergePatch,
  normalEvent,
  type Write,
  warningEvent,
  writeStatus,
} from "../runtime/writes.ts";

const PROTECTION_FINALIZER = "kubernetes.io/pvc-protection";
const DEFAULT_CLASS_ANNOTATION = "storageclass.kubernetes.io/is-default-class";

/**
 * Provisions volumes and binds claims to them.
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/
 */
export function claimController(timings: Timings): Controller {
  return {
    name: "persistentvolume-controller",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile: (location, view) => {
      const claim = view.get(location);
      if (claim === undefined) return NO_WRITES;
      if (isTerminating(claim)) return { writes: removeProtection(claim, view) };
      if (textAt(claim, "status", "phase") === "Bound") return NO_WRITES;
      return bind(claim, view, timings);
    },
  };
}

function affectedObjects(change: Change, view: ClusterView): readonly ObjectLocation[] {
  const { location, object } = change;
  if (isInCollection(location, VOLUME_CLAIMS)) return [location];
  if (isInCollection(location, PODS)) {
    return claimNamesOf(object).map((name) => ({
      ...VOLUME_CLAIMS,
      namespace: location.namespace,
      name,
    }));
  }
  if (!isInCollection(location, VOLUMES) && !isInCollection(location, STORAGE_CLASSES)) return [];
  return view
    .list(VOLUME_CLAIMS)
    .filter((each) => textAt(each, "status", "phase") !== "Bound")
    .map((each) => locationIn(VOLUME_CLAIMS, each));
}

/** Removes the finalizer of a terminating claim once no pod uses it. */
function removeProtection(claim: JsonObject, view: ClusterView): readonly Write[] {
  const finalizers = listAt(claim, "metadata", "finalizers");
  if (!finalizers.includes(PROTECTION_FINALIZER) || isUsedByPod(claim, view)) return [];
  return [
    mergePatch(claim, { metadata: { finalizers: finalizersWithout(claim, PROTECTION_FINALIZER) } }),
  ];
}

function isUsedByPod(claim: JsonObject, view: ClusterView): boolean {
  const { namespace, name } = idOf(claim);
  return view
    .list(PODS, namespace)
    .some((pod) => !isFinished(pod) && claimNamesOf(pod).includes(name));
}

function bind(claim: JsonObject, view: ClusterView, timings: Timings): ReconcileResult {
  const className = classOf(claim);
  if (className === undefined) {
    const defaultClassName = findDefaultClassName(view);
    if (defaultClassName !== undefined) {
      return { writes: [mergePatch(claim, { spec: { storageClassName: defaultClassName } })] };
    }
  }
  const volume = findVolume(claim, className ?? "", view.list(VOLUMES));
  if (volume !== undefined) return { writes: bindTo(claim, volume) };
  if (textAt(claim, "spec", "volumeName") !== undefined) return NO_WRITES;
  return provision(claim, view, timings);
}

function provision(claim: JsonObject, view: ClusterView, timings: Timings): ReconcileResult {
  const className = classOf(claim) ?? "";
  if (className === "") {
    const message = "no persistent volumes available for this claim and no storage class is set";
    return { writes: [normalEvent(claim, "FailedBinding", message)] };
  }
  const storageClass = view.get({ ...STORAGE_CLASSES, namespace: "", name: className });
  if (storageClass === undefined) {
    const message = `storageclass.storage.k8s.io "${className}" not found`;
    return { writes: [warningEvent(claim, "ProvisioningFailed", message)] };
  }
  const waitsForConsumer = textAt(storageClass, "volumeBindingMode") === "WaitForFirstConsumer";
  if (waitsForConsumer && !isUsedByPod(claim, view)) {
    const message = "waiting for first consumer to be created before binding";
    return { writes: [normalEvent(claim, "WaitForFirstConsumer", message)] };
  }
  const createdMs = parseTimestamp(textAt(claim, "metadata", "creationTimestamp")) ?? view.now;
  const delayMs = createdMs + timings.provisionMs - view.now;
  if (delayMs > 0) return { writes: [], requeueAfterMs: delayMs };
  const volume = newVolume(claim, storageClass);
  const text = `Successfully provisioned volume ${idOf(volume).name}`;
  return { writes: [create(volume), normalEvent(claim, "ProvisioningSucceeded", text)] };
}

/**
 * The next write that binds a claim to a volume. Successive reconciles set the volume's `claimRef`, then
 * the claim's `volumeName`, and then the claim's status.
 */
function bindTo(claim: JsonObject, volume: JsonObject): readonly Write[] {
  if (textAt(volume, "spec", "claimRef", "uid") !== uidOf(claim)) {
    return [mergePatch(volume, { spec: { claimRef: referenceTo(claim) } })];
  }
  if (textAt(claim, "spec", "volumeName") === undefined) {
    const annotations = {
      "pv.kubernetes.io/bind-completed": "yes",
      "pv.kubernetes.io/bound-by-controller": "yes",
    };
    const spec = { volumeName: idOf(volume).name };
    return [mergePatch(claim, { metadata: { annotations }, spec })];
  }
  return writeStatus(claim, {
    ...objectAt(claim, "status"),
    phase: "Bound",
    accessModes: listAt(volume, "spec", "accessModes"),
    capacity: objectAt(volume, "spec", "capacity") ?? {},
  });
}

/**
 * The claim's storage class. `undefined` means the default class, and an empty string means no
 * class.
 */
function classOf(claim: JsonObject): string | undefined {
  return textAt(claim, "spec", "storageClassName");
}

function findDefaultClassName(view: ClusterView): string | undefined {
  const storageClass = view
    .list(STORAGE_CLASSES)
    .find((each) => annotationOf(each, DEFAULT_CLASS_ANNOTATION) === "true");
  return storageClass === undefined ? undefined : idOf(storageClass).name;
}

/**
 * The volume for a claim: its `volumeName`, a volume reserved for it, or else the smallest free
 * volume that fits.
 */
function findVolume(
  claim: JsonObject,
  className: string,
  volumes: readonly JsonObject[],
): JsonObject | undefined {
  const volumeName = textAt(claim, "spec", "volumeName");
  const freeVolumes = volumes.filter((each) => isFreeFor(each, claim));
  if (volumeName !== undefined) return freeVolumes.find((each) => idOf(each).name === volumeName);
  const reservedVolume = freeVolumes.find(
    (each) => textAt(each, "spec", "claimRef", "name") !== undefined,
  );
  if (reservedVolume !== undefined) return reservedVolume;
  const requestedSize = requestedStorage(claim);
  return freeVolumes
    .filter(
      (each) =>
        (textAt(each, "spec", "storageClassName") ?? "") === className &&
        capacityOf(each) >= requestedSize &&
        hasAccessModes(each, claim),
    )
    .toSorted((a, b) => (capacityOf(a) < capacityOf(b) ? -1 : 1))[0];
}

/** A provisioned volume for a claim. It has no real storage. */
function newVolume(claim: JsonObject, storageClass: JsonObject): JsonObject {
  const volumeName = `pvc-${uidOf(claim)}`;
  const provisioner = textAt(storageClass, "provisioner") ?? "";
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: {
      name: volumeName,
      annotations: { "pv.kubernetes.io/provisioned-by": provisioner },
    },
    spec: omitUndefined({
      accessModes: listAt(claim, "spec", "accessModes"),
      capacity: { storage: textAt(claim, "spec", "resources", "requests", "storage") ?? "1Gi" },
      claimRef: referenceTo(claim),
      csi: { driver: provisioner, volumeHandle: volumeName },
      persistentVolumeReclaimPolicy: textAt(storageClass, "reclaimPolicy") ?? "Delete",
      storageClassName: idOf(storageClass).name,
      volumeMode: textAt(claim, "spec", "volumeMode"),
    }),
  };
}

/** Whether a volume is unclaimed, or reserved for this claim. */
function isFreeFor(volume: JsonObject, claim: JsonObject): boolean {
  const reference = objectAt(volume, "spec", "claimRef");
  if (reference === undefined) return true;
  const { namespace, name } = idOf(claim);
  const uid = textAt(reference, "uid");
  return (
    textAt(reference, "namespace") === namespace &&
    textAt(reference, "name") === name &&
    (uid === undefined || uid === uidOf(claim))
  );
}

function hasAccessModes(volume: JsonObject, claim: JsonObject): boolean {
  const modes = listAt(volume, "spec", "accessModes");
  return listAt(claim, "spec", "accessModes").every((each) => modes.includes(each));
}

function requestedStorage(claim: JsonObject): bigint {
  return quantityNanos(textAt(claim, "spec", "resources", "requests", "storage") ?? "");
}

function capacityOf(volume: JsonObject): bigint {
  return quantityNanos(textAt(volume, "spec", "capacity", "storage") ?? "");
}

function referenceTo(claim: JsonObject): JsonObject {
  const { namespace, name } = idOf(claim);
  return { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name, uid: uidOf(claim) };
}
