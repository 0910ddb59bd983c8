import { compareText } from "../../../core/base/text.ts";
import { isJsonList, isJsonObject, type Json, type JsonObject } from "../../../core/object/json.ts";
import { elementText, type PathElement } from "../../../core/ownership/fields/path.ts";
import { makeSchema, type Schema } from "../../schema/schema.ts";

/**
 * A value as ownership sees it. A leaf is owned as a whole: a scalar, something atomic, something of a wrong type. A null
 * stands for nothing in a list or a map.
 */
export type TypedValue =
  | { readonly kind: "leaf"; readonly value: Json }
  | { readonly kind: "list"; readonly items: readonly Json[]; readonly schema: Schema }
  | { readonly kind: "map"; readonly fields: JsonObject; readonly schema: Schema };

/** Where a field of an object belongs. */
interface FieldType {
  /** `undefined` for a field that must not be there. */
  readonly schema: Schema | undefined;
  /** A field of the struct, as opposed to a key of a map. */
  readonly isDeclared: boolean;
}

/** Content of which no schema says anything: maps are owned by their keys, lists as a whole. */
const DEDUCED: Schema = makeSchema({ type: "any", isOpen: true });
const NO_FIELDS: JsonObject = {};
const FREE_KEY: FieldType = { schema: DEDUCED, isDeclared: false };
const UNKNOWN_FIELD: FieldType = { schema: undefined, isDeclared: false };

/**
 * How a value is owned and merged.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#merge-strategy
 */
export function typeValue(value: Json, schema: Schema | undefined): TypedValue {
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
  return isOpenMap(schema) ? FREE_KEY : UNKNOWN_FIELD;
}

/** Whether no schema says what the value is: it may be of any type. */
export function isDeduced(schema: Schema): boolean {
  // Raw content of the built-in kinds is owned as a whole, that of a CRD by its fields.
  return schema.type === "any" && schema.typeName === "";
}

function isGranularMap(schema: Schema): boolean {
  return schema.type === "object" ? !schema.isAtomic : isDeduced(schema);
}

/** An object of which nothing is declared is free. */
function isOpenMap(schema: Schema): boolean {
  return schema.isOpen || (schema.properties.size === 0 && schema.values === undefined);
}

/** What tells an item of a list from the others. */
type ItemElement =
  | { readonly kind: "element"; readonly element: PathElement; readonly text: string }
  /** Such an item may not stand in the list. */
  | { readonly kind: "fault"; readonly what: string };

/**
 * Which item of a set or of a keyed list this is. A key that is left out counts as its default; an item needs at least
 * one of its keys.
 */
export function itemElement(item: Json, list: Schema): ItemElement {
  return list.listType === "map" ? keyedElement(item, list) : setElement(item);
}

function keyedElement(item: Json, list: Schema): ItemElement {
  if (item === null) return fault("associative list with keys may not have a null element");
  if (!isJsonObject(item)) {
    return fault("associative list with keys may not have non-map elements");
  }
  const keys = new Map<string, Json>();
  for (const name of list.mapKeys.toSorted(compareText)) {
    const value = keyOf(item, name, list);
    if (value !== undefined) keys.set(name, value);
  }
  if (keys.size > 0) return elementOf({ kind: "key", keys });
  const names = list.mapKeys.map((name) => JSON.stringify(name)).join(" ");
  return fault(
    `associative list with keys has an element that omits all key fields [${names}] (and doesn't have default values for any key fields)`,
  );
}

function keyOf(item: JsonObject, name: string, list: Schema): Json | undefined {
  const written = Object.hasOwn(item, name) ? item[name] : undefined;
  return written ?? (written === null ? null : list.items?.properties.get(name)?.defaultValue);
}

function setElement(item: Json): ItemElement {
  if (item === null) {
    return fault("associative list without keys has an element that's an explicit null");
  }
  if (isJsonList(item)) {
    return fault("not supported: associative list with lists as elements");
  }
  if (isJsonObject(item)) {
    return fault("associative list without keys has an element that's a map type");
  }
  return elementOf({ kind: "value", value: item });
}

function elementOf(element: PathElement): ItemElement {
  return { kind: "element", element, text: elementText(element) };
}

function fault(what: string): ItemElement {
  return { kind: "fault", what };
}
