import { compareText } from "../../../model/base/text.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  valueAt,
} from "../../../model/object/json.ts";
import type { MergeShape } from "./merge-shape.ts";
import { elementKey, type FieldPath, type PathElement } from "./path.ts";
import { defaultOfKey } from "./resolution.ts";

/** One path at which two values differ. */
export interface FieldDifference {
  readonly path: FieldPath;
  /**
   * `order` means that a list's items were reordered. `before` and `after` are then the whole
   * lists.
   */
  readonly kind: "value" | "order";
  readonly before: Json | undefined;
  readonly after: Json | undefined;
}

/**
 * Compares two JSON values. Each difference is at the highest path that is atomic or missing on one
 * side. Keyed lists are matched by merge key and sets by value. Other lists are compared whole.
 */
export function diffJson(
  before: Json | undefined,
  after: Json,
  shape: MergeShape | undefined,
): readonly FieldDifference[] {
  return diffAt({ path: [], before, after }, shape);
}

type ValuesAtPath = Omit<FieldDifference, "kind">;

function diffAt(pair: ValuesAtPath, shape: MergeShape | undefined): readonly FieldDifference[] {
  const { before, after } = pair;
  if (isJsonEqual(before, after)) return [];
  const wholeDifference: readonly FieldDifference[] = [
    { path: pair.path, kind: "value", before, after },
  ];
  if (shape?.isAtomic === true) return wholeDifference;
  if (isJsonObject(before) && isJsonObject(after)) {
    const names = new Set([...Object.keys(before), ...Object.keys(after)]);
    return [...names].toSorted(compareText).flatMap((name) => {
      const path: FieldPath = [...pair.path, { kind: "field", name }];
      const member = { path, before: valueAt(before, name), after: valueAt(after, name) };
      return diffAt(member, shape?.fields.get(name));
    });
  }
  if (isJsonList(before) && isJsonList(after) && shape !== undefined) {
    return diffLists(pair.path, { before, after }, shape) ?? wholeDifference;
  }
  return wholeDifference;
}

/** Compares two lists item by item. Returns `undefined` if the items have no unique keys. */
function diffLists(
  path: FieldPath,
  lists: { readonly before: readonly Json[]; readonly after: readonly Json[] },
  shape: MergeShape,
): readonly FieldDifference[] | undefined {
  const before = itemsByKey(lists.before, shape);
  const after = itemsByKey(lists.after, shape);
  if (before === undefined || after === undefined) return undefined;
  const elements = new Map([...before, ...after].map(([key, { element }]) => [key, element]));
  const differences = [...elements].flatMap(([key, element]) => {
    const values = { before: before.get(key)?.value, after: after.get(key)?.value };
    return diffAt({ path: [...path, element], ...values }, shape.item);
  });
  const commonKeys = [...before.keys()].filter((key) => after.has(key));
  const isReordered = [...after.keys()]
    .filter((key) => before.has(key))
    .some((key, index) => key !== commonKeys[index]);
  return isReordered ? [...differences, { path, kind: "order", ...lists }] : differences;
}

interface Item {
  readonly element: PathElement;
  readonly value: Json;
}

/**
 * Indexes list items by `elementKey`, in order. Returns `undefined` if a key is missing or
 * duplicated.
 */
export function itemsByKey(
  list: readonly Json[],
  shape: MergeShape,
): ReadonlyMap<string, Item> | undefined {
  const items = new Map<string, Item>();
  for (const value of list) {
    const element = elementOf(value, shape);
    if (element === undefined || items.has(elementKey(element))) return undefined;
    items.set(elementKey(element), { element, value });
  }
  return items;
}

/** The path element that addresses a list item, or `undefined` if it has no key. */
export function elementOf(item: Json, shape: MergeShape): PathElement | undefined {
  if (shape.keyNames === undefined) {
    return shape.isSetList ? { kind: "value", value: item } : undefined;
  }
  const keys = new Map<string, Json>();
  for (const name of shape.keyNames) {
    const value = valueAt(item, name) ?? defaultOfKey(name);
    if (value === undefined) return undefined;
    keys.set(name, value);
  }
  return { kind: "key", keys };
}
