import type { JsonObject } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { ObjectSelection } from "../../../ports/cluster-port.ts";
import { shareEqualParts, trimForCache } from "./cached-object.ts";
import { type Partition, partitionValueOf } from "./partitions.ts";

/**
 * Objects that no informer has taken are dropped this long after the list or the last `take`. The
 * delay gives stacks that are still starting the time to take their partitions.
 */
const KEEP_MS = 60_000;

/**
 * The objects of a list that several informers share, grouped into partitions by ApplySet, name or
 * namespace. Each partition is kept up to date until its informer takes it as its initial list.
 */
export class SharedList {
  readonly #partitionBy: Partition["by"];
  /** The selection of one of the informers. It determines which fields of an object are cached. */
  readonly #sampleSelection: ObjectSelection;
  /** `undefined` after `drop`. */
  #objectsByPartition: Map<string, Map<ObjectKey, JsonObject>> | undefined = new Map();
  readonly #takenPartitions = new Set<string>();
  #lastCached: JsonObject | undefined;
  #dropTimer: NodeJS.Timeout | undefined;

  constructor(by: Partition["by"], selection: ObjectSelection) {
    this.#partitionBy = by;
    this.#sampleSelection = selection;
  }

  set(object: JsonObject): void {
    const partition = partitionValueOf(object, this.#partitionBy);
    if (this.#objectsByPartition === undefined || this.#takenPartitions.has(partition)) return;
    const trimmedObject = trimForCache(object, this.#sampleSelection);
    this.#lastCached = shareEqualParts(trimmedObject, this.#lastCached);
    const objects = this.#objectsByPartition.get(partition) ?? new Map<ObjectKey, JsonObject>();
    objects.set(objectKey(idOf(trimmedObject)), this.#lastCached);
    this.#objectsByPartition.set(partition, objects);
  }

  delete(partition: string, key: ObjectKey): void {
    this.#objectsByPartition?.get(partition)?.delete(key);
  }

  /**
   * Removes and returns the objects of a partition. Returns `undefined` if they were already taken
   * or dropped, and the caller must then list them itself.
   */
  take(partition: string): ReadonlyMap<ObjectKey, JsonObject> | undefined {
    if (this.#objectsByPartition === undefined || this.#takenPartitions.has(partition)) {
      return undefined;
    }
    const objects = this.#objectsByPartition.get(partition) ?? new Map<ObjectKey, JsonObject>();
    this.#objectsByPartition.delete(partition);
    this.#takenPartitions.add(partition);
    this.dropLater();
    return objects;
  }

  dropLater(): void {
    clearTimeout(this.#dropTimer);
    this.#dropTimer = setTimeout(() => this.drop(), KEEP_MS).unref();
  }

  drop(): void {
    clearTimeout(this.#dropTimer);
    this.#objectsByPartition = undefined;
    this.#lastCached = undefined;
    this.#takenPartitions.clear();
  }
}
