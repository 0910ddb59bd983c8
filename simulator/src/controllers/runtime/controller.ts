import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { StatusError } from "../../base/status-error.ts";
import type { Resource } from "../../kinds/model/resource.ts";
import type { Change, Collection, ObjectLocation } from "../../store/object-store.ts";
import type { Write } from "./writes.ts";

/** The kinds whose objects a workload adopts if they match its selector and have no controller. */
export type AdoptableKind = "Pod" | "ReplicaSet";

/** A read-only view of the cluster's current state. */
export interface ClusterView {
  /** Epoch milliseconds. */
  readonly now: number;
  get(location: ObjectLocation): JsonObject | undefined;
  /** Sorted by namespace and name. The default is all namespaces. */
  list(collection: Collection, namespace?: string): readonly JsonObject[];
  /** The objects of any kind with an owner reference to this uid. */
  ownedBy(uid: string): readonly JsonObject[];
  /** The Pods or ReplicaSets in a namespace that have no controller. */
  withoutController(kind: AdoptableKind, namespace: string): readonly JsonObject[];
  /** The API resource of a kind, or `undefined` if it is not served. */
  resourceOf(typeMeta: {
    readonly apiVersion: string;
    readonly kind: string;
  }): Resource | undefined;
  /** All kinds that are served, in all versions. */
  resources(): readonly Resource[];
  /** Returns random lower-case letters and digits, as in generated names. */
  randomString(length: number): string;
}

/** The result of one reconcile. */
export interface ReconcileResult {
  /** The writes are executed in order. The first one that fails stops the rest. */
  readonly writes: readonly Write[];
  /** Requeues the object after this delay, even if nothing changes. */
  readonly requeueAfterMs?: number;
}

export const NO_WRITES: ReconcileResult = { writes: [] };

/**
 * Reconciles the objects of one kind. It is level-triggered: `affectedObjects` maps a change to the
 * objects to requeue, and `reconcile` reads only the current state.
 * @see https://kubernetes.io/docs/concepts/architecture/controller/
 */
export interface Controller {
  /** The name that its Events show as their source, such as `deployment-controller`. */
  readonly name: string;
  /** The real controller's user agent, which becomes the field manager of the writes. */
  readonly userAgent: string;
  /** The objects to reconcile after a change to any object. */
  readonly affectedObjects: (change: Change, view: ClusterView) => readonly ObjectLocation[];
  /**
   * Computes the writes for one object. It has no side effects, except on the controller's own
   * timing state.
   */
  readonly reconcile: (location: ObjectLocation, view: ClusterView) => ReconcileResult;
  /**
   * Returns the writes, such as Events, that report an API error from the last reconcile. The
   * reconcile is retried regardless.
   */
  readonly reportError?: (
    location: ObjectLocation,
    view: ClusterView,
    error: StatusError,
  ) => readonly Write[];
}

/**
 * The maximum length of a name prefix: the 63 characters of a DNS label, minus the random suffix.
 */
const PREFIX_LENGTH_MAX = 58;

/** Appends a random suffix to `prefix`, as the API server does for `generateName`. */
export function generatedName(prefix: string, view: ClusterView): string {
  return `${prefix.slice(0, PREFIX_LENGTH_MAX)}${view.randomString(5)}`;
}
