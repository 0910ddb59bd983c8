import { compareText } from "../../../src/core/model/base/text.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { Change, ObjectLocation } from "./object-store.ts";

/** The objects of one collection, and their recent changes. */
export class StoredCollection {
  readonly table = new ObjectTable();
  readonly history: ChangeHistory;

  /** @param openedAtRevision The revision from which `history` receives every change. */
  constructor(openedAtRevision: number, limits: HistoryLimits) {
    this.history = new ChangeHistory(openedAtRevision, limits);
  }

  /**
   * The objects at an earlier revision, reconstructed by undoing later changes. Returns `undefined` if
   * those changes are no longer kept.
   */
  itemsAt(query: { namespace: string; revision: number }): readonly JsonObject[] | undefined {
    const changes = this.history.since(query.revision);
    if (changes === undefined) return undefined;
    const entries = this.table.entries(query.namespace);
    if (changes.length === 0) return entries.map(({ object }) => object);
    const items = new Map(entries.map(({ location, object }) => [keyOf(location), object]));
    let isInOrder = true;
    for (const { location, before } of changes.toReversed()) {
      if (query.namespace !== "" && location.namespace !== query.namespace) continue;
      const key = keyOf(location);
      if (before === undefined) {
        items.delete(key);
        continue;
      }
      // Restoring a deleted object appends it to the map, which breaks the order.
      isInOrder &&= items.has(key);
      items.set(key, before);
    }
    if (isInOrder) return [...items.values()];
    return [...items].toSorted(([a], [b]) => compareText(a, b)).map(([, object]) => object);
  }
}

/** One object and the size of its record in the state file. */
interface Entry {
  readonly location: ObjectLocation;
  readonly object: JsonObject;
  readonly sizeBytes: number;
}

/** The objects of one collection in the order of their keys. */
class ObjectTable {
  readonly #entries = new Map<string, Entry>();
  /** Sorted keys of `#entries`. */
  readonly #keys: string[] = [];

  get(location: ObjectLocation): Entry | undefined {
    return this.#entries.get(keyOf(location));
  }

  set(entry: Entry): void {
    const key = keyOf(entry.location);
    if (!this.#entries.has(key)) this.#keys.splice(this.#lowerBound(key), 0, key);
    this.#entries.set(key, entry);
  }

  delete(location: ObjectLocation): void {
    const key = keyOf(location);
    if (this.#entries.delete(key)) this.#keys.splice(this.#lowerBound(key), 1);
  }

  /** The entries of one namespace, or of all if `namespace` is empty, in order of namespace and name. */
  entries(namespace: string): readonly Entry[] {
    const keys = namespace === "" ? this.#keys : this.#keysInNamespace(namespace);
    return keys.flatMap((key) => this.#entries.get(key) ?? []);
  }

  #keysInNamespace(namespace: string): readonly string[] {
    // "0" follows "/" in ASCII, so this is the end of the namespace's key range.
    return this.#keys.slice(this.#lowerBound(`${namespace}/`), this.#lowerBound(`${namespace}0`));
  }

  /** Index of the first key that is not before `key`. */
  #lowerBound(key: string): number {
    let low = 0;
    let high = this.#keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareText(this.#keys[middle] ?? "", key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * The sort key of an object, as in etcd: `shop-a/x` precedes `shop/x`, because `-` sorts before
 * `/`. It is unique, because a name cannot contain `/`.
 */
function keyOf(location: { readonly namespace: string; readonly name: string }): string {
  return location.namespace === "" ? location.name : `${location.namespace}/${location.name}`;
}

/** A change with its size. */
interface HistoryEntry {
  readonly change: Change;
  readonly sizeBytes: number;
}

export interface HistoryLimits {
  /** The most changes kept for one collection. */
  readonly historyMax: number;
  /** The most bytes of changes kept for one collection. */
  readonly historyBytesMax: number;
}

/** The last changes of one collection, bounded in number and bytes. */
class ChangeHistory {
  readonly #limits: HistoryLimits;
  readonly #entries: HistoryEntry[] = [];
  #bytes = 0;
  /** Changes up to this revision may be missing. */
  #compactedRevision: number;

  /** @param compactedRevision The revision from which `add` receives every change. */
  constructor(compactedRevision: number, limits: HistoryLimits) {
    this.#compactedRevision = compactedRevision;
    this.#limits = limits;
  }

  add(change: Change, sizeBytes: number): void {
    this.#entries.push({ change, sizeBytes });
    this.#bytes += sizeBytes;
    while (
      this.#entries.length > this.#limits.historyMax ||
      this.#bytes > this.#limits.historyBytesMax
    ) {
      this.#dropOldest();
    }
  }

  /** The changes after `revision`, oldest first. Returns `undefined` if some of them were dropped. */
  since(revision: number): readonly Change[] | undefined {
    if (revision < this.#compactedRevision) return undefined;
    return this.#entries.slice(this.#firstIndexAfter(revision)).map(({ change }) => change);
  }

  #dropOldest(): void {
    const oldest = this.#entries.shift();
    if (oldest === undefined) return;
    this.#bytes -= oldest.sizeBytes;
    this.#compactedRevision = oldest.change.revision;
  }

  #firstIndexAfter(revision: number): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle]?.change.revision ?? 0) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
