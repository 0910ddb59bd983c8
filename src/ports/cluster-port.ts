import type { Operation } from "fast-json-patch";
import type { Permission } from "../core/config/install/rbac.ts";
import type { WatchedEdit } from "../core/drift/watched-edits.ts";
import type { Capabilities } from "../core/manifests/render/api-use.ts";
import type { ClusterErrorCode } from "../core/model/base/errors.ts";
import type { Masked } from "../core/model/masking/output-mask.ts";
import type { JsonObject } from "../core/model/object/json.ts";
import type { ObjectId, ObjectKey, ObjectRef } from "../core/model/object/object-id.ts";
import type { Observation, Presence } from "../core/model/object/observation.ts";
import type { ContainerLogRequest } from "../core/report/inspection.ts";
import type { KindFacts } from "../core/rollout/rollout-status.ts";

/** A kind that the API server serves at one version. */
export interface ServedKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  /** The resource's name in URLs: `deployments`. */
  readonly plural: string;
  readonly isNamespaced: boolean;
  readonly facts: KindFacts;
}

/** Selects objects of one kind. */
export interface ObjectSelection {
  readonly apiVersion: string;
  readonly kind: string;
  /** Empty: all namespaces, or a cluster-scoped kind. */
  readonly namespace: string;
  readonly labelSelector: string;
  /** Empty: any name. */
  readonly name: string;
  /** For lists only. It cannot be combined with `name`. */
  readonly fieldSelector?: string;
  /**
   * For watches only: the stack can sync without this watch, so a missing permission is not an
   * error.
   */
  readonly isOptional?: boolean;
  /** For watches only: an object may have no more than its kind and `metadataOfCreation`. */
  readonly isMetadataOnly?: boolean;
}

/**
 * @param key Names the changed object. It is `undefined` after a LIST or a change of watch state.
 * @param previous The object before an update.
 */
export type WatchHandler = (key: ObjectKey | undefined, previous?: JsonObject) => void;

/** A list that is kept up to date by a watch. Reading it costs no request. */
export interface ResourceWatch {
  readonly selection: ObjectSelection;
  /**
   * Returns the current state in constant time. Its maps are updated in place, so copy what must
   * survive an `await`.
   *
   * `syncing` means that the first list has not completed. `unreadable` means that the list is
   * failing and being retried; `objects` is then the last known state, and does not prove that an
   * object is absent.
   */
  state(): WatchState;
  /** Discards the watch and lists again. A synced state becomes `syncing` at once, and keeps its objects meanwhile. */
  relist(): void;
  stop(): void;
}

export interface WriteGuard {
  /**
   * Checked just before sending, because the Lease may be lost while the request is queued. If it
   * returns false, the write fails with `conflict`.
   */
  readonly mayWrite?: (() => boolean) | undefined;
}

export interface CreateRequest extends WriteGuard {
  readonly ref: ObjectRef;
  readonly body: JsonObject;
  /** The result may have only `metadata`, so that a large object is not sent back. */
  readonly isMetadataOnly?: boolean;
}

export interface WatchState {
  readonly kind: "syncing" | "synced" | "not-served" | "unreadable";
  /** Why the watch is not synced, in one sentence. Empty when it is. */
  readonly reason: string;
  /** For `unreadable`: the API error's code, if there was one. */
  readonly code?: ClusterErrorCode | undefined;
  /** For `unreadable`: Lockstep's own limits for the tenant forbid the watch, rather than RBAC. */
  readonly isPolicyDenial?: true;
  readonly objects: ReadonlyMap<ObjectKey, JsonObject>;
  /**
   * The last state of the 100 most recently deleted Jobs. A Job with a TTL of zero is deleted as
   * soon as it finishes, so its result can be read only here.
   */
  readonly deletedJobs: ReadonlyMap<ObjectKey, JsonObject>;
  /**
   * The edits of each object that the watch has seen since the last list. They identify the writer
   * of a drift when `managedFields` cannot.
   */
  readonly edits?: ReadonlyMap<ObjectKey, readonly WatchedEdit[]>;
  /** The newest resource version seen in a list, event or bookmark of this selection; empty before the first list. */
  readonly resourceVersion: string;
  /**
   * Replaces `resourceVersion` in a state that combines several watches. Returns the resource
   * version of the watch that covers the object.
   */
  readonly resourceVersionAt?: (id: ObjectId) => string;
  /** Set if the list is complete only in these namespaces, although the selection is cluster-wide. */
  readonly onlyNamespaces?: { readonly has: (namespace: string) => boolean };
  /** Increases with each change of `objects` or `kind`. */
  readonly version: number;
}

/** The result of `findKindsOf`. Each list is sorted, and has entries such as `Deployment.apps`. */
export interface KindSearchResult {
  /** Kinds with at least one matching object. */
  readonly kinds: readonly string[];
  /** Kinds that Lockstep is forbidden to list. */
  readonly forbiddenKinds: readonly string[];
  /** Kinds whose list failed temporarily. `*.<group>` stands for a group whose discovery failed. */
  readonly unavailableKinds: readonly string[];
}

export interface ApplyRequest extends WriteGuard {
  readonly ref: ObjectRef;
  /** The apply configuration. For an object that exists it carries `metadata.uid` and `metadata.resourceVersion`. */
  readonly body: JsonObject;
  readonly isDryRun: boolean;
}

export interface DeleteRequest extends WriteGuard {
  readonly ref: ObjectRef;
  readonly uid: string;
  readonly resourceVersion: string;
  /** Leaves owned objects in place (orphan propagation). Otherwise they are deleted first. */
  readonly keepsDependents?: boolean;
  /** Removes the object at once, without waiting for the garbage collector. */
  readonly isBackground?: boolean;
}

export interface ApplyResult {
  readonly object: JsonObject;
  /** Whether the server created the object (201) rather than changed it (200). */
  readonly isCreated: boolean;
}

/** One RFC 6902 operation. */
export type JsonPatchOperation = Operation;

/** A Kubernetes Event about one object. */
export interface ClusterEvent extends WriteGuard {
  readonly regarding: ObjectRef & { readonly uid: string };
  readonly type: "Normal" | "Warning";
  /** A CamelCase reason, such as `Held`, `DriftReverted` or `Stalled`. */
  readonly reason: string;
  readonly note: Masked<string>;
  /** Counts events with the same reason as one series, even if their notes differ. */
  readonly isSeries?: boolean;
}

/**
 * Access to one cluster under one field manager name. Methods that send requests throw
 * `ClusterError`.
 */
export interface ClusterPort {
  /**
   * Finds a kind at `version`, which defaults to the server's preferred version. A miss reloads
   * cached discovery, at a limited rate.
   */
  findKind(kind: {
    readonly group: string;
    readonly kind: string;
    readonly version?: string;
    /** The kind is usually not served, so a miss reloads discovery at most once a minute. */
    readonly isRarelyServed?: boolean;
  }): Promise<ServedKind | undefined>;
  /**
   * The server's version and APIs, from cached discovery unless `isFresh`. The kinds of
   * `unavailableGroups` are missing.
   */
  readCapabilities(
    isFresh: boolean,
  ): Promise<Capabilities & { readonly unavailableGroups: readonly string[] }>;
  /** One fresh GET by name. A denial is thrown like any other failure; `readOrElse` tolerates it. */
  read(ref: ObjectRef): Promise<Presence>;
  /**
   * Fresh reads by name, with bounded concurrency. An API error becomes `unreadable`. For many
   * objects of one kind and namespace, a LIST first finds out which of them exist.
   *
   * @param readOne Replaces `read`. It is not called for objects that the LIST shows to be absent.
   */
  readMany(
    refs: readonly ObjectRef[],
    readOne?: (ref: ObjectRef) => Promise<Observation>,
  ): Promise<ReadonlyMap<ObjectKey, Observation>>;
  /** One fresh, paged LIST (from etcd, not the server's watch cache). */
  list(selection: ObjectSelection): Promise<readonly JsonObject[]>;
  /**
   * Finds the kinds that have objects with these labels, by one short list per kind, in all groups
   * or in one. A kind that cannot be listed cluster-wide is listed in `namespaces`.
   */
  findKindsOf(
    labelSelector: string,
    group?: string,
    namespaces?: readonly string[],
  ): Promise<KindSearchResult>;
  /** Server-side apply, with `force` and strict field validation. */
  apply(request: ApplyRequest): Promise<ApplyResult>;
  /**
   * Creates by POST, so the second of two concurrent creates gets `conflict`. It is for Lockstep's
   * own objects, which have no manifest in Git.
   */
  create(request: CreateRequest): Promise<JsonObject>;
  /** A dry-run create by POST, which shows what a newly created object would hold. */
  dryRunCreate(request: CreateRequest): Promise<JsonObject>;
  /** Sends a JSON patch (`application/json-patch+json`) as our field manager. */
  patchMetadata(
    request: WriteGuard & {
      readonly ref: ObjectRef;
      readonly patch: readonly JsonPatchOperation[];
      /** The patch only ends the stack's ownership, which the access policy allows more widely. */
      readonly isRelease?: true;
    },
  ): Promise<JsonObject>;
  /**
   * Deletes exactly that version of the object, with foreground propagation unless
   * the request says otherwise. Throws `conflict` if the object is missing or has changed.
   */
  delete(request: DeleteRequest): Promise<void>;
  /**
   * Starts a watch. `onChange` runs after the state is updated, and never before this call has
   * returned.
   */
  watch(selection: ObjectSelection, onChange: WatchHandler): ResourceWatch;
  /** Like `kubectl auth can-i`. Revisions are stored only through a port that has this method. */
  isAllowed?(permission: Permission): Promise<boolean>;
  /** The lines of a container's log as they arrive, each after its time. */
  readLog?(request: ContainerLogRequest, signal: AbortSignal): AsyncIterable<readonly string[]>;
  recordEvent(event: ClusterEvent): Promise<void>;
  /** The number of requests sent so far, for metrics and tests. */
  requestCounts(): { readonly reads: number; readonly writes: number; readonly watches: number };
  close(): Promise<void>;
}
