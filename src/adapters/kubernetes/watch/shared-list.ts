import type { JsonObject } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { Selection } from "../../../ports/cluster-port.ts";
import { shareEqualParts, trimForCache } from "./cached-object.ts";
import { type Partition, partitionValueOf } from "./partitions.ts";

/**
 * How long the remaining objects are kept after the last `take`. Most belong to stacks that are
 * still starting; the rest are of no use.
 */
const KEEP_MS = 60_000;

/** The objects of a wide list, kept up to date until the informer of their partition takes them. */
export class SharedList {
  readonly #by: Partition["by"];
  /** One of the narrow selections, which decides what is kept of an object. */
  readonly #selection: Selection;
  /** `undefined` once the objects are dropped. */
  #partitions: Map<string, Map<ObjectKey, JsonObject>> | undefined = new Map();
  readonly #takenValues = new Set<string>();
  #lastStored: JsonObject | undefined;
  #dropTimer: NodeJS.Timeout | undefined;

  constructor(by: Partition["by"], selection: Selection) {
    this.#by = by;
    this.#selection = selection;
  }

  set(object: JsonObject): void {
    const value = partitionValueOf(object, this.#by);
    if (this.#partitions === undefined || this.#takenValues.has(value)) return;
    const stored = shareEqualParts(trimForCache(object, this.#selection), this.#lastStored);
    const objects = this.#partitions.get(value) ?? new Map<ObjectKey, JsonObject>();
    this.#partitions.set(value, objects.set(objectKey(idOf(stored)), stored));
    this.#lastStored = stored;
  }

  delete(value: string, key: ObjectKey): void {
    this.#partitions?.get(value)?.delete(key);
  }

  /** Hands out the objects of a partition, once. `undefined` means that the caller must list them. */
  take(value: string): ReadonlyMap<ObjectKey, JsonObject> | undefined {
    if (this.#partitions === undefined || this.#takenValues.has(value)) return undefined;
    const objects = this.#partitions.get(value) ?? new Map<ObjectKey, JsonObject>();
    this.#partitions.delete(value);
    this.#takenValues.add(value);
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
    this.#takenValues.clear();
  }
}
