import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  idOf,
  isTerminating,
  resourceVersionOf,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import { typeMetaOf } from "../../kinds/model/resource.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { ownersOf } from "../runtime/ownership.ts";
import {
  finalizersWithout,
  mergePatch,
  remove,
  type Write,
  warningEvent,
} from "../runtime/writes.ts";

const FOREGROUND_FINALIZER = "foregroundDeletion";
const ORPHAN_FINALIZER = "orphan";

/**
 * Deletes objects whose owners are gone, and finalizes owners that wait for their dependents.
 * @see https://kubernetes.io/docs/concepts/architecture/garbage-collection/
 */
export function garbageCollector(): Controller {
  return {
    name: "garbage-collector-controller",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile,
  };
}

/**
 * Requeues the object if it has owners or is terminating, its dependents when its deletion starts
 * or finishes, and any owners that lost it as a dependent.
 */
function affectedObjects(change: Change, view: ClusterView): readonly ObjectLocation[] {
  const { location, kind, object, before } = change;
  const isDeleted = kind === "deleted";
  const ownLocation =
    !isDeleted && (ownersOf(object).length > 0 || isTerminating(object)) ? [location] : [];
  const deletionStartedOrFinished =
    isDeleted || (isTerminating(object) && !(before && isTerminating(before)));
  const dependents = deletionStartedOrFinished ? view.ownedBy(uidOf(object)) : [];
  const owners = isDeleted ? ownersOf(before ?? object) : removedOwners(change);
  return [
    ...ownLocation,
    ...dependents.flatMap((each) => locationOf(each, view)),
    ...owners.flatMap((each) => ownerLocation(each, location.namespace, view) ?? []),
  ];
}

/** The owner references that this change removed. */
function removedOwners({ object, before }: Change): readonly Json[] {
  const currentUids = new Set(ownersOf(object).map((each) => textAt(each, "uid")));
  return ownersOf(before).filter((each) => !currentUids.has(textAt(each, "uid")));
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const object = view.get(location);
  if (object === undefined) return NO_WRITES;
  if (isTerminating(object)) return { writes: finalizeOwner(object, view) };
  return { writes: collectDependent(object, view) };
}

/** Removes a terminating object's finalizer once its dependents are orphaned or deleted. */
function finalizeOwner(object: JsonObject, view: ClusterView): readonly Write[] {
  const finalizers = listAt(object, "metadata", "finalizers");
  const dependents = view.ownedBy(uidOf(object));
  if (finalizers.includes(ORPHAN_FINALIZER)) {
    return dependents.length > 0
      ? dependents.map((each) => removeOwnerReferences(each, new Set([uidOf(object)])))
      : [removeFinalizer(object, ORPHAN_FINALIZER)];
  }
  if (!finalizers.includes(FOREGROUND_FINALIZER)) return [];
  return dependents.some((each) => blocksOwnerDeletion(each, object))
    ? []
    : [removeFinalizer(object, FOREGROUND_FINALIZER)];
}

function blocksOwnerDeletion(dependent: JsonObject, owner: JsonObject): boolean {
  return ownersOf(dependent).some(
    (each) => textAt(each, "uid") === uidOf(owner) && valueAt(each, "blockOwnerDeletion") === true,
  );
}

/**
 * Deletes an object once none of its owners remains. If some remain, it only removes the references to
 * the others.
 */
function collectDependent(object: JsonObject, view: ClusterView): readonly Write[] {
  const owners = ownersOf(object).map((reference) => ({
    reference,
    state: stateOfOwner(reference, object, view),
  }));
  const invalidOwner = owners.find(({ state }) => state === "other-namespace");
  if (invalidOwner !== undefined) return [warnOfInvalidNamespace(object, invalidOwner.reference)];
  const missingOrDeletingOwners = owners.filter(({ state }) => state !== "exists");
  if (
    missingOrDeletingOwners.length === 0 ||
    missingOrDeletingOwners.some(({ state }) => state === "unknown")
  ) {
    return [];
  }
  if (missingOrDeletingOwners.length < owners.length) {
    const uids = missingOrDeletingOwners.map(({ reference }) => textAt(reference, "uid") ?? "");
    return [removeOwnerReferences(object, new Set(uids))];
  }
  const propagationPolicy = propagationPolicyFor(object, owners, view);
  const unblockWrites = propagationPolicy === "Foreground" ? unblockOwners(object, view) : [];
  return [...unblockWrites, remove(object, { propagationPolicy })];
}

/**
 * Breaks a possible ownership cycle in a foreground deletion, in which each object would wait for the
 * next forever. If one of the object's dependents is itself being deleted in the foreground, this clears
 * `blockOwnerDeletion` in the object's owner references. Like the real collector, it does not detect an
 * object that owns itself.
 * @see
 * https://github.com/kubernetes/kubernetes/blob/v1.34.0/pkg/controller/garbagecollector/garbagecollector.go
 */
function unblockOwners(object: JsonObject, view: ClusterView): readonly Write[] {
  if (!view.ownedBy(uidOf(object)).some(waitsForDependents)) return [];
  const ownerReferences = ownersOf(object).map((each) =>
    isJsonObject(each) ? { ...each, blockOwnerDeletion: false } : each,
  );
  return [patchMetadata(object, { ownerReferences })];
}

/**
 * The Event for a cluster-scoped object with a namespaced owner. That reference is invalid, so the
 * object is never collected.
 */
function warnOfInvalidNamespace(object: JsonObject, reference: Json): Write {
  const apiVersionAndKind = `${textAt(reference, "apiVersion") ?? ""}/${textAt(reference, "kind") ?? ""}`;
  const owner = `${apiVersionAndKind}, namespace: , name: ${textAt(reference, "name") ?? ""}, uid: ${textAt(reference, "uid") ?? ""}`;
  const message = `ownerRef [${owner}] does not exist in namespace "${idOf(object).namespace}"`;
  return warningEvent(object, "OwnerRefInvalidNamespace", message);
}

function propagationPolicyFor(
  object: JsonObject,
  owners: readonly { readonly state: OwnerState }[],
  view: ClusterView,
): string {
  const finalizers = listAt(object, "metadata", "finalizers");
  const hasWaitingOwner = owners.some(({ state }) => state === "waiting");
  if (hasWaitingOwner && view.ownedBy(uidOf(object)).length > 0) return "Foreground";
  if (finalizers.includes(ORPHAN_FINALIZER)) return "Orphan";
  return finalizers.includes(FOREGROUND_FINALIZER) ? "Foreground" : "Background";
}

/**
 * The state of the owner that an owner reference names. `waiting`: it is being deleted in the
 * foreground. `unknown`: its kind is not served. `other-namespace`: it is namespaced, but its dependent
 * is cluster-scoped.
 */
type OwnerState = "exists" | "gone" | "waiting" | "unknown" | "other-namespace";

function stateOfOwner(reference: Json, object: JsonObject, view: ClusterView): OwnerState {
  const { namespace } = idOf(object);
  const location = ownerLocation(reference, namespace, view);
  if (location === undefined) return "unknown";
  if (location.namespace === "" && namespace === "" && isNamespacedOwner(reference, view)) {
    return "other-namespace";
  }
  const owner = view.get(location);
  if (owner === undefined || uidOf(owner) !== textAt(reference, "uid")) return "gone";
  return waitsForDependents(owner) ? "waiting" : "exists";
}

function waitsForDependents(object: JsonObject): boolean {
  return (
    isTerminating(object) && listAt(object, "metadata", "finalizers").includes(FOREGROUND_FINALIZER)
  );
}

function isNamespacedOwner(reference: Json, view: ClusterView): boolean {
  return view.resourceOf(typeMetaOf(reference))?.isNamespaced === true;
}

function ownerLocation(
  reference: Json,
  namespace: string,
  view: ClusterView,
): ObjectLocation | undefined {
  const resource = view.resourceOf(typeMetaOf(reference));
  if (resource === undefined) return undefined;
  return {
    group: resource.group,
    plural: resource.plural,
    namespace: resource.isNamespaced ? namespace : "",
    name: textAt(reference, "name") ?? "",
  };
}

function locationOf(object: JsonObject, view: ClusterView): readonly ObjectLocation[] {
  const resource = view.resourceOf(typeMetaOf(object));
  const { namespace, name } = idOf(object);
  if (resource === undefined) return [];
  return [{ group: resource.group, plural: resource.plural, namespace, name }];
}

function removeOwnerReferences(object: JsonObject, uids: ReadonlySet<string>): Write {
  const remainingOwners = ownersOf(object).filter((each) => !uids.has(textAt(each, "uid") ?? ""));
  return patchMetadata(object, {
    ownerReferences: remainingOwners.length === 0 ? null : remainingOwners,
  });
}

function removeFinalizer(object: JsonObject, finalizer: string): Write {
  return patchMetadata(object, { finalizers: finalizersWithout(object, finalizer) });
}

/**
 * Patches metadata, with the uid and resourceVersion as preconditions. A merge patch replaces whole
 * lists, so without them it could overwrite a concurrent change.
 */
function patchMetadata(object: JsonObject, metadata: JsonObject): Write {
  const preconditions = { uid: uidOf(object), resourceVersion: resourceVersionOf(object) };
  return mergePatch(object, { metadata: { ...preconditions, ...metadata } });
}
