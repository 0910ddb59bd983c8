import { addTo } from "../../../../src/core/model/base/group-by.ts";
import {
  canonicalText,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { goText } from "../scalars/go-text.ts";
import { badType, noMergeKey, PATCH_DIRECTIVE, patchError } from "./directives.ts";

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
  const objects = patch.filter(isJsonObject);
  if (!isJsonObject(live[0] ?? patch[0])) {
    const all = [...live, ...patch];
    const texts = new Set<string>();
    const merged = all.filter((item) => {
      const { size } = texts;
      return texts.add(canonicalText(item)).size > size;
    });
    return orderItems(merged, { mergeKey: undefined, patchOrder: patch, serverOrder: live });
  }
  if (mergeKey === undefined) {
    throw patchError("cannot merge lists without merge key for struct");
  }
  const { kept, changes } = applyDirectives(live.filter(isJsonObject), objects, mergeKey);
  const merged = mergeObjects(kept, changes, { mergeKey, merge });
  return orderItems(merged, { mergeKey, patchOrder: changes, serverOrder: kept });
}

function checkTypes(live: readonly Json[], patch: readonly Json[]): void {
  const types = new Set([...live, ...patch].map(typeOf));
  if (types.size > 1 || types.has("nil")) {
    throw patchError(`list element types are not identical: ${goText([live, patch])}`);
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
): { readonly kept: readonly JsonObject[]; readonly changes: readonly JsonObject[] } {
  const changes = patch.filter((item) => !Object.hasOwn(item, PATCH_DIRECTIVE));
  const special = patch.filter((item) => Object.hasOwn(item, PATCH_DIRECTIVE));
  const deleted = new Set(
    special.flatMap((item) => deletedKeys(item, mergeKey)).map((key) => canonicalText(key)),
  );
  if (special.some((item) => item[PATCH_DIRECTIVE] === "replace")) {
    return { kept: changes, changes: [] };
  }
  const kept = live.filter((item) => {
    const key = item[mergeKey];
    return key === undefined || !deleted.has(canonicalText(key));
  });
  return { kept, changes };
}

function deletedKeys(item: JsonObject, mergeKey: string): readonly Json[] {
  const directive = item[PATCH_DIRECTIVE] ?? null;
  if (directive === "replace") return [];
  if (directive === "merge") {
    throw patchError("merging lists cannot yet be specified in the patch");
  }
  if (directive !== "delete") {
    throw patchError(`unknown patch type: ${goText(directive)} in map: ${goText(item)}`);
  }
  const key = item[mergeKey];
  if (key === undefined) throw noMergeKey(item, mergeKey);
  return [key];
}

function mergeObjects(
  live: readonly JsonObject[],
  patch: readonly JsonObject[],
  { mergeKey, merge }: MergeOptions & { readonly mergeKey: string },
): readonly JsonObject[] {
  const merged = [...live];
  const places = new Map<string, number>();
  for (const [index, { [mergeKey]: key }] of live.entries()) {
    const text = key === undefined ? undefined : canonicalText(key);
    if (text !== undefined && !places.has(text)) places.set(text, index);
  }
  for (const change of patch) {
    const text = canonicalText(keyOf(change, mergeKey));
    const index = places.get(text) ?? merged.length;
    const found = merged[index];
    merged[index] = found === undefined ? change : merge(found, change);
    places.set(text, index);
  }
  return merged;
}

/** Identifies the items of a merged list. */
interface ItemIdentity {
  /** `undefined` for scalars, which are their own key. */
  readonly mergeKey: string | undefined;
}

interface Orders extends ItemIdentity {
  /** Items of the patch in their order, or `$setElementOrder`. */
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
  const inPatch = new ItemIndex(patchOrder, mergeKey);
  const onServer = new ItemIndex(orders.serverOrder, mergeKey);
  const places = merged.map((item) => inPatch.of(item));
  const patchItems = sorted(
    merged.flatMap((item, index) => {
      const position = places[index] ?? -1;
      return position < 0 ? [] : [{ item, index: position }];
    }),
  );
  const serverItems = sorted(
    merged
      .filter((_, index) => (places[index] ?? -1) < 0)
      .map((item) => ({ item, index: onServer.of(item) })),
  );
  return zip(serverItems, patchItems, onServer);
}

/** @throws {StatusError} if the patch's items contradict its `$setElementOrder`. */
export function checkOrder(
  patch: readonly Json[],
  wanted: readonly Json[],
  { mergeKey }: ItemIdentity,
): void {
  if (wanted.length === 0 || patch.length === 0) return;
  const items = patch.filter((item) => directiveOf(item) !== "delete");
  let index = 0;
  for (const each of wanted) {
    while (directiveOf(items[index]) !== undefined) index += 1;
    const item = items[index];
    if (item === undefined) return;
    if (isJsonEqual(keyOf(item, mergeKey), keyOf(each, mergeKey))) index += 1;
  }
  if (index >= items.length) return;
  throw patchError(
    `The order in patch list:\n${goText(patch)}\n doesn't match $setElementOrder list:\n${goText(wanted)}\n`,
  );
}

function directiveOf(item: Json | undefined): Json | undefined {
  return isJsonObject(item) ? item[PATCH_DIRECTIVE] : undefined;
}

interface IndexedItem {
  readonly item: Json;
  /** The item's index in the reference order, or -1. */
  readonly index: number;
}

function zip(
  serverItems: readonly IndexedItem[],
  patchItems: readonly IndexedItem[],
  onServer: ItemIndex,
): readonly Json[] {
  const all: Json[] = [];
  let server = 0;
  for (const { item } of patchItems) {
    const index = onServer.of(item);
    for (
      let next = serverItems[server];
      next !== undefined && next.index >= 0 && next.index < index;
      next = serverItems[server]
    ) {
      all.push(next.item);
      server += 1;
    }
    all.push(item);
  }
  return [...all, ...serverItems.slice(server).map(({ item }) => item)];
}

/**
 * An insertion sort that moves items without an index to the front, matching the real server's
 * comparator.
 */
function sorted(items: readonly IndexedItem[]): readonly IndexedItem[] {
  // If all items have an index, a normal sort gives the same result faster.
  if (items.every(({ index }) => index >= 0)) {
    return items.toSorted((one, other) => one.index - other.index);
  }
  const result: IndexedItem[] = [];
  for (const item of items) {
    let at = result.length;
    while (at > 0 && goesBefore(item, result[at - 1])) at -= 1;
    result.splice(at, 0, item);
  }
  return result;
}

function goesBefore({ index }: IndexedItem, other: IndexedItem | undefined): boolean {
  const before = other?.index ?? -1;
  return index < 0 || before < 0 || index < before;
}

/** Indexes a list's items by key. */
class ItemIndex {
  readonly #mergeKey: string | undefined;
  readonly #places = new Map<string, number>();
  /**
   * The first item without a key. The real server's search fails there, so later items are not
   * indexed.
   */
  #keyless: Json | undefined;

  constructor(list: readonly Json[], mergeKey: string | undefined) {
    this.#mergeKey = mergeKey;
    for (const [index, item] of list.entries()) {
      if (!hasKey(item, mergeKey)) {
        this.#keyless = item;
        break;
      }
      const text = canonicalText(keyOf(item, mergeKey));
      if (!this.#places.has(text)) this.#places.set(text, index);
    }
  }

  /**
   * The index of the first item with the same key, or -1. @throws {StatusError} if the search
   * reaches an item without a key.
   */
  of(item: Json): number {
    const index = this.#places.get(canonicalText(keyOf(item, this.#mergeKey)));
    if (index === undefined && this.#keyless !== undefined) keyOf(this.#keyless, this.#mergeKey);
    return index ?? -1;
  }
}

/** @throws {StatusError} if the item is not an object or has no key. */
function keyOf(item: Json, mergeKey: string | undefined): Json {
  if (mergeKey === undefined) return item;
  if (!isJsonObject(item)) throw badType("map[string]interface {}", item);
  const key = item[mergeKey];
  if (key === undefined) throw noMergeKey(item, mergeKey);
  return key;
}

function hasKey(item: Json, mergeKey: string | undefined): boolean {
  return mergeKey === undefined || (isJsonObject(item) && item[mergeKey] !== undefined);
}

/**
 * The live order that `$setElementOrder` is merged with. The real server deletes and appends within
 * the live slice's backing array, and then reads the original slice again. A new item therefore
 * takes the slot that a delete freed at the end, and a renamed container sorts last.
 */
export function serverOrder(
  live: readonly Json[],
  patch: readonly Json[],
  mergeKey: string | undefined,
): readonly Json[] {
  if (mergeKey === undefined) return live;
  const items = patch.filter(isJsonObject);
  const deleted = items.filter((item) => item[PATCH_DIRECTIVE] === "delete");
  const { memory, length } = afterDeletes(live, {
    deleted: deleted.map((item) => keyTextOf(item, mergeKey)),
    mergeKey,
  });
  if (items.some((item) => item[PATCH_DIRECTIVE] === "replace")) return memory;
  return afterAdditions(memory, length, {
    added: items.filter((item) => item[PATCH_DIRECTIVE] === undefined),
    mergeKey,
  });
}

/**
 * Imitates deleting from a Go slice in place: later items shift down, and the old last item stays
 * in the backing array.
 */
function afterDeletes(
  live: readonly Json[],
  { deleted, mergeKey }: { readonly deleted: readonly string[]; readonly mergeKey: string },
): { readonly memory: readonly Json[]; readonly length: number } {
  const places = new Map<string, number[]>();
  for (const [index, item] of live.entries()) {
    if (isJsonObject(item)) addTo(places, keyTextOf(item, mergeKey), index);
  }
  const gone = new Set<number>();
  const behind: Json[] = [];
  let last = live.length - 1;
  for (const key of deleted) {
    for (const index of places.get(key) ?? []) {
      while (gone.has(last)) last -= 1;
      behind.push(live[last] ?? null);
      gone.add(index);
    }
    places.delete(key);
  }
  const kept = live.filter((_, index) => !gone.has(index));
  return { memory: [...kept, ...behind.toReversed()], length: kept.length };
}

/** Imitates appending to that slice, within its original length. */
function afterAdditions(
  memory: readonly Json[],
  begin: number,
  { added, mergeKey }: { readonly added: readonly JsonObject[]; readonly mergeKey: string },
): readonly Json[] {
  const filled = [...memory];
  const known = new Set(
    memory
      .slice(0, begin)
      .filter(isJsonObject)
      .map((item) => keyTextOf(item, mergeKey)),
  );
  let length = begin;
  for (const item of added) {
    const text = keyTextOf(item, mergeKey);
    if (length >= filled.length) break;
    if (known.has(text)) continue;
    filled[length] = item;
    known.add(text);
    length += 1;
  }
  return filled;
}

/** An item's merge key as a string. It is empty for all items without a key. */
function keyTextOf(item: JsonObject, mergeKey: string): string {
  const key = item[mergeKey];
  return key === undefined ? "" : canonicalText(key);
}
