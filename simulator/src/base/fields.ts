import { type Json, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
/** A copy with more fields in its metadata. */
export function withMetadata(object: JsonObject, more: JsonObject): JsonObject {
  return { ...object, metadata: { ...objectAt(object, "metadata"), ...more } };
}

export function withAnnotations(object: JsonObject, more: JsonObject): JsonObject {
  const annotations = { ...objectAt(object, "metadata", "annotations"), ...more };
  return withMetadata(object, { annotations });
}

/** Picks the named fields that the object has, in the order of `fields`. */
export function onlyFields(object: JsonObject, fields: readonly string[]): JsonObject {
  return definedOnly(Object.fromEntries(fields.map((field) => [field, object[field]])));
}

/** Maps the values of an object. A field that becomes `undefined` is omitted. */
export function mapFields(
  object: JsonObject,
  change: (value: Json, name: string) => Json | undefined,
): JsonObject {
  return Object.fromEntries(
    Object.entries(object).flatMap(([name, value]) => {
      const changed = change(value, name);
      return changed === undefined ? [] : [[name, changed]];
    }),
  );
}

/** Omits the fields that are `undefined`. */
export function definedOnly(
  fields: Readonly<Record<string, JsonObject[string] | undefined>>,
): JsonObject {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
}

/** Drops `status`, which the server ignores in a new object. */
export function withoutStatus(object: JsonObject): JsonObject {
  const { status: _, ...rest } = object;
  return rest;
}
