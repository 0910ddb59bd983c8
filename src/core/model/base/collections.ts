/** Sets an entry, or deletes it for `undefined`. @returns whether the map changed. */
export function setOrDelete<Key, Value>(
  map: Map<Key, Value>,
  key: Key,
  value: Value | undefined,
): boolean {
  if (map.get(key) === value) return false;
  if (value === undefined) map.delete(key);
  else map.set(key, value);
  return true;
}

/** Adds or removes an item. @returns whether the set changed. */
export function setMembership<Item>(set: Set<Item>, item: Item, isMember: boolean): boolean {
  if (set.has(item) === isMember) return false;
  if (isMember) set.add(item);
  else set.delete(item);
  return true;
}

/**
 * Removes duplicates by key. The last item with a key wins, and takes the position of the first.
 */
export function uniqueBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[] {
  return [...new Map(items.map((each) => [keyOf(each), each])).values()];
}

export function sortedUnique(texts: readonly string[]): readonly string[] {
  return [...new Set(texts)].toSorted();
}

export function mapValues<Key, Value, Result>(
  map: ReadonlyMap<Key, Value>,
  transform: (value: Value) => Result,
): Map<Key, Result> {
  return new Map(Array.from(map, ([key, value]) => [key, transform(value)]));
}

/** The start items and all that they lead to, in breadth-first order. */
export function findReachable<Item>(
  start: Iterable<Item>,
  successorsOf: (item: Item) => Iterable<Item>,
): Set<Item> {
  const found = new Set(start);
  // The set grows while it is walked; each item enters it once.
  for (const item of found) for (const successor of successorsOf(item)) found.add(successor);
  return found;
}

const NO_ITEMS: ReadonlySet<never> = new Set();

/** Sets of items by key. Empty sets are removed. */
export class Index<Item, Key = string> {
  readonly #sets = new Map<Key, Set<Item>>();

  get(key: Key): ReadonlySet<Item> {
    return this.#sets.get(key) ?? NO_ITEMS;
  }

  values(): readonly Item[] {
    return [...this.#sets.values()].flatMap((set) => [...set]);
  }

  add(key: Key, item: Item): void {
    this.#sets.getOrInsertComputed(key, () => new Set()).add(item);
  }

  /** @returns whether the item was there. */
  delete(key: Key, item: Item): boolean {
    const set = this.#sets.get(key);
    if (set?.delete(item) !== true) return false;
    if (set.size === 0) this.#sets.delete(key);
    return true;
  }
}

/** A map that does not keep its values in memory. The keys of collected values are removed whenever it has doubled. */
export class WeakValues<Value extends object> {
  readonly #byKey = new Map<string, WeakRef<Value>>();
  #sizeAfterSweep = 0;

  get(key: string): Value | undefined {
    return this.#byKey.get(key)?.deref();
  }

  set(key: string, value: Value): void {
    this.#byKey.set(key, new WeakRef(value));
    if (this.#byKey.size <= 2 * this.#sizeAfterSweep) return;
    for (const [each, ref] of this.#byKey) if (ref.deref() === undefined) this.#byKey.delete(each);
    this.#sizeAfterSweep = this.#byKey.size;
  }
}
