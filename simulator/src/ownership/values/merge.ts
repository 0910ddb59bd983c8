import { groupBy } from "../../../../src/core/model/base/group-by.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import type { Schema } from "../../schema/schema.ts";
import { fieldTypeOf, itemElement, type TypedValue, typeValue } from "./typed-value.ts";

/**
 * Merges an applied configuration into a live object. The configuration's fields win, keyed lists
 * and sets are merged, and atomic values are replaced. A null does not clear a list or map.
 */
export function mergeValues(live: JsonObject, config: JsonObject, schema: Schema): JsonObject {
  const merged = merge(live, config, schema);
  return isJsonObject(merged) ? merged : config;
}

function merge(live: Json, config: Json, schema: Schema | undefined): Json {
  const before = typeValue(live, schema);
  const after = typeValue(config, schema);
  if (before.kind === "map" && after.kind === "map" && hasChildren(before)) {
    return mergeFields(before.fields, after.fields, before.schema);
  }
  if (before.kind === "list" && after.kind === "list" && hasChildren(before)) {
    const list = before.schema;
    return mergeLists(
      { live: before.items, config: after.items },
      { list, mergeItem: (item, other) => merge(item, other, list.items) },
    );
  }
  return config;
}

function hasChildren(typed: TypedValue): boolean {
  if (typed.kind === "list") return typed.items.length > 0;
  return typed.kind === "map" && Object.keys(typed.fields).length > 0;
}

function mergeFields(live: JsonObject, config: JsonObject, schema: Schema): JsonObject {
  const changed = Object.entries(config).map(([name, value]): readonly [string, Json] => {
    const was = valueAt(live, name);
    return [name, was === undefined ? value : merge(was, value, fieldTypeOf(schema, name).schema)];
  });
  return { ...live, ...Object.fromEntries(changed) };
}

interface Lists {
  readonly live: readonly Json[];
  readonly config: readonly Json[];
}

interface MergeOptions {
  readonly list: Schema;
  readonly mergeItem: (live: Json, config: Json) => Json;
}

/**
 * Merges two lists of unique items. The configuration decides the order of its own items. A
 * live-only item stays after the items that preceded it, as far as that order allows.
 *
 * The merge walks the live list and copies each live-only item. When it reaches the next shared
 * item in configuration order, it emits the configuration up to that item. Other shared items are
 * skipped until their turn. The rest of the configuration is appended.
 */
function mergeLists({ live, config }: Lists, options: MergeOptions): readonly Json[] {
  const before = groupBy(live, (item) => textOf(item, options.list));
  const wanted = config.map((item) => ({ item, text: textOf(item, options.list) }));
  const own = new Set(wanted.map(({ text }) => text));
  const shared = wanted.flatMap(({ text }, index) => (before.has(text) ? [index] : []));
  const merged: Json[] = [];
  let taken = 0;
  function takeUntil(end: number): void {
    for (const { item, text } of wanted.slice(taken, end)) {
      const liveItems = before.get(text) ?? [];
      const [only] = liveItems;
      // Duplicate live items are ambiguous, so they are replaced instead of merged.
      merged.push(
        only !== undefined && liveItems.length === 1 ? options.mergeItem(only, item) : item,
      );
    }
    taken = end;
  }
  for (const item of live) {
    const text = textOf(item, options.list);
    const next = shared[0];
    if (!own.has(text)) merged.push(item);
    // All shared items are merged, so this live item is a duplicate. The next configured item
    // replaces it.
    else if (next === undefined) takeUntil(Math.min(taken + 1, wanted.length));
    else if (wanted[next]?.text === text) {
      takeUntil(next + 1);
      shared.shift();
    }
  }
  takeUntil(wanted.length);
  return merged;
}

/** The key of a list item. All invalid items share the empty key. */
function textOf(item: Json, list: Schema): string {
  const found = itemElement(item, list);
  return found.kind === "element" ? found.text : "";
}
