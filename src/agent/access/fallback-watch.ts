import { put } from "../../core/base/collections.ts";
import type { JsonObject } from "../../core/object/json.ts";
import type { ObjectId, ObjectKey } from "../../core/object/object-id.ts";
import type {
  ClusterPort,
  Following,
  FollowingState,
  Selection,
  WatchHandler,
} from "../../ports/cluster-port.ts";

/** One namespace, or one cluster-scoped object, of a selection. */
export interface Part {
  readonly selection: Selection;
  /**
   * Whether Git has objects in this part. A part that is not required is skipped if it is
   * forbidden.
   */
  readonly isRequired: boolean;
}

interface FallbackOptions {
  readonly cluster: Pick<ClusterPort, "follow">;
  readonly onChange: WatchHandler;
  readonly findParts: () => readonly Part[];
  readonly mayWatchAll: boolean;
}

type Edits = NonNullable<ReturnType<NonNullable<FollowingState["edits"]>["get"]>>;

/**
 * Watches a kind cluster-wide. If RBAC forbids that, it watches the stack's namespaces or named
 * objects one by one.
 */
export class FallbackWatch implements Following {
  readonly selection: Selection;
  readonly #options: FallbackOptions;
  #whole: Following | undefined;
  /** By namespace or name. */
  readonly #parts = new Map<string, Following>();
  readonly #skipped = new Map<string, FollowingState>();
  readonly #objects = new Map<ObjectKey, JsonObject>();
  readonly #gone = new Map<ObjectKey, JsonObject>();
  readonly #edits = new Map<ObjectKey, Edits>();
  /**
   * The least healthy state among the parts. `undefined` while the cluster-wide watch is in use.
   */
  #worst: FollowingState | undefined;
  #version = 0;

  constructor(selection: Selection, options: FallbackOptions) {
    this.selection = selection;
    this.#options = options;
    if (options.mayWatchAll) this.#whole = this.#watch(selection);
    this.#update();
  }

  /** Whether it is synced without covering the whole cluster. */
  get isPartial(): boolean {
    return this.#worst?.kind === "synced";
  }

  state(): FollowingState {
    const version = this.#version;
    if (this.#worst === undefined && this.#whole !== undefined) {
      return { ...this.#whole.state(), version };
    }
    return {
      kind: "synced",
      reason: "",
      changedAtMs: 0,
      ...this.#worst,
      objects: this.#objects,
      gone: this.#gone,
      edits: this.#edits,
      version,
      resourceVersion: "",
      resourceVersionAt: this.#resourceVersionAt,
    };
  }

  /** Call this when the parts may have changed. */
  rescope(): void {
    if (
      this.#worst !== undefined ||
      this.#whole === undefined ||
      isForbidden(this.#whole.state())
    ) {
      this.#changed(undefined);
    }
  }

  relist(): void {
    this.#skipped.clear();
    for (const watch of [this.#whole, ...this.#parts.values()]) watch?.relist();
  }

  stop(): void {
    for (const watch of [this.#whole, ...this.#parts.values()]) watch?.stop();
  }

  readonly #resourceVersionAt = (id: ObjectId): string =>
    this.#parts.get(placeOf(id))?.state().resourceVersion ?? "";

  #watch(selection: Selection): Following {
    const watch = this.#options.cluster.follow(selection, (key) => {
      if (key !== undefined && watch !== this.#whole) this.#copy(key, watch.state());
      this.#changed(key);
    });
    return watch;
  }

  #changed(key: ObjectKey | undefined): void {
    if (key === undefined) this.#update();
    this.#version += 1;
    this.#options.onChange(key);
  }

  #update(): void {
    const isSplit = this.#whole === undefined || isForbidden(this.#whole.state());
    this.#watchParts(isSplit ? this.#options.findParts() : []);
    if (this.#parts.size === 0 && this.#options.mayWatchAll) {
      this.#whole ??= this.#watch(this.selection);
    }
    const states = [...this.#parts.values()].map((watch) => watch.state());
    this.#worst =
      states.find(({ kind }) => kind === "syncing") ??
      states.find(({ kind }) => kind !== "synced") ??
      states[0];
    if (this.#whole === undefined) this.#worst ??= [...this.#skipped.values()][0];
    for (const map of [this.#objects, this.#gone, this.#edits]) map.clear();
    for (const state of states) {
      for (const key of [...state.objects.keys(), ...state.gone.keys()]) this.#copy(key, state);
    }
    if (!this.isPartial) return;
    // Retrying would fill the audit log with denied requests.
    this.#whole?.stop();
    this.#whole = undefined;
  }

  #watchParts(parts: readonly Part[]): void {
    const unwanted = new Set(this.#parts.keys());
    for (const { selection, isRequired } of parts) {
      const place = placeOf(selection);
      if (!isRequired && this.#skipped.has(place)) continue;
      const watch = this.#parts.get(place) ?? this.#watch(selection);
      this.#parts.set(place, watch);
      const state = watch.state();
      if (isRequired || !isForbidden(state) || state.objects.size > 0) {
        unwanted.delete(place);
        this.#skipped.delete(place);
      } else {
        unwanted.add(place);
        this.#skipped.set(place, state);
      }
    }
    for (const place of unwanted) {
      this.#parts.get(place)?.stop();
      this.#parts.delete(place);
    }
  }

  #copy(key: ObjectKey, from: FollowingState): void {
    put(this.#objects, key, from.objects.get(key));
    put(this.#edits, key, from.edits?.get(key));
    put(this.#gone, key, from.gone.get(key));
    const [oldest] = this.#gone.keys();
    if (oldest !== undefined && this.#gone.size > GONE_PER_PART_MAX * this.#parts.size) {
      this.#gone.delete(oldest);
    }
  }
}

const GONE_PER_PART_MAX = 100;

export function isForbidden({ kind, code }: FollowingState): boolean {
  return kind === "unreadable" && code === "forbidden";
}

function placeOf({ namespace, name }: Pick<ObjectId, "namespace" | "name">): string {
  return namespace === "" ? `/${name}` : namespace;
}
