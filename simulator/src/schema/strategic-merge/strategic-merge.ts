import {
  canonicalText,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { formatGoValue } from "../scalars/go-format.ts";
import type { Schema } from "../schema.ts";
import {
  badDirectiveError,
  badTypeError,
  PATCH_DIRECTIVE,
  patchError,
  stripDirectives,
  stripItems,
} from "./directives.ts";
import { checkOrder, mergeItems, orderItems, serverOrder } from "./list-merge.ts";

const RETAIN_KEYS = "$retainKeys";
const DELETE_FROM_LIST = "$deleteFromPrimitiveList";
const SET_ELEMENT_ORDER = "$setElementOrder";

/**
 * Applies a strategic merge patch to a built-in object. The result is not decoded yet.
 *
 * @throws {StatusError} 400 for a malformed directive, and like the real server 500 for a patch
 * that cannot be merged.
 * @see
 * https://github.com/kubernetes/community/blob/master/contributors/devel/sig-api-machinery/strategic-merge-patch.md
 */
export function strategicMerge(live: JsonObject, patch: JsonObject, schema: Schema): JsonObject {
  if (Object.hasOwn(patch, PATCH_DIRECTIVE)) return applyDirective(patch);
  const fields = new Map(Object.entries(retainKeys(live, patch)));
  const alreadyMergedKeys = mergeListsWithElementOrder(fields, patch, schema);
  for (const [key, value] of Object.entries(patch)) {
    if (key === RETAIN_KEYS || key.startsWith(SET_ELEMENT_ORDER) || alreadyMergedKeys.has(key)) {
      continue;
    }
    if (key.startsWith(DELETE_FROM_LIST)) deleteItems(fields, { key, value, schema });
    else mergeField(fields, { key, value, schema });
  }
  return Object.fromEntries(fields);
}

/** Applies an object's `$patch: replace` or `$patch: delete`. */
function applyDirective(patch: JsonObject): JsonObject {
  const { [PATCH_DIRECTIVE]: directive, ...replacement } = patch;
  if (directive === "replace") return replacement;
  if (directive === "delete") return {};
  throw patchError(
    `unknown patch type: ${formatGoValue(directive ?? null)} in map: ${formatGoValue(patch)}`,
  );
}

/** Drops the live fields that `$retainKeys` does not list. */
function retainKeys(live: JsonObject, patch: JsonObject): JsonObject {
  const keys = patch[RETAIN_KEYS];
  if (keys === undefined) return live;
  if (!isJsonList(keys)) throw badDirectiveError("retainKeys");
  const retainedKeys = new Set(keys);
  const setsUnlistedKey = Object.entries(patch).some(
    ([key, value]) =>
      value !== null &&
      key !== RETAIN_KEYS &&
      !key.startsWith(DELETE_FROM_LIST) &&
      !key.startsWith(SET_ELEMENT_ORDER) &&
      !retainedKeys.has(key),
  );
  if (setsUnlistedKey) throw badDirectiveError("retainKeys");
  return Object.fromEntries(Object.entries(live).filter(([key]) => retainedKeys.has(key)));
}

interface FieldPatch {
  readonly key: string;
  readonly value: Json;
  /** The schema of the object that has the field. */
  readonly schema: Schema;
}

/**
 * Merges and orders each list for which the patch has a `$setElementOrder/…` directive. Returns the
 * names of those fields, so that the caller does not merge them again.
 */
function mergeListsWithElementOrder(
  fields: Map<string, Json>,
  patch: JsonObject,
  schema: Schema,
): ReadonlySet<string> {
  const mergedKeys = new Set<string>();
  for (const [directive, elementOrder] of Object.entries(patch)) {
    if (!directive.startsWith(SET_ELEMENT_ORDER)) continue;
    if (!isJsonList(elementOrder)) throw badTypeError("[]interface {}", elementOrder);
    const key = fieldNameOfDirective(directive, SET_ELEMENT_ORDER, "setElementOrder list");
    const merged = mergeAndOrderList(expectList(fields.get(key)), expectList(patch[key]), {
      elementOrder,
      field: fieldSchemaOf(schema, key),
    });
    if (merged === undefined) continue;
    fields.set(key, merged);
    mergedKeys.add(key);
  }
  return mergedKeys;
}

function expectList(value: Json | undefined): readonly Json[] | undefined {
  if (value === undefined || isJsonList(value)) return value;
  throw badTypeError("[]interface {}", value);
}

function mergeAndOrderList(
  live: readonly Json[] | undefined,
  patch: readonly Json[] | undefined,
  { elementOrder, field }: { readonly elementOrder: readonly Json[]; readonly field: Schema },
): readonly Json[] | undefined {
  const mergeKey = field.patchMergeKey;
  checkOrder(patch ?? [], elementOrder, { mergeKey });
  if (live === undefined && patch === undefined) return undefined;
  const merged = mergedList(live, patch, field);
  const liveItems = live ?? [];
  const changes = patch ?? [];
  if (liveItems.length + changes.length === 0) {
    throw patchError("no elements in any of the given slices");
  }
  return orderItems(merged, {
    mergeKey,
    patchOrder: elementOrder,
    serverOrder: serverOrder(liveItems, changes, mergeKey),
  });
}

function mergedList(
  live: readonly Json[] | undefined,
  patch: readonly Json[] | undefined,
  field: Schema,
): readonly Json[] {
  if (patch === undefined) return live ?? [];
  if (live !== undefined) return mergeList(live, patch, field);
  return stripItems(patch);
}

/**
 * Applies `$deleteFromPrimitiveList/…`. Null deletes the field, and other non-list values are
 * ignored.
 */
function deleteItems(fields: Map<string, Json>, { key, value }: FieldPatch): void {
  const name = fieldNameOfDirective(key, DELETE_FROM_LIST, "primitive list");
  const list = fields.get(name);
  if (value === null) fields.delete(name);
  if (!isJsonList(list) || !isJsonList(value)) return;
  const deleted = new Set(value.map((each) => canonicalText(each)));
  fields.set(
    name,
    list.filter((item) => !deleted.has(canonicalText(item))),
  );
}

/** Returns `containers` for the directive `$setElementOrder/containers`. */
function fieldNameOfDirective(directive: string, prefix: string, directiveName: string): string {
  if (!directive.startsWith(`${prefix}/`)) throw badDirectiveError(directiveName);
  return directive.slice(prefix.length + 1);
}

function mergeField(fields: Map<string, Json>, { key, value, schema }: FieldPatch): void {
  const live = fields.get(key);
  const merged = value === null ? undefined : mergedValue(live, { key, value, schema });
  if (merged === undefined) fields.delete(key);
  else fields.set(key, merged);
}

function mergedValue(live: Json | undefined, { key, value, schema }: FieldPatch): Json | undefined {
  if (isJsonObject(live) && isJsonObject(value)) {
    const field = fieldSchemaOf(schema, key);
    return strategyOf(field) === "replace" ? value : strategicMerge(live, value, field);
  }
  if (isJsonList(live) && isJsonList(value)) {
    return mergeList(live, value, fieldSchemaOf(schema, key));
  }
  return stripDirectives(value);
}

function mergeList(live: readonly Json[], patch: readonly Json[], field: Schema): readonly Json[] {
  if (strategyOf(field) !== "merge") return patch;
  const { items, patchMergeKey: mergeKey } = field;
  return mergeItems(live, patch, {
    mergeKey,
    merge: (item, change) => (items === undefined ? change : strategicMerge(item, change, items)),
  });
}

/**
 * A field's patch strategy: `merge`, `replace` or none. `retainKeys` is skipped, because a `$retainKeys`
 * directive is applied whether or not the field declares that strategy.
 */
function strategyOf({ patchStrategies }: Schema): string | undefined {
  return patchStrategies.find((each) => each !== "retainKeys");
}

/**
 * The schema of a struct's field.
 * @throws {StatusError} 500, like the real server, if `schema` is a map or lacks the field.
 */
function fieldSchemaOf(schema: Schema, name: string): Schema {
  if (schema.values !== undefined) {
    throw patchError("merging an object in json but data type is not struct, instead is: map");
  }
  const field = schema.properties.get(name);
  if (field !== undefined) return field;
  const struct = schema.typeName.split(".").at(-1) ?? "";
  throw patchError(
    `unable to find api field in struct ${struct} for the json field ${JSON.stringify(name)}`,
  );
}
