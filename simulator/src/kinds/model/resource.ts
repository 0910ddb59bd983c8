import { type Json, type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { FieldError } from "../../base/field-error.ts";
import type { Schema } from "../../schema/schema.ts";
import type { ObjectStore } from "../../store/object-store.ts";
import type { Column } from "../../tables/cells/column.ts";

/** The cluster state, clock and randomness that request handlers use. */
export interface ClusterContext {
  readonly store: ObjectStore;
  readonly servedResources: ServedResources;
  /** Epoch milliseconds. */
  readonly now: () => number;
  /** Returns random lower-case letters and digits, as in generated names. */
  readonly randomString: (length: number) => string;
  readonly newUid: () => string;
}

/**
 * How one kind is defaulted, prepared and validated, like a REST strategy in kube-apiserver. The
 * functions are pure, apart from reading the `ClusterContext`. Objects are in the resource's
 * version.
 *
 * Create: `setDefaults` → managedFields → `prepareCreate` → `validate`.
 * Update: `setDefaults` → managedFields → `prepareUpdate` → `validate` and `validateUpdate`.
 */
export interface Strategy {
  /** Fills in omitted fields. Idempotent. */
  readonly setDefaults: (object: JsonObject) => JsonObject;
  /**
   * Adds what admission and allocation set on a new object, such as a service account, clusterIP or
   * finalizers. No field manager owns these fields.
   */
  readonly prepareCreate: (object: JsonObject, context: ClusterContext) => JsonObject;
  /**
   * Carries allocated values, such as a clusterIP, over from `live` to `next`. The caller handles
   * `status` and `generation`.
   */
  readonly prepareUpdate: (
    next: JsonObject,
    live: JsonObject,
    context: ClusterContext,
  ) => JsonObject;
  /** @returns all errors, in the real server's order. */
  readonly validate: (object: JsonObject, context: ClusterContext) => readonly FieldError[];
  /** Runs only on create, before `validate`. */
  readonly validateCreate?: (object: JsonObject) => readonly FieldError[];
  /** Returns the warnings for an accepted write. `live` is `undefined` for a create. */
  readonly warnings?: (next: JsonObject, live: JsonObject | undefined) => readonly string[];
  /** Validates what depends on both the new and the live object, such as immutable fields. */
  readonly validateUpdate: (next: JsonObject, live: JsonObject) => readonly FieldError[];
  /**
   * What increments `metadata.generation`. `spec` means any change outside metadata and status.
   * Kinds with `none` have no generation.
   */
  readonly generation: "none" | "spec" | "spec-and-annotations";
}

export interface Subresource {
  readonly name:
    | "status"
    | "scale"
    | "binding"
    | "eviction"
    | "log"
    | "token"
    | "finalize"
    | "approval";
  /** Kind of the body, such as `Scale` of `autoscaling/v1`. */
  readonly kind: string;
  readonly group: string;
  readonly version: string;
  readonly verbs: readonly string[];
}

/** Where the scale subresource finds its values, as field names: `["spec", "replicas"]`. */
export interface ScalePaths {
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** The path of the selector, which is a string or an object. Empty if there is none. */
  readonly selector: readonly string[];
}

/** One kind's entry in discovery. */
export interface ApiResource {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly isNamespaced: boolean;
  readonly verbs: readonly string[];
  readonly subresources: readonly Subresource[];
}

/** One kind as it is served in one version. */
export interface Resource extends ApiResource {
  readonly listKind: string;
  readonly scale: ScalePaths | undefined;
  /** The schema of the whole object. */
  readonly schema: Schema;
  /**
   * Whether a CRD defines the kind. If so, the CRD's schema prunes unknown fields, and strategic merge
   * patches are not supported.
   */
  readonly isCustom: boolean;
  /**
   * For a custom kind, all versions in its CRD, served or not, because managedFields may refer to any of
   * them.
   */
  readonly versions?: readonly string[];
  /** JSON paths of a CRD's `selectableFields`, such as `.spec.color`; left out for built-in kinds. */
  readonly selectableFields?: readonly string[];
  /** The columns of `kubectl get`, in order, including name and age. */
  readonly columns: readonly Column[];
  readonly strategy: Strategy;
  /** The warning that each request gets, if this version is deprecated. */
  readonly deprecation?: string;
  /** Handles a create for kinds that are never stored, such as `SelfSubjectAccessReview`. */
  readonly handleVirtualCreate?: (
    object: JsonObject,
    context: ClusterContext,
    options: { readonly isDryRun: boolean },
  ) => JsonObject;
}

/**
 * The API resources that the cluster currently serves: built-in ones, and those of established CRDs.
 */
export interface ServedResources {
  /** In the order of discovery: groups by priority, versions newest first. */
  resources(): readonly Resource[];
  find(groupVersionResource: {
    group: string;
    version: string;
    plural: string;
  }): Resource | undefined;
  ofKind(groupVersionKind: { group: string; version: string; kind: string }): Resource | undefined;
}

/** Builds a strategy in which every step that `parts` omits does nothing. */
export function createStrategy(parts: Partial<Strategy>): Strategy {
  return {
    setDefaults: (object) => object,
    prepareCreate: (object) => object,
    prepareUpdate: (next) => next,
    validate: () => [],
    validateUpdate: () => [],
    generation: "none",
    ...parts,
  };
}

/** The apiVersion and kind of an object or reference, with empty strings for missing ones. */
export function typeMetaOf(value: Json): { readonly apiVersion: string; readonly kind: string } {
  return { apiVersion: textAt(value, "apiVersion") ?? "", kind: textAt(value, "kind") ?? "" };
}
