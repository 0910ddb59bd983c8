import { findReachable, Index, setOrDelete } from "../../model/base/collections.ts";
import { compareText } from "../../model/base/text.ts";
import { type Json, type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf, uidOf } from "../../model/object/live-object.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";

/**
 * The kinds of owned objects that are checked for a custom resource's rollout. Jobs are excluded,
 * because they are not part of a rollout.
 */
export const OWNED_KINDS: readonly { readonly apiVersion: string; readonly kind: string }[] = [
  ...["Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"].map((kind) => ({
    apiVersion: "apps/v1",
    kind,
  })),
  { apiVersion: "v1", kind: "Pod" },
];

/** A custom resource that an owner reference names. */
export interface CustomOwner {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  /** The owned object's namespace, because an owner reference has none. */
  readonly namespace: string;
}

/**
 * Indexes objects by their owner references, so that a lookup does not scan them all. An "owner key" is an
 * owner's uid, or for a Deployment also its `namespace/name`.
 */
export class OwnerIndex {
  readonly #objects = new Map<ObjectKey, JsonObject>();
  /** Resolves an owner reference to the indexed object that it names. */
  readonly #ownersByOwnerKey = new Map<string, JsonObject>();
  /** The keys of the owned objects, by owner key. */
  readonly #ownedKeys = new Index<ObjectKey>();
  readonly #customOwners = new Map<string, CustomOwner>();

  /** The custom resources that own an indexed object, by uid. */
  get customOwners(): ReadonlyMap<string, CustomOwner> {
    return this.#customOwners;
  }

  get(key: ObjectKey): JsonObject | undefined {
    return this.#objects.get(key);
  }

  /**
   * Adds or replaces an object, or removes it if `object` is `undefined`. Returns whether
   * `customOwners` changed.
   */
  set(key: ObjectKey, object: JsonObject | undefined): boolean {
    const previousObject = this.#objects.get(key);
    if (!setOrDelete(this.#objects, key, object)) return false;
    if (previousObject !== undefined) {
      for (const ownerKey of keysAsOwner(previousObject)) this.#ownersByOwnerKey.delete(ownerKey);
      for (const each of referencedOwnerKeys(previousObject)) this.#ownedKeys.delete(each, key);
    }
    if (object !== undefined) {
      for (const ownerKey of keysAsOwner(object)) this.#ownersByOwnerKey.set(ownerKey, object);
      for (const each of referencedOwnerKeys(object)) this.#ownedKeys.add(each, key);
    }
    return [previousObject, object]
      .map((each) => each && this.#updateCustomOwners(each))
      .includes(true);
  }

  /** The objects that an owner owns directly or indirectly, sorted by key. */
  findDescendants(uid: string): readonly JsonObject[] {
    const descendants = new Map<ObjectKey, JsonObject>();
    const ownerKeys = new Set([uid]);
    for (const ownerKey of ownerKeys) {
      for (const key of this.#ownedKeys.get(ownerKey)) {
        const object = this.#objects.get(key);
        if (object === undefined) continue;
        // A match by Deployment name counts only for a pod whose ReplicaSet is gone.
        if (isDeploymentNameKey(ownerKey) && this.#hasIndexedOwner(object)) continue;
        descendants.set(key, object);
        for (const each of keysAsOwner(object)) ownerKeys.add(each);
      }
    }
    return [...descendants].toSorted(([a], [b]) => compareText(a, b)).map(([, object]) => object);
  }

  /** The owner keys of all direct and indirect owners, which include their uids. */
  findAncestors(key: ObjectKey): ReadonlySet<string> {
    return findReachable(referencedOwnerKeys(this.#objects.get(key) ?? {}), (ownerKey) =>
      referencedOwnerKeys(this.#ownersByOwnerKey.get(ownerKey) ?? {}),
    );
  }

  #hasIndexedOwner(object: JsonObject): boolean {
    return ownerReferencesOf(object).some((each) =>
      this.#ownersByOwnerKey.has(textAt(each, "uid") ?? ""),
    );
  }

  #updateCustomOwners(object: JsonObject): boolean {
    const { size: previousSize } = this.#customOwners;
    for (const reference of ownerReferencesOf(object)) {
      const [apiVersion = "", kind = "", name = "", uid = ""] = REFERENCE_FIELDS.map((field) =>
        textAt(reference, field),
      );
      if (isBuiltInKind({ apiVersion, kind })) continue;
      const owner = { apiVersion, kind, name, namespace: idOf(object).namespace };
      setOrDelete(this.#customOwners, uid, this.#ownedKeys.get(uid).size === 0 ? undefined : owner);
    }
    return previousSize !== this.#customOwners.size;
  }
}

const REFERENCE_FIELDS = ["apiVersion", "kind", "name", "uid"];

function ownerReferencesOf(object: JsonObject): readonly Json[] {
  return listAt(object, "metadata", "ownerReferences");
}

/**
 * The keys by which owner references can find an object: its uid, and for a Deployment also
 * `namespace/name`, because its ReplicaSet can be deleted while the last pods still terminate.
 */
function keysAsOwner(object: JsonObject): readonly string[] {
  const { group, kind, namespace, name } = idOf(object);
  const isDeployment = group === "apps" && kind === "Deployment";
  return isDeployment ? [uidOf(object), `${namespace}/${name}`] : [uidOf(object)];
}

function referencedOwnerKeys(object: JsonObject): readonly string[] {
  return ownerReferencesOf(object).flatMap((owner) => {
    const [uid = "", name = ""] = [textAt(owner, "uid"), textAt(owner, "name")];
    if (textAt(owner, "kind") !== "ReplicaSet") return [uid];
    // A Deployment names its ReplicaSets `<deployment>-<hash>`.
    return [uid, `${idOf(object).namespace}/${name.slice(0, name.lastIndexOf("-"))}`];
  });
}

function isDeploymentNameKey(ownerKey: string): boolean {
  return ownerKey.includes("/");
}
