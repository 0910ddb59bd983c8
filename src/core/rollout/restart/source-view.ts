import type { JsonObject } from "../../model/object/json.ts";
import type { ObjectId, ObjectKey } from "../../model/object/object-id.ts";
import type { Unreadable } from "../../model/object/observation.ts";
import type { ConfigReference } from "../references/config-references.ts";
import type { ReadKeys } from "./keys.ts";

/** The result of a GET of a Secret or ConfigMap, or its absence from a watch by name. */
export interface ConfigSourceRead {
  /**
   * Whether the read was made for this decision. If not, a `present` result has no `object`, and
   * means that the object exists without the `watched-by` label.
   */
  readonly isFresh: boolean;
  readonly observation:
    | { readonly kind: "present"; readonly object: JsonObject | undefined }
    | { readonly kind: "absent" }
    | Unreadable;
}

/** The observed state of the Secrets and ConfigMaps that the stack's workloads use. */
export interface ConfigSourceView {
  /** `undefined` if the digest keys are unavailable, so that changes cannot be detected. */
  readonly keys: ContentDigester | undefined;
  /** Why `keys` is unavailable, or empty. */
  readonly reason: string;
  /** The watched objects. */
  readonly watched: ReadonlyMap<ObjectKey, JsonObject>;
  /** For each list, by `listKey`: why it is unavailable, or empty if it has synced. */
  readonly lists: ReadonlyMap<string, string>;
  /** Whether `reason` is a denial. */
  readonly isForbidden?: boolean;
  /** The keys of `lists` whose error is a denial. */
  readonly forbiddenLists?: ReadonlySet<string>;
  /** The objects that were read individually. */
  readonly read: ReadonlyMap<ObjectKey, ConfigSourceRead>;
  /** How many objects need a watch of their own, but have none because such watches are limited. */
  readonly unwatchedCount: number;
}

export function listKey({ kind, namespace }: Pick<ObjectId, "kind" | "namespace">): string {
  return `${kind}/${namespace}`;
}

export function configSourceId(
  { kind, name }: Pick<ConfigReference, "kind" | "name">,
  namespace: string,
): ObjectId {
  return { group: "", kind, namespace, name };
}

/**
 * Computes keyed digests of Secrets and ConfigMaps, so that a digest cannot be used to guess their
 * content. A digest names its key (`k1.9f86…`), so rotating the key is not a change.
 */
export interface ContentDigester {
  /**
   * The digest of an object's content under the newest key. One that covers only some of the object's
   * keys names them (`k1.9f86…:host,port`), so it can be checked after a workload has begun to read others.
   */
  digest(source: JsonObject, readKeys?: ReadKeys): string;
  /**
   * Whether a digest matches the object's content. Returns `undefined` if its key no longer exists.
   */
  isSame(source: JsonObject, digest: string): boolean | undefined;
}
