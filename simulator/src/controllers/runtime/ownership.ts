import { uniqueBy } from "../../../../src/core/model/base/collections.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { groupOf } from "../../../../src/core/model/object/object-id.ts";
import { isInCollection } from "../../kinds/model/collections.ts";
import type { Change, Collection, ObjectLocation, ObjectStore } from "../../store/object-store.ts";
import type { ClusterView } from "./controller.ts";
import { type AdoptableKind } from "./controller.ts";

/** The controller owner reference to `owner`. */
export function newControllerRef(owner: JsonObject): JsonObject {
  return {
    apiVersion: textAt(owner, "apiVersion") ?? "",
    kind: textAt(owner, "kind") ?? "",
    name: textAt(owner, "metadata", "name") ?? "",
    uid: uidOf(owner),
    controller: true,
    blockOwnerDeletion: true,
  };
}

export function ownersOf(object: JsonObject | undefined): readonly Json[] {
  return listAt(object, "metadata", "ownerReferences");
}

export function controllerOf(object: JsonObject | undefined): Json | undefined {
  return ownersOf(object).find((each) => valueAt(each, "controller") === true);
}

/** Whether `owner` controls the object, by uid. */
export function isControlledBy(object: JsonObject, owner: JsonObject): boolean {
  return textAt(controllerOf(object), "uid") === uidOf(owner);
}

interface OwnerKind {
  readonly collection: Collection;
  readonly kind: string;
}

/**
 * The objects of `ownerKind` to reconcile after a change: the changed object itself if it is of that
 * kind, or else its current and previous controller of that kind.
 */
export function selfOrController(change: Change, ownerKind: OwnerKind): readonly ObjectLocation[] {
  if (isInCollection(change.location, ownerKind.collection)) return [change.location];
  const current = controllerLocation(change.object, change, ownerKind);
  const previous = controllerLocation(change.before, change, ownerKind);
  if (current === undefined || previous === undefined) return [current ?? previous ?? []].flat();
  return current.name === previous.name ? [current] : [previous, current];
}

function controllerLocation(
  object: JsonObject | undefined,
  change: Change,
  { collection, kind }: OwnerKind,
): ObjectLocation | undefined {
  const reference = controllerOf(object);
  if (textAt(reference, "kind") !== kind) return undefined;
  if (groupOf(textAt(reference, "apiVersion") ?? "") !== collection.group) return undefined;
  const name = textAt(reference, "name") ?? "";
  return { ...collection, namespace: change.location.namespace, name };
}

/** The objects of one kind that `owner` controls. */
export function controlledObjects(
  owner: JsonObject,
  kind: string,
  view: ClusterView,
): readonly JsonObject[] {
  return view
    .ownedBy(uidOf(owner))
    .filter((each) => idOf(each).kind === kind && isControlledBy(each, owner));
}

/** Indexes objects by owner uid. It watches the store to stay current. */
export interface OwnerIndex {
  ownedBy(uid: string): readonly JsonObject[];
  /** The Pods or ReplicaSets in a namespace that have no controller. */
  withoutController(kind: AdoptableKind, namespace: string): readonly JsonObject[];
  /** Adds an object that existed before the index was opened. */
  add(object: JsonObject): void;
  stop(): void;
}

/** Maps a key from `indexKeys` to its objects, by their uid. */
type ObjectsByKey = Map<string, Map<string, JsonObject>>;

/** Indexes all later changes. The caller must `add` the existing objects. */
export function openOwnerIndex(store: ObjectStore): OwnerIndex {
  const objectsByKey: ObjectsByKey = new Map();
  function add(object: JsonObject): void {
    for (const key of indexKeys(object)) {
      const bucket = objectsByKey.get(key) ?? new Map<string, JsonObject>();
      objectsByKey.set(key, bucket.set(uidOf(object), object));
    }
  }
  const stop = store.watch((change) => {
    if (change.before !== undefined) removeFromIndex(objectsByKey, change.before);
    if (change.kind !== "deleted") add(change.object);
  });
  return {
    ownedBy: (uid) => [...(objectsByKey.get(uid)?.values() ?? [])],
    withoutController: (kind, namespace) => [
      ...(objectsByKey.get(`${kind} ${namespace}`)?.values() ?? []),
    ],
    add,
    stop,
  };
}

/** The objects of all given collections, each once. */
export function objectsOf(
  store: ObjectStore,
  collections: readonly Collection[],
): readonly { readonly collection: Collection; readonly object: JsonObject }[] {
  return uniqueBy(collections, (each) => `${each.group}/${each.plural}`).flatMap((collection) =>
    store.list(collection).items.map((object) => ({ collection, object })),
  );
}

function removeFromIndex(objectsByKey: ObjectsByKey, object: JsonObject): void {
  for (const key of indexKeys(object)) {
    const bucket = objectsByKey.get(key);
    bucket?.delete(uidOf(object));
    if (bucket?.size === 0) objectsByKey.delete(key);
  }
}

/**
 * The index keys of an object: its owners' uids, plus its kind and namespace if it can be adopted.
 */
function indexKeys(object: JsonObject): readonly string[] {
  const ownerUids = ownersOf(object).map((owner) => textAt(owner, "uid") ?? "");
  const { kind, namespace } = idOf(object);
  const mayBeAdopted = kind === "Pod" || kind === "ReplicaSet";
  if (!mayBeAdopted || controllerOf(object) !== undefined) return ownerUids;
  return [...ownerUids, `${kind} ${namespace}`];
}
