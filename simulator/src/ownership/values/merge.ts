import {
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import type { Schema } from "../../schema/schema.ts";
import { classifyValue, fieldTypeOf, itemElement, type TypedValue } from "./typed-value.ts";

/**
 * Merges an applied configuration into a live object. The configuration's fields win, keyed lists
 * and sets are merged, and atomic values are replaced. A null does not clear a list or map.
 */
export function mergeValues(live: JsonObject, config: JsonObject, schema: Schema): JsonObject {
  const merged = merge(live, config, schema);
  return isJsonObject(merged) ? merged : config;
}

function merge(live: Json, config: Json, schema: Schema | undefined): Json {
  const typedLive = classifyValue(live, schema);
  const typedConfig = classifyValue(config, schema);
  if (typedLive.kind === "map" && typedConfig.kind === "map" && hasChildren(typedLive)) {
    return mergeFields(typedLive.fields, typedConfig.fields, typedLive.schema);
  }
  if (typedLive.kind === "list" && typedConfig.kind === "list" && hasChildren(typedLive)) {
    const listSchema = typedLive.schema;
    return mergeLists(
      { live: typedLive.items, config: typedConfig.items },
      { listSchema, mergeItem: (item, configItem) => merge(item, configItem, listSchema.items) },
    );
  }
  return config;
}

function hasChildren(typedValue: TypedValue): boolean {
  if (typedValue.kind === "list") return typedValue.items.length > 0;
  return typedValue.kind === "map" && Object.keys(typedValue.fields).length > 0;
}

function mergeFields(live: JsonObject, config: JsonObject, schema: Schema): JsonObject {
  const mergedEntries = Object.entries(config).map(([name, value]): readonly [string, Json] => {
    const liveValue = valueAt(live, name);
    return [
      name,
      liveValue === undefined ? value : merge(liveValue, value, fieldTypeOf(schema, name).schema),
    ];
  });
  return { ...live, ...Object.fromEntries(mergedEntries) };
}

interface Lists {
  readonly live: readonly Json[];
  readonly config: readonly Json[];
}

interface MergeOptions {
  readonly listSchema: Schema;
  readonly mergeItem: (live: Json, config: Json) => Json;
}

/**
 * Merges two lists of unique items. The configuration decides the order of its own items. A
 * live-only item stays after the items that preceded it, as far as that order allows.
 *
 * The merge walks the live list and copies each live-only item. A shared item is one that is in both
 * lists. When the walk reaches the shared item that comes next in the configuration, it emits the
 * configuration up to that item. It skips other shared items, which are emitted with a later part of the
 * configuration. The rest of the configuration is appended.
 */
function mergeLists({ live, config }: Lists, options: MergeOptions): readonly Json[] {
  const liveItemsByKey = Map.groupBy(live, (item) => itemKey(item, options.listSchema));
  const configItems = config.map((item) => ({ item, key: itemKey(item, options.listSchema) }));
  const configKeys = new Set(configItems.map(({ key }) => key));
  const sharedIndices = configItems.flatMap(({ key }, index) =>
    liveItemsByKey.has(key) ? [index] : [],
  );
  const merged: Json[] = [];
  let emittedCount = 0;
  function emitConfigUntil(end: number): void {
    for (const { item, key } of configItems.slice(emittedCount, end)) {
      const liveItems = liveItemsByKey.get(key) ?? [];
      const [liveItem] = liveItems;
      // Live items that share a key cannot be told apart, so the applied item replaces them instead of
      // being merged.
      merged.push(
        liveItem !== undefined && liveItems.length === 1 ? options.mergeItem(liveItem, item) : item,
      );
    }
    emittedCount = end;
  }
  for (const item of live) {
    const key = itemKey(item, options.listSchema);
    const nextSharedIndex = sharedIndices[0];
    if (!configKeys.has(key)) merged.push(item);
    // Every item that is in both lists has been merged, so this live item repeats the key of an earlier
    // one. Emit the next item of the configuration in its place.
    else if (nextSharedIndex === undefined) {
      emitConfigUntil(Math.min(emittedCount + 1, configItems.length));
    } else if (configItems[nextSharedIndex]?.key === key) {
      emitConfigUntil(nextSharedIndex + 1);
      sharedIndices.shift();
    }
  }
  emitConfigUntil(configItems.length);
  return merged;
}

/** The key of a list item. All invalid items share the empty key. */
function itemKey(item: Json, listSchema: Schema): string {
  const itemIdentity = itemElement(item, listSchema);
  return itemIdentity.kind === "element" ? itemIdentity.key : "";
}
