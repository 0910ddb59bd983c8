import type { JsonObject } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { Selection } from "../../../ports/cluster-port.ts";
import { shareEqualParts, trimForCache } from "./cached-object.ts";
import { type Partition, partitionValueOf } from "./partitions.ts";

/**
 * How long the objects that no informer has taken are kept after the last `take`. Most belong to
 * stacks that are still starting, and the rest are never needed.
 */
const KEEP_MS = 60_000;

/**
 * The objects of a list that several informers share, grouped into partitions by ApplySet, name or
 * namespace. Each partition is kept up to date until its informer takes it as its initial list.
 */
export class SharedList {
  readonly #partitionBy: Partition["by"];
  /** The selection of one of the informers. It determines which fields of an object are cached. */
  readonly #selection: Selection;
  /** The objects by partition. `undefined` after `drop`. */
  #partitions: Map<string, Map<ObjectKey, JsonObject>> | undefined = new Map();
  readonly #takenPartitions = new Set<string>();
  #lastStored: JsonObject | undefined;
  #dropTimer: NodeJS.Timeout | undefined;

  constructor(by: Partition["by"], selection: Selection) {
    this.#partitionBy = by;
    this.#selection = selection;
  }

  set(object: JsonObject): void {
    const value = partitionValueOf(object, this.#partitionBy);
    if (this.#partitions === undefined || this.#takenPartitions.has(value)) return;
    const stored = shareEqualParts(trimForCache(object, this.#selection), this.#lastStored);
    const objects = this.#partitions.get(value) ?? new Map<ObjectKey, JsonObject>();
    this.#partitions.set(value, objects.set(objectKey(idOf(stored)), stored));
    this.#lastStored = stored;
  }

  delete(value: string, key: ObjectKey): void {
    this.#partitions?.get(value)?.delete(key);
  }

  /**
   * Removes and returns the objects of a partition. Returns `undefined` if they were already taken
   * or dropped, and the caller must then list them itself.
   */
  take(value: string): ReadonlyMap<ObjectKey, JsonObject> | undefined {
    if (this.#partitions === undefined || this.#takenPartitions.has(value)) return undefined;
    const objects = this.#partitions.get(value) ?? new Map<ObjectKey, JsonObject>();
    this.#partitions.delete(value);
    this.#takenPartitions.add(value);
    this.dropLater();
    return objects;
  }

  dropLater(): void {
    clearTimeout(this.#dropTimer);
    this.#dropTimer = setTimeout(() => this.drop(), KEEP_MS).unref();
  }

  drop(): void {
    clearTimeout(this.#dropTimer);
    this.#partitions = undefined;
    this.#lastStored = undefined;
    this.#takenPartitions.clear();
  }
}
