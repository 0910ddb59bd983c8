import { compareText } from "../../core/base/text.ts";
import type { JsonObject } from "../../core/object/json.ts";
import type { Change, Place } from "./object-store.ts";

/** One collection: what it holds and what happened to it lately. */
export class StoredCollection {
  readonly table = new ObjectTable();
  readonly history: ChangeHistory;

  /** @param openedAt the revision from which on its changes will be told to `history`. */
  constructor(openedAt: number, limits: HistoryLimits) {
    this.history = new ChangeHistory(openedAt, limits);
  }

  /** Takes the changes since a revision back; `undefined` when they are not known any more. */
  itemsAt(at: { namespace: string; revision: number }): readonly JsonObject[] | undefined {
    const changes = this.history.since(at.revision);
    if (changes === undefined) return undefined;
    const entries = this.table.entries(at.namespace);
    if (changes.length === 0) return entries.map(({ object }) => object);
    const items = new Map(entries.map(({ place, object }) => [keyOf(place), object]));
    let isInOrder = true;
    for (const { place, before } of changes.toReversed()) {
      if (at.namespace !== "" && place.namespace !== at.namespace) continue;
      const key = keyOf(place);
      if (before === undefined) {
        items.delete(key);
        continue;
      }
      // What is removed now comes back behind the others.
      isInOrder &&= items.has(key);
      items.set(key, before);
    }
    if (isInOrder) return [...items.values()];
    return [...items].toSorted(([a], [b]) => compareText(a, b)).map(([, object]) => object);
  }
}

/** One object and the bytes of its record in the state file. */
interface Entry {
  readonly place: Place;
  readonly object: JsonObject;
  readonly sizeBytes: number;
}

/** The objects of one collection in the order of their keys. */
class ObjectTable {
  readonly #entries = new Map<string, Entry>();
  /** Sorted keys of `#entries`. */
  readonly #keys: string[] = [];

  get(place: Place): Entry | undefined {
    return this.#entries.get(keyOf(place));
  }

  set(entry: Entry): void {
    const key = keyOf(entry.place);
    if (!this.#entries.has(key)) this.#keys.splice(this.#firstAt(key), 0, key);
    this.#entries.set(key, entry);
  }

  delete(place: Place): void {
    const key = keyOf(place);
    if (this.#entries.delete(key)) this.#keys.splice(this.#firstAt(key), 1);
  }

  /** In order of namespace and name; an empty namespace means all. */
  entries(namespace: string): readonly Entry[] {
    const keys = namespace === "" ? this.#keys : this.#keysOf(namespace);
    return keys.flatMap((key) => this.#entries.get(key) ?? []);
  }

  #keysOf(namespace: string): readonly string[] {
    // "0" is the character after "/": the first key behind all of the namespace.
    return this.#keys.slice(this.#firstAt(`${namespace}/`), this.#firstAt(`${namespace}0`));
  }

  /** Index of the first key that is not before `key`. */
  #firstAt(key: string): number {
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
 * The key that orders the objects of a collection, as etcd has it: `shop-a/x` stands before `shop/x`, because `-` is before `/`.
 * A name may hold no `/`, so the key says the place.
 */
function keyOf(place: { readonly namespace: string; readonly name: string }): string {
  return place.namespace === "" ? place.name : `${place.namespace}/${place.name}`;
}

/** A change and the bytes that are counted for it. */
interface Kept {
  readonly change: Change;
  readonly sizeBytes: number;
}

export interface HistoryLimits {
  /** Changes of one collection. */
  readonly historyMax: number;
  /** Of all kept changes of one collection. */
  readonly historyBytesMax: number;
}

/** The last changes of one collection, bounded in number and bytes. */
class ChangeHistory {
  readonly #limits: HistoryLimits;
  readonly #kept: Kept[] = [];
  #bytes = 0;
  /** Changes up to this revision may be missing. */
  #floor: number;

  /** @param floor the revision from which on every change will be told by `add`. */
  constructor(floor: number, limits: HistoryLimits) {
    this.#floor = floor;
    this.#limits = limits;
  }

  add(change: Change, sizeBytes: number): void {
    this.#kept.push({ change, sizeBytes });
    this.#bytes += sizeBytes;
    while (
      this.#kept.length > this.#limits.historyMax ||
      this.#bytes > this.#limits.historyBytesMax
    ) {
      this.#dropOldest();
    }
  }

  /** Oldest first; `undefined` when some of them are not kept any more. */
  since(revision: number): readonly Change[] | undefined {
    if (revision < this.#floor) return undefined;
    return this.#kept.slice(this.#firstAfter(revision)).map(({ change }) => change);
  }

  #dropOldest(): void {
    const oldest = this.#kept.shift();
    if (oldest === undefined) return;
    this.#bytes -= oldest.sizeBytes;
    this.#floor = oldest.change.revision;
  }

  #firstAfter(revision: number): number {
    let low = 0;
    let high = this.#kept.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#kept[middle]?.change.revision ?? 0) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
