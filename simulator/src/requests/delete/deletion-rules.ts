import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  textsAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { conditionsOf } from "../../base/conditions.ts";
import { withMetadata } from "../../base/fields.ts";
import { groupKind } from "../../base/status-error.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import type { Resource } from "../../kinds/model/resource.ts";

export type Propagation = "Orphan" | "Foreground" | "Background";

export interface DeleteOptions {
  readonly isDryRun: boolean;
  /** `undefined` selects the kind's default. */
  readonly graceSeconds: number | undefined;
  /** The uid precondition. Empty if unset. */
  readonly uid: string;
  /** The resourceVersion precondition. Empty if unset. */
  readonly resourceVersion: string;
  /** `undefined` selects the kind's default. */
  readonly propagation: Propagation | undefined;
  /**
   * Whether the request has `orphanDependents: false`, a deprecated way to request `Background`. With
   * it, a delete that does not remove the object at once responds with 202 instead of 200.
   */
  readonly hasOrphanDependentsFalse: boolean;
}

interface DeletionContext {
  readonly resource: Resource;
  readonly options: DeleteOptions;
  /** Epoch milliseconds. */
  readonly now: number;
}

const FINALIZERS_BY_PROPAGATION: Readonly<Record<Propagation, readonly string[]>> = {
  Orphan: ["orphan"],
  Foreground: ["foregroundDeletion"],
  Background: [],
};
const CRD_KIND = "CustomResourceDefinition.apiextensions.k8s.io";
export const CRD_CLEANUP_FINALIZER = "customresourcecleanup.apiextensions.k8s.io";

/** Sets the deletion timestamp and finalizers. Returns `live` itself if nothing changes. */
export function markForDeletion(live: JsonObject, deletion: DeletionContext): JsonObject {
  switch (groupKind(deletion.resource)) {
    case "Namespace":
      return markNamespace(live, deletion);
    case CRD_KIND:
      return isTerminating(live)
        ? setPropagationFinalizer(live, deletion)
        : markCrd(live, deletion);
    default:
      return markObject(live, deletion);
  }
}

/**
 * Whether an object that is being deleted can leave the store, because no finalizer or grace period
 * remains.
 */
export function canBeRemoved(object: JsonObject): boolean {
  const isNamespace = object["apiVersion"] === "v1" && object["kind"] === "Namespace";
  return (
    listAt(object, "metadata", "finalizers").length === 0 &&
    (!isNamespace || listAt(object, "spec", "finalizers").length === 0) &&
    (numberAt(object, "metadata", "deletionGracePeriodSeconds") ?? 0) === 0
  );
}

function markObject(live: JsonObject, deletion: DeletionContext): JsonObject {
  const { resource, options, now } = deletion;
  const withFinalizer = setPropagationFinalizer(live, deletion);
  if (isTerminating(live)) return shortenGracePeriod(withFinalizer, deletion);
  const graceSeconds = gracePeriodSeconds({ object: live, resource }, options.graceSeconds);
  const generation = numberAt(withFinalizer, "metadata", "generation") ?? 0;
  return withMetadata(withFinalizer, {
    deletionTimestamp: formatTimestamp(now + graceSeconds * 1_000),
    ...(generation > 0 ? { generation: generation + 1 } : {}),
    deletionGracePeriodSeconds: graceSeconds,
  });
}

/**
 * Applies a second delete, which can only shorten the grace period. The period still counts from
 * the first delete. If the shorter period is already over, it ends now, but is recorded as one
 * second unless 0 was requested. That keeps the pod from being removed at once.
 */
function shortenGracePeriod(object: JsonObject, { options, now }: DeletionContext): JsonObject {
  const previousGraceSeconds = numberAt(object, "metadata", "deletionGracePeriodSeconds") ?? 0;
  const requested = options.graceSeconds ?? previousGraceSeconds;
  const graceSeconds = requested < 0 ? 1 : requested;
  if (graceSeconds >= previousGraceSeconds) return object;
  const deletionTimestamp = textAt(object, "metadata", "deletionTimestamp") ?? "";
  const nextEndMs = Date.parse(deletionTimestamp) + (graceSeconds - previousGraceSeconds) * 1_000;
  const isExpired = nextEndMs < now;
  return withMetadata(object, {
    deletionTimestamp: formatTimestamp(isExpired ? now : nextEndMs),
    deletionGracePeriodSeconds: isExpired ? Math.min(graceSeconds, 1) : graceSeconds,
  });
}

/**
 * Marks a namespace as terminating. Its `kubernetes` finalizer keeps the namespace in the store until it
 * is empty.
 */
function markNamespace(live: JsonObject, deletion: DeletionContext): JsonObject {
  const withFinalizer = setPropagationFinalizer(live, deletion);
  if (isTerminating(live)) return withFinalizer;
  const markedObject = withMetadata(withFinalizer, {
    deletionTimestamp: formatTimestamp(deletion.now),
  });
  return { ...markedObject, status: { ...objectAt(markedObject, "status"), phase: "Terminating" } };
}

/**
 * Marks a CRD as terminating. A cleanup finalizer keeps it until its custom resources are deleted.
 */
function markCrd(live: JsonObject, { now }: DeletionContext): JsonObject {
  const finalizers = textsAt(live, "metadata", "finalizers");
  const condition: JsonObject = {
    type: "Terminating",
    status: "True",
    lastTransitionTime: formatTimestamp(now),
    reason: "InstanceDeletionPending",
    message:
      "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon",
  };
  const otherConditions = conditionsOf(live).filter((each) => each["type"] !== "Terminating");
  const markedObject = withMetadata(live, {
    deletionTimestamp: formatTimestamp(now),
    finalizers: finalizers.includes(CRD_CLEANUP_FINALIZER)
      ? finalizers
      : [...finalizers, CRD_CLEANUP_FINALIZER],
  });
  return {
    ...markedObject,
    status: { ...objectAt(live, "status"), conditions: [...otherConditions, condition] },
  };
}

/** Sets the garbage collector's finalizer for the requested propagation policy. */
function setPropagationFinalizer(
  live: JsonObject,
  { resource, options }: DeletionContext,
): JsonObject {
  const liveFinalizers = textsAt(live, "metadata", "finalizers");
  const propagation = options.propagation ?? defaultPropagation(resource, liveFinalizers);
  const otherFinalizers = liveFinalizers.filter(
    (each) => each !== "orphan" && each !== "foregroundDeletion",
  );
  const nextFinalizers = [...otherFinalizers, ...FINALIZERS_BY_PROPAGATION[propagation]];
  if (nextFinalizers.join() === liveFinalizers.join()) return live;
  const { finalizers: _, ...metadata } = objectAt(live, "metadata") ?? {};
  return {
    ...live,
    metadata: nextFinalizers.length === 0 ? metadata : { ...metadata, finalizers: nextFinalizers },
  };
}

/** The kinds whose delete returns the object instead of a `Status`. */
const KINDS_RETURNING_DELETED_OBJECT: ReadonlySet<string> = new Set([
  "Pod",
  "Service",
  "ServiceAccount",
  "PersistentVolume",
  "PersistentVolumeClaim",
  "PodTemplate",
  "ResourceQuota",
  "StorageClass.storage.k8s.io",
  "CSIDriver.storage.k8s.io",
  "CSINode.storage.k8s.io",
  "VolumeAttachment.storage.k8s.io",
]);

/** The kinds whose default propagation policy is Orphan. */
const ORPHAN_BY_DEFAULT: ReadonlySet<string> = new Set(["ReplicationController", "Job.batch"]);

const ORPHANED_PODS_WARNING =
  "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress this warning";

export function returnsDeletedObject(resource: Resource): boolean {
  return KINDS_RETURNING_DELETED_OBJECT.has(groupKind(resource));
}

/** A garbage collector's finalizer that is already on the object overrides the kind's default. */
function defaultPropagation(resource: Resource, finalizers: readonly string[]): Propagation {
  if (finalizers.includes("orphan")) return "Orphan";
  if (finalizers.includes("foregroundDeletion")) return "Foreground";
  return ORPHAN_BY_DEFAULT.has(groupKind(resource)) ? "Orphan" : "Background";
}

/** Warns when a Job is deleted without a propagation policy. */
export function deletionWarnings(
  resource: Resource,
  propagation: Propagation | undefined,
): readonly string[] {
  return propagation === undefined && groupKind(resource) === "Job.batch"
    ? [ORPHANED_PODS_WARNING]
    : [];
}

/** Whether the kind supports graceful deletion. */
export function isGraceful(resource: Resource): boolean {
  return groupKind(resource) === "Pod";
}

/**
 * The grace period in seconds. It is 0 for kinds other than Pod, and for unscheduled or finished
 * pods. As on the real server, a pod's default is 30, and a negative value counts as 1.
 */
function gracePeriodSeconds(
  { object, resource }: { object: JsonObject; resource: Resource },
  requested: number | undefined,
): number {
  if (!isGraceful(resource)) return 0;
  const isNotRunning =
    (textAt(object, "spec", "nodeName") ?? "") === "" ||
    ["Succeeded", "Failed"].includes(textAt(object, "status", "phase") ?? "");
  if (isNotRunning) return 0;
  const seconds = requested ?? numberAt(object, "spec", "terminationGracePeriodSeconds") ?? 30;
  return seconds < 0 ? 1 : seconds;
}
