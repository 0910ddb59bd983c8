import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";
import type { FieldPath, PathElement } from "./path.ts";

// Compares the contents of atomic values. Most lists in custom resources are atomic: managedFields
// records who owns the whole list, but no paths inside it.

/** A path at which the live value differs from the desired one. */
export interface Mismatch {
  readonly path: FieldPath;
  readonly live: Json | undefined;
  readonly desired: Json | undefined;
}

/**
 * The innermost differences. List items are matched by `name` if all have a unique one, and
 * otherwise by position.
 */
export function findMismatches(mismatch: Mismatch): readonly Mismatch[] {
  const { path, live, desired } = mismatch;
  if (isJsonEqual(live, desired)) return [];
  if (isJsonObject(live) && isJsonObject(desired)) {
    return [...new Set([...Object.keys(live), ...Object.keys(desired)])].flatMap((name) =>
      findMismatches({
        path: [...path, { kind: "field", name }],
        live: valueAt(live, name),
        desired: valueAt(desired, name),
      }),
    );
  }
  const items =
    isJsonList(live) && isJsonList(desired) ? pairItems(path, live, desired) : undefined;
  return items?.flatMap(findMismatches) ?? [mismatch];
}

/**
 * Pairs the items of two lists. Returns `undefined` if the live list is shorter, or if it lacks or
 * reorders items that are matched by name.
 */
function pairItems(
  path: FieldPath,
  live: readonly Json[],
  desired: readonly Json[],
): readonly Mismatch[] | undefined {
  const [liveItems, desiredItems] = [live, desired].map((list) => itemsByName(list));
  if (liveItems === undefined || desiredItems === undefined) {
    if (live.length < desired.length) return undefined;
    return live.map((item, index) => ({
      path: [...path, { kind: "index", index }],
      live: item,
      desired: desired[index],
    }));
  }
  const commonNames = [...liveItems.keys()].filter((name) => desiredItems.has(name));
  if (!isJsonEqual(commonNames, [...desiredItems.keys()])) return undefined;
  return [...liveItems].map(([name, item]) => ({
    path: [...path, namedItem(name)],
    live: item,
    desired: desiredItems.get(name),
  }));
}

/**
 * Indexes list items by the name at `field`. Returns `undefined` unless every item has a unique
 * one.
 */
export function itemsByName(
  list: readonly Json[],
  field: readonly string[] = ["name"],
): ReadonlyMap<string, Json> | undefined {
  const items = new Map(list.map((item) => [textAt(item, ...field) ?? "", item]));
  return items.size === list.length && !items.has("") ? items : undefined;
}

/** The path element `[name=…]`. */
export function namedItem(name: string): PathElement {
  return { kind: "key", keys: new Map([["name", name]]) };
}
