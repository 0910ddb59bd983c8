import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../../model/object/json.ts";
import type { FieldPath, PathElement } from "./path.ts";

/**
 * The value at a path, or `undefined` if it is missing. Keyed lists are resolved by key and sets by
 * value. If a list item omits the merge key `protocol`, it counts as TCP. Any other omitted key matches
 * any value, provided that only one item matches.
 */
export function valueIn(body: Json, path: FieldPath): Json | undefined {
  let current: Json | undefined = body;
  for (const element of path) {
    current = childAt(current, element);
    if (current === undefined) return undefined;
  }
  return current;
}

/**
 * Whether a desired object sets the path. That includes setting an ancestor to a value that cannot
 * contain the path: null, a scalar, or a list instead of a map.
 */
export function setsPath(desired: JsonObject, path: FieldPath): boolean {
  let current: Json = desired;
  for (const element of path) {
    if (!canContain(current, element)) return true;
    const next = childAt(current, element);
    if (next === undefined) return false;
    current = next;
  }
  return true;
}

/** The server's default for a merge key that a manifest may omit. */
export function defaultOfKey(key: string): Json | undefined {
  return key === "protocol" ? "TCP" : undefined;
}

/** Whether a value has the right type to contain the path element. */
export function canContain(collection: Json, element: PathElement): boolean {
  return element.kind === "field" ? isJsonObject(collection) : isJsonList(collection);
}

function childAt(collection: Json, element: PathElement): Json | undefined {
  switch (element.kind) {
    case "field":
      return valueAt(collection, element.name);
    case "index":
      return valueAt(collection, element.index);
    case "value":
      return isJsonList(collection)
        ? collection.find((item) => isJsonEqual(item, element.value))
        : undefined;
    case "key":
      return isJsonList(collection) ? itemWithKeys(collection, element.keys) : undefined;
  }
}

function itemWithKeys(list: readonly Json[], keys: ReadonlyMap<string, Json>): Json | undefined {
  const exactMatch = list.find((item) => matchesKeys(item, keys, { allowAbsent: false }));
  if (exactMatch !== undefined) return exactMatch;
  const partialMatches = list.filter((item) => matchesKeys(item, keys, { allowAbsent: true }));
  return partialMatches.length === 1 ? partialMatches[0] : undefined;
}

function matchesKeys(
  item: Json,
  keys: ReadonlyMap<string, Json>,
  options: { readonly allowAbsent: boolean },
): boolean {
  if (!isJsonObject(item)) return false;
  let presentKeyCount = 0;
  for (const [key, expected] of keys) {
    const itemValue = valueAt(item, key);
    if (itemValue !== undefined) presentKeyCount += 1;
    const value = itemValue ?? defaultOfKey(key);
    const isMatch = value === undefined ? options.allowAbsent : isJsonEqual(value, expected);
    if (!isMatch) return false;
  }
  // An item with none of the keys cannot be identified.
  return presentKeyCount > 0;
}
