import type { WatchedEdit } from "../../../core/drift/watched-edits.ts";
import { setOrDelete } from "../../../core/model/base/collections.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import type { ObjectId, ObjectKey } from "../../../core/model/object/object-id.ts";
import type {
  ClusterPort,
  ObjectSelection,
  ResourceWatch,
  WatchHandler,
  WatchState,
} from "../../../ports/cluster-port.ts";

/** The part of a cluster-wide selection that covers one namespace or one cluster-scoped object. */
export interface WatchPart {
  readonly selection: ObjectSelection;
  /**
   * Whether Git has objects in this part. Any other part is skipped if its watch is forbidden and
   * has no cached objects.
   */
  readonly isRequired: boolean;
}

interface FallbackOptions {
  readonly cluster: Pick<ClusterPort, "watch">;
  readonly onChange: WatchHandler;
  readonly findParts: () => readonly WatchPart[];
  readonly mayWatchAll: boolean;
}

/**
 * Watches a kind cluster-wide. If RBAC or the stack's allowed namespaces forbid that, it watches
 * the stack's namespaces or named objects one by one.
 */
export class FallbackWatch implements ResourceWatch {
  readonly selection: ObjectSelection;
  readonly #options: FallbackOptions;
  #clusterWideWatch: ResourceWatch | undefined;
  /** The fallback watches, keyed by namespace or object name. */
  readonly #partWatches = new Map<string, ResourceWatch>();
  readonly #forbiddenOptionalParts = new Map<string, WatchState>();
  readonly #objects = new Map<ObjectKey, JsonObject>();
  readonly #deletedJobs = new Map<ObjectKey, JsonObject>();
  readonly #edits = new Map<ObjectKey, readonly WatchedEdit[]>();
  /**
   * The state of a syncing part, else of a failed one, else of any. `undefined` while the
   * cluster-wide watch is in use.
   */
  #worstPartState: WatchState | undefined;
  #version = 0;

  constructor(selection: ObjectSelection, options: FallbackOptions) {
    this.selection = selection;
    this.#options = options;
    if (options.mayWatchAll) this.#clusterWideWatch = this.#watch(selection);
    this.#update();
  }

  /** Whether the fallback watches are synced and in use, so that only part of the cluster is covered. */
  get isPartial(): boolean {
    return this.#worstPartState?.kind === "synced";
  }

  state(): WatchState {
    const version = this.#version;
    if (this.#worstPartState === undefined && this.#clusterWideWatch !== undefined) {
      return { ...this.#clusterWideWatch.state(), version };
    }
    return {
      kind: "synced",
      reason: "",
      ...this.#worstPartState,
      objects: this.#objects,
      deletedJobs: this.#deletedJobs,
      edits: this.#edits,
      version,
      resourceVersion: "",
      resourceVersionAt: this.#resourceVersionAt,
      onlyNamespaces: this.#partWatches,
    };
  }

  /**
   * Starts and stops the fallback watches. Call it when the stack's namespaces or objects may have
   * changed.
   */
  rescope(): void {
    if (this.#worstPartState !== undefined || this.#needsFallback) this.#handleChange(undefined);
  }

  relist(): void {
    this.#forbiddenOptionalParts.clear();
    for (const watch of [this.#clusterWideWatch, ...this.#partWatches.values()]) watch?.relist();
  }

  stop(): void {
    for (const watch of [this.#clusterWideWatch, ...this.#partWatches.values()]) watch?.stop();
  }

  get #needsFallback(): boolean {
    return this.#clusterWideWatch === undefined || isForbidden(this.#clusterWideWatch.state());
  }

  readonly #resourceVersionAt = (id: ObjectId): string =>
    this.#partWatches.get(partKey(id))?.state().resourceVersion ?? "";

  #watch(selection: ObjectSelection): ResourceWatch {
    const watch = this.#options.cluster.watch(selection, (key, previous) => {
      if (key !== undefined && watch !== this.#clusterWideWatch) {
        this.#copyFromPart(key, watch.state());
      }
      this.#handleChange(key, previous);
    });
    return watch;
  }

  /** @param key `undefined` if the change concerns a watch as a whole, rather than one object. */
  #handleChange(key: ObjectKey | undefined, previous?: JsonObject): void {
    if (key === undefined) this.#update();
    this.#version += 1;
    this.#options.onChange(key, previous);
  }

  #update(): void {
    this.#watchParts(this.#needsFallback ? this.#options.findParts() : []);
    if (this.#partWatches.size === 0 && this.#options.mayWatchAll) {
      this.#clusterWideWatch ??= this.#watch(this.selection);
    }
    const states = [...this.#partWatches.values()].map((watch) => watch.state());
    this.#worstPartState =
      states.find(({ kind }) => kind === "syncing") ??
      states.find(({ kind }) => kind !== "synced") ??
      states[0];
    if (this.#clusterWideWatch === undefined) {
      this.#worstPartState ??= [...this.#forbiddenOptionalParts.values()][0];
    }
    for (const map of [this.#objects, this.#deletedJobs, this.#edits]) map.clear();
    for (const state of states) {
      for (const key of [...state.objects.keys(), ...state.deletedJobs.keys()]) {
        this.#copyFromPart(key, state);
      }
    }
    if (!this.isPartial) return;
    // Stop the cluster-wide watch, whose retries would fill the audit log with denied requests.
    this.#clusterWideWatch?.stop();
    this.#clusterWideWatch = undefined;
  }

  #watchParts(parts: readonly WatchPart[]): void {
    const keysToStop = new Set(this.#partWatches.keys());
    for (const { selection, isRequired } of parts) {
      const key = partKey(selection);
      if (!isRequired && this.#forbiddenOptionalParts.has(key)) continue;
      const watch = this.#partWatches.get(key) ?? this.#watch(selection);
      this.#partWatches.set(key, watch);
      const state = watch.state();
      if (isRequired || !isForbidden(state) || state.objects.size > 0) {
        keysToStop.delete(key);
        this.#forbiddenOptionalParts.delete(key);
      } else {
        keysToStop.add(key);
        this.#forbiddenOptionalParts.set(key, state);
      }
    }
    for (const key of keysToStop) {
      this.#partWatches.get(key)?.stop();
      this.#partWatches.delete(key);
    }
  }

  #copyFromPart(key: ObjectKey, partState: WatchState): void {
    setOrDelete(this.#objects, key, partState.objects.get(key));
    setOrDelete(this.#edits, key, partState.edits?.get(key));
    setOrDelete(this.#deletedJobs, key, partState.deletedJobs.get(key));
    const [oldest] = this.#deletedJobs.keys();
    const sizeMax = DELETED_JOBS_PER_PART_MAX * this.#partWatches.size;
    if (oldest !== undefined && this.#deletedJobs.size > sizeMax) this.#deletedJobs.delete(oldest);
  }
}

/** The maximum number of deleted Jobs that are remembered, per fallback watch. */
const DELETED_JOBS_PER_PART_MAX = 100;

export function isForbidden({ kind, code }: WatchState): boolean {
  return kind === "unreadable" && code === "forbidden";
}

function partKey({ namespace, name }: Pick<ObjectId, "namespace" | "name">): string {
  return namespace === "" ? `/${name}` : namespace;
}
