import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { withMetadata } from "../base/fields.ts";

/** All objects of one kind, across API versions. */
export interface Collection {
  readonly group: string;
  /** Plural name, such as `deployments`. */
  readonly plural: string;
}

/** Identifies one object in the store. */
export interface ObjectLocation extends Collection {
  /** Empty for a cluster-scoped object. */
  readonly namespace: string;
  readonly name: string;
}

/** A change to one object. `object` has the resourceVersion of the change, even for a deletion. */
export interface Change {
  readonly kind: "added" | "modified" | "deleted";
  readonly location: ObjectLocation;
  readonly object: JsonObject;
  /** The previous state, or `undefined` for a new object. */
  readonly before: JsonObject | undefined;
  /** The store's revision after the change, which is also the object's new resourceVersion. */
  readonly revision: number;
}

/** The objects of a collection at one revision. */
export interface Listing {
  readonly items: readonly JsonObject[];
  readonly revision: number;
}

/**
 * Holds all objects of the cluster in memory, and writes each change to disk before it becomes
 * visible. All methods are synchronous, so consecutive calls cannot interleave with other writers.
 *
 * Objects are stored in the version that they were written in. The store sets only
 * `metadata.resourceVersion`.
 */
export interface ObjectStore {
  /**
   * The revision of the last change. As in etcd, it is one counter for the whole store, and it provides
   * the resourceVersions.
   */
  readonly revision: number;
  get(location: ObjectLocation): JsonObject | undefined;
  /** Ordered by namespace and name. An empty namespace means all. */
  list(collection: Collection, namespace?: string): Listing;
  /**
   * The objects at an earlier revision, for the next page of a list. Returns `undefined` if the changes
   * since that revision are no longer kept.
   */
  listAt(
    collection: Collection,
    query: { namespace: string; revision: number },
  ): Listing | undefined;
  /**
   * Creates or replaces an object.
   * @returns the object with its new resourceVersion.
   * @throws {StatusError} 507 when a limit is reached.
   */
  put(location: ObjectLocation, object: JsonObject): JsonObject;
  /** @returns the object that was removed, with the resourceVersion of its deletion. */
  remove(location: ObjectLocation): JsonObject | undefined;
  /**
   * The changes to a collection after `revision`, oldest first. Returns `undefined` if some of them are
   * no longer kept, which a watch reports as 410 Gone.
   */
  changesSince(collection: Collection, revision: number): readonly Change[] | undefined;
  /**
   * Calls `listener` synchronously for each change to the collection, or to any collection by
   * default.
   * @returns A function that stops the watch.
   */
  watch(listener: (change: Change) => void, collection?: Collection): () => void;
  /** Flushes and closes the state file. */
  close(): void;
}

export function withRevision(object: JsonObject, revision: number): JsonObject {
  return withMetadata(object, { resourceVersion: String(revision) });
}
