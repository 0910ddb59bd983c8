import { elementKey, type PathElement } from "../../../../src/core/drift/ownership/fields/path.ts";
import { compareText } from "../../../../src/core/model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { createSchema, type Schema } from "../../schema/schema.ts";

/**
 * A value together with how it is owned. A `list` is owned by item and a `map` by field. A `leaf` is
 * owned whole: a scalar, an atomic list or map, or a value of the wrong type. A null list or map counts
 * as empty.
 */
export type TypedValue =
  | { readonly kind: "leaf"; readonly value: Json }
  | { readonly kind: "list"; readonly items: readonly Json[]; readonly schema: Schema }
  | { readonly kind: "map"; readonly fields: JsonObject; readonly schema: Schema };

/** The schema of one field of an object. */
interface FieldType {
  /** `undefined` if the field is not allowed. */
  readonly schema: Schema | undefined;
  /** Whether the schema declares this field by name, as opposed to it being a key of a map. */
  readonly isDeclared: boolean;
}

/** The schema of untyped content. Its maps are owned by key, and its lists whole. */
const UNTYPED_SCHEMA: Schema = createSchema({ type: "any", preservesUnknownFields: true });
const NO_FIELDS: JsonObject = {};
const UNTYPED_FIELD: FieldType = { schema: UNTYPED_SCHEMA, isDeclared: false };
const UNKNOWN_FIELD: FieldType = { schema: undefined, isDeclared: false };

/**
 * Classifies a value as a leaf, list or map, which decides how it is owned and merged.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#merge-strategy
 */
export function classifyValue(value: Json, schema: Schema | undefined): TypedValue {
  if (schema?.type === "array" && schema.listType !== "atomic") {
    if (isJsonList(value)) return { kind: "list", items: value, schema };
    if (value === null) return { kind: "list", items: [], schema };
  }
  if (schema !== undefined && isGranularMap(schema)) {
    if (isJsonObject(value)) return { kind: "map", fields: value, schema };
    if (value === null) return { kind: "map", fields: NO_FIELDS, schema };
  }
  return { kind: "leaf", value };
}

export function fieldTypeOf(schema: Schema, name: string): FieldType {
  const declared = schema.properties.get(name);
  if (declared !== undefined) return { schema: declared, isDeclared: true };
  if (schema.values !== undefined) return { schema: schema.values, isDeclared: false };
  return isOpenMap(schema) ? UNTYPED_FIELD : UNKNOWN_FIELD;
}

/** Whether the schema allows any type, so that the structure is deduced from the value. */
export function isUntyped(schema: Schema): boolean {
  // Content of type `any` is owned field by field in a CRD. In a built-in kind it has a type name, such
  // as `RawExtension`, and is owned as a whole, so it does not count here.
  return schema.type === "any" && schema.typeName === "";
}

/** Whether each key is owned separately, as with `x-kubernetes-map-type: granular`. */
function isGranularMap(schema: Schema): boolean {
  return schema.type === "object" ? !schema.isAtomic : isUntyped(schema);
}

/**
 * Whether the schema accepts any key: it preserves unknown fields, or it declares neither properties nor
 * a value type.
 */
function isOpenMap(schema: Schema): boolean {
  return (
    schema.preservesUnknownFields || (schema.properties.size === 0 && schema.values === undefined)
  );
}

/** The path element that identifies a list item. */
type ItemElement =
  | { readonly kind: "element"; readonly element: PathElement; readonly key: string }
  /** The item is not valid in this list. */
  | { readonly kind: "invalid"; readonly message: string };

/**
 * Identifies an item of a set or keyed list. A key field that the item omits takes its default, and the
 * item needs at least one key field.
 */
export function itemElement(item: Json, listSchema: Schema): ItemElement {
  return listSchema.listType === "map" ? keyedElement(item, listSchema) : setElement(item);
}

function keyedElement(item: Json, listSchema: Schema): ItemElement {
  if (item === null) return invalidItem("associative list with keys may not have a null element");
  if (!isJsonObject(item)) {
    return invalidItem("associative list with keys may not have non-map elements");
  }
  const keys = new Map<string, Json>();
  for (const name of listSchema.mapKeys.toSorted(compareText)) {
    const value = keyFieldValue(item, name, listSchema);
    if (value !== undefined) keys.set(name, value);
  }
  if (keys.size > 0) return elementOf({ kind: "key", keys });
  const names = listSchema.mapKeys.map((name) => JSON.stringify(name)).join(" ");
  return invalidItem(
    `associative list with keys has an element that omits all key fields [${names}] (and doesn't have default values for any key fields)`,
  );
}

function keyFieldValue(item: JsonObject, name: string, listSchema: Schema): Json | undefined {
  const itemValue = Object.hasOwn(item, name) ? item[name] : undefined;
  return (
    itemValue ?? (itemValue === null ? null : listSchema.items?.properties.get(name)?.defaultValue)
  );
}

function setElement(item: Json): ItemElement {
  if (item === null) {
    return invalidItem("associative list without keys has an element that's an explicit null");
  }
  if (isJsonList(item)) {
    return invalidItem("not supported: associative list with lists as elements");
  }
  if (isJsonObject(item)) {
    return invalidItem("associative list without keys has an element that's a map type");
  }
  return elementOf({ kind: "value", value: item });
}

function elementOf(element: PathElement): ItemElement {
  return { kind: "element", element, key: elementKey(element) };
}

function invalidItem(message: string): ItemElement {
  return { kind: "invalid", message };
}
