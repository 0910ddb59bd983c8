import {
  canonicalText,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { formatGoValue } from "../scalars/go-format.ts";
import { badTypeError, noMergeKeyError, PATCH_DIRECTIVE, patchError } from "./directives.ts";

interface MergeOptions {
  readonly mergeKey: string | undefined;
  readonly merge: (live: JsonObject, patch: JsonObject) => JsonObject;
}

/** Merges a list of a strategic merge patch: objects by their merge key, and scalars as a set. */
export function mergeItems(
  live: readonly Json[],
  patch: readonly Json[],
  { mergeKey, merge }: MergeOptions,
): readonly Json[] {
  if (live.length === 0 && patch.length === 0) return live;
  checkTypes(live, patch);
  const patchObjects = patch.filter(isJsonObject);
  if (!isJsonObject(live[0] ?? patch[0])) {
    const allItems = [...live, ...patch];
    const seenKeys = new Set<string>();
    // Drop duplicates. The set grows only for a value's first occurrence.
    const merged = allItems.filter((item) => {
      const { size } = seenKeys;
      return seenKeys.add(canonicalText(item)).size > size;
    });
    return orderItems(merged, { mergeKey: undefined, patchOrder: patch, serverOrder: live });
  }
  if (mergeKey === undefined) {
    throw patchError("cannot merge lists without merge key for struct");
  }
  const { keptItems, changedItems } = applyDirectives(
    live.filter(isJsonObject),
    patchObjects,
    mergeKey,
  );
  const merged = mergeObjects(keptItems, changedItems, { mergeKey, merge });
  return orderItems(merged, { mergeKey, patchOrder: changedItems, serverOrder: keptItems });
}

function checkTypes(live: readonly Json[], patch: readonly Json[]): void {
  const types = new Set([...live, ...patch].map(typeOf));
  if (types.size > 1 || types.has("nil")) {
    throw patchError(`list element types are not identical: ${formatGoValue([live, patch])}`);
  }
}

function typeOf(value: Json): string {
  if (value === null) return "nil";
  return isJsonList(value) ? "slice" : typeof value;
}

/** Applies the `$patch: delete` and `$patch: replace` directives of items. */
function applyDirectives(
  live: readonly JsonObject[],
  patch: readonly JsonObject[],
  mergeKey: string,
): { readonly keptItems: readonly JsonObject[]; readonly changedItems: readonly JsonObject[] } {
  const changedItems = patch.filter((item) => !Object.hasOwn(item, PATCH_DIRECTIVE));
  const directiveItems = patch.filter((item) => Object.hasOwn(item, PATCH_DIRECTIVE));
  const deletedKeyTexts = new Set(
    directiveItems.flatMap((item) => deletedKeys(item, mergeKey)).map((key) => canonicalText(key)),
  );
  if (directiveItems.some((item) => item[PATCH_DIRECTIVE] === "replace")) {
    return { keptItems: changedItems, changedItems: [] };
  }
  const keptItems = live.filter((item) => {
    const key = item[mergeKey];
    return key === undefined || !deletedKeyTexts.has(canonicalText(key));
  });
  return { keptItems, changedItems };
}

function deletedKeys(item: JsonObject, mergeKey: string): readonly Json[] {
  const directive = item[PATCH_DIRECTIVE] ?? null;
  if (directive === "replace") return [];
  if (directive === "merge") {
    throw patchError("merging lists cannot yet be specified in the patch");
  }
  if (directive !== "delete") {
    throw patchError(
      `unknown patch type: ${formatGoValue(directive)} in map: ${formatGoValue(item)}`,
    );
  }
  const key = item[mergeKey];
  if (key === undefined) throw noMergeKeyError(item, mergeKey);
  return [key];
}

function mergeObjects(
  live: readonly JsonObject[],
  patch: readonly JsonObject[],
  { mergeKey, merge }: MergeOptions & { readonly mergeKey: string },
): readonly JsonObject[] {
  const merged = [...live];
  const indexByKey = new Map<string, number>();
  for (const [index, { [mergeKey]: key }] of live.entries()) {
    const keyString = key === undefined ? undefined : canonicalText(key);
    if (keyString !== undefined && !indexByKey.has(keyString)) indexByKey.set(keyString, index);
  }
  for (const change of patch) {
    const keyString = canonicalText(keyOf(change, mergeKey));
    const index = indexByKey.get(keyString) ?? merged.length;
    const liveItem = merged[index];
    merged[index] = liveItem === undefined ? change : merge(liveItem, change);
    indexByKey.set(keyString, index);
  }
  return merged;
}

/** How the items of a merged list are identified. */
interface ItemIdentity {
  /**
   * The name of the field that identifies an item. `undefined` in a list of scalars, where the value is
   * the key.
   */
  readonly mergeKey: string | undefined;
}

interface Orders extends ItemIdentity {
  /** The order that the patch asks for: its `$setElementOrder` list, or else its items. */
  readonly patchOrder: readonly Json[];
  /** The live items, in their order. */
  readonly serverOrder: readonly Json[];
}

/**
 * Orders a merged list. Items in the patch follow the patch's order, and the others keep theirs. A
 * live-only item stays before a patched item that it preceded.
 *
 * @see
 * https://github.com/kubernetes/design-proposals-archive/blob/main/cli/preserve-order-in-strategic-merge-patch.md
 */
export function orderItems(merged: readonly Json[], orders: Orders): readonly Json[] {
  const { mergeKey, patchOrder } = orders;
  const patchIndex = new ItemIndex(patchOrder, mergeKey);
  const liveIndex = new ItemIndex(orders.serverOrder, mergeKey);
  const patchPositions = merged.map((item) => patchIndex.indexOf(item));
  const itemsInPatch = sortByIndex(
    merged.flatMap((item, index) => {
      const position = patchPositions[index] ?? -1;
      return position < 0 ? [] : [{ item, index: position }];
    }),
  );
  const liveOnlyItems = sortByIndex(
    merged
      .filter((_, index) => (patchPositions[index] ?? -1) < 0)
      .map((item) => ({ item, index: liveIndex.indexOf(item) })),
  );
  return interleave(liveOnlyItems, itemsInPatch, liveIndex);
}

/** @throws {StatusError} if the patch's items contradict its `$setElementOrder`. */
export function checkOrder(
  patch: readonly Json[],
  elementOrder: readonly Json[],
  { mergeKey }: ItemIdentity,
): void {
  if (elementOrder.length === 0 || patch.length === 0) return;
  const items = patch.filter((item) => directiveOf(item) !== "delete");
  let index = 0;
  for (const orderEntry of elementOrder) {
    while (directiveOf(items[index]) !== undefined) index += 1;
    const item = items[index];
    if (item === undefined) return;
    if (isJsonEqual(keyOf(item, mergeKey), keyOf(orderEntry, mergeKey))) index += 1;
  }
  if (index >= items.length) return;
  throw patchError(
    `The order in patch list:\n${formatGoValue(patch)}\n doesn't match $setElementOrder list:\n${formatGoValue(elementOrder)}\n`,
  );
}

function directiveOf(item: Json | undefined): Json | undefined {
  return isJsonObject(item) ? item[PATCH_DIRECTIVE] : undefined;
}

interface IndexedItem {
  readonly item: Json;
  /**
   * The item's index in the list that it is sorted by (the patch order or the live order), or -1 if it
   * is not in that list.
   */
  readonly index: number;
}

/**
 * Joins the two sorted lists. Before each item of the patch, it puts the remaining live-only items that
 * preceded that item in the live list.
 */
function interleave(
  liveOnlyItems: readonly IndexedItem[],
  itemsInPatch: readonly IndexedItem[],
  liveIndex: ItemIndex,
): readonly Json[] {
  const allItems: Json[] = [];
  let liveOnlyPosition = 0;
  for (const { item } of itemsInPatch) {
    const index = liveIndex.indexOf(item);
    for (
      let next = liveOnlyItems[liveOnlyPosition];
      next !== undefined && next.index >= 0 && next.index < index;
      next = liveOnlyItems[liveOnlyPosition]
    ) {
      allItems.push(next.item);
      liveOnlyPosition += 1;
    }
    allItems.push(item);
  }
  return [...allItems, ...liveOnlyItems.slice(liveOnlyPosition).map(({ item }) => item)];
}

/**
 * An insertion sort that moves items without an index to the front, matching the real server's
 * comparator.
 */
function sortByIndex(items: readonly IndexedItem[]): readonly IndexedItem[] {
  // If all items have an index, a normal sort gives the same result faster.
  if (items.every(({ index }) => index >= 0)) {
    return items.toSorted((a, b) => a.index - b.index);
  }
  const result: IndexedItem[] = [];
  for (const item of items) {
    let insertIndex = result.length;
    while (insertIndex > 0 && sortsBefore(item, result[insertIndex - 1])) insertIndex -= 1;
    result.splice(insertIndex, 0, item);
  }
  return result;
}

function sortsBefore({ index }: IndexedItem, other: IndexedItem | undefined): boolean {
  const otherIndex = other?.index ?? -1;
  return index < 0 || otherIndex < 0 || index < otherIndex;
}

/** Indexes a list's items by key. */
class ItemIndex {
  readonly #mergeKey: string | undefined;
  readonly #indices = new Map<string, number>();
  /**
   * The first item without a key. The real server's search fails there, so later items are not
   * indexed.
   */
  #firstKeylessItem: Json | undefined;

  constructor(list: readonly Json[], mergeKey: string | undefined) {
    this.#mergeKey = mergeKey;
    for (const [index, item] of list.entries()) {
      if (!hasKey(item, mergeKey)) {
        this.#firstKeylessItem = item;
        break;
      }
      const keyString = canonicalText(keyOf(item, mergeKey));
      if (!this.#indices.has(keyString)) this.#indices.set(keyString, index);
    }
  }

  /**
   * The index of the first item with the same key, or -1.
   * @throws {StatusError} if the search reaches an item without a key.
   */
  indexOf(item: Json): number {
    const index = this.#indices.get(canonicalText(keyOf(item, this.#mergeKey)));
    if (index === undefined && this.#firstKeylessItem !== undefined) {
      // Throws the error for the item without a key.
      keyOf(this.#firstKeylessItem, this.#mergeKey);
    }
    return index ?? -1;
  }
}

/** @throws {StatusError} if the item is not an object or has no key. */
function keyOf(item: Json, mergeKey: string | undefined): Json {
  if (mergeKey === undefined) return item;
  if (!isJsonObject(item)) throw badTypeError("map[string]interface {}", item);
  const key = item[mergeKey];
  if (key === undefined) throw noMergeKeyError(item, mergeKey);
  return key;
}

function hasKey(item: Json, mergeKey: string | undefined): boolean {
  return mergeKey === undefined || (isJsonObject(item) && item[mergeKey] !== undefined);
}

/**
 * The order of the live items as the real server sees it when it applies `$setElementOrder`. This
 * imitates a quirk of its Go code: it deletes and appends items in place, in the live slice's backing
 * array, and then reads the original slice again. A new item therefore takes the slot that a delete
 * freed at the end, so a renamed container sorts last.
 */
export function serverOrder(
  live: readonly Json[],
  patch: readonly Json[],
  mergeKey: string | undefined,
): readonly Json[] {
  if (mergeKey === undefined) return live;
  const items = patch.filter(isJsonObject);
  const deleted = items.filter((item) => item[PATCH_DIRECTIVE] === "delete");
  const { backingArray, length } = deleteInPlace(live, {
    deleted: deleted.map((item) => mergeKeyString(item, mergeKey)),
    mergeKey,
  });
  if (items.some((item) => item[PATCH_DIRECTIVE] === "replace")) return backingArray;
  return appendInPlace(backingArray, length, {
    addedItems: items.filter((item) => item[PATCH_DIRECTIVE] === undefined),
    mergeKey,
  });
}

/**
 * Imitates deleting from a Go slice in place: later items shift down, and the old last item stays
 * in the backing array.
 */
function deleteInPlace(
  live: readonly Json[],
  { deleted, mergeKey }: { readonly deleted: readonly string[]; readonly mergeKey: string },
): { readonly backingArray: readonly Json[]; readonly length: number } {
  const indicesByKey = new Map<string, number[]>();
  for (const [index, item] of live.entries()) {
    if (isJsonObject(item)) {
      indicesByKey.getOrInsert(mergeKeyString(item, mergeKey), []).push(index);
    }
  }
  const deletedIndices = new Set<number>();
  const staleTail: Json[] = [];
  let lastKeptIndex = live.length - 1;
  for (const key of deleted) {
    for (const index of indicesByKey.get(key) ?? []) {
      while (deletedIndices.has(lastKeptIndex)) lastKeptIndex -= 1;
      staleTail.push(live[lastKeptIndex] ?? null);
      deletedIndices.add(index);
    }
    indicesByKey.delete(key);
  }
  const keptItems = live.filter((_, index) => !deletedIndices.has(index));
  return { backingArray: [...keptItems, ...staleTail.toReversed()], length: keptItems.length };
}

/**
 * Imitates appending to the Go slice that `deleteInPlace` left. New items overwrite the stale ones at the
 * end of the backing array, and those that do not fit are not seen.
 */
function appendInPlace(
  backingArray: readonly Json[],
  initialLength: number,
  {
    addedItems,
    mergeKey,
  }: { readonly addedItems: readonly JsonObject[]; readonly mergeKey: string },
): readonly Json[] {
  const result = [...backingArray];
  const existingKeys = new Set(
    backingArray
      .slice(0, initialLength)
      .filter(isJsonObject)
      .map((item) => mergeKeyString(item, mergeKey)),
  );
  let length = initialLength;
  for (const item of addedItems) {
    const keyString = mergeKeyString(item, mergeKey);
    if (length >= result.length) break;
    if (existingKeys.has(keyString)) continue;
    result[length] = item;
    existingKeys.add(keyString);
    length += 1;
  }
  return result;
}

/** An item's merge key as a string. It is empty for all items without a key. */
function mergeKeyString(item: JsonObject, mergeKey: string): string {
  const key = item[mergeKey];
  return key === undefined ? "" : canonicalText(key);
}
