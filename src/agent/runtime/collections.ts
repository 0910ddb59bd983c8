import { isDeepStrictEqual } from "node:util";

/** Sets an entry, or deletes it for `undefined`. @returns whether the map changed. */
export function put<Key, Value>(map: Map<Key, Value>, key: Key, value: Value | undefined): boolean {
  if (map.get(key) === value) return false;
  if (value === undefined) map.delete(key);
  else map.set(key, value);
  return true;
}

/** Adds or removes an item. @returns whether the set changed. */
export function toggle<Item>(set: Set<Item>, item: Item, isMember: boolean): boolean {
  if (set.has(item) === isMember) return false;
  if (isMember) set.add(item);
  else set.delete(item);
  return true;
}

/** Keeps the earlier of two equal values, so that readers can detect a change by identity. */
export function reuse<Value>(earlier: Value | undefined, value: Value): Value {
  return earlier !== undefined && isDeepStrictEqual(earlier, value) ? earlier : value;
}

/** Sets of items by key. Empty sets are removed. */
export class Index<Item> {
  readonly #sets = new Map<string, Set<Item>>();
  readonly #empty: ReadonlySet<Item> = new Set();

  get(key: string): ReadonlySet<Item> {
    return this.#sets.get(key) ?? this.#empty;
  }

  add(key: string, item: Item): void {
    this.#sets.set(key, (this.#sets.get(key) ?? new Set<Item>()).add(item));
  }

  delete(key: string, item: Item): void {
    const set = this.#sets.get(key);
    if (set?.delete(item) === true && set.size === 0) this.#sets.delete(key);
  }
}
