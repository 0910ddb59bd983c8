import { type Json, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
/** Returns a copy of the object with the fields of `extra` set in its metadata. */
export function withMetadata(object: JsonObject, extra: JsonObject): JsonObject {
  return { ...object, metadata: { ...objectAt(object, "metadata"), ...extra } };
}

export function withAnnotations(object: JsonObject, extra: JsonObject): JsonObject {
  const annotations = { ...objectAt(object, "metadata", "annotations"), ...extra };
  return withMetadata(object, { annotations });
}

/** Picks the named fields that the object has, in the order of `fields`. */
export function pickFields(object: JsonObject, fields: readonly string[]): JsonObject {
  return omitUndefined(Object.fromEntries(fields.map((field) => [field, object[field]])));
}

/** Maps the values of an object. A field that becomes `undefined` is omitted. */
export function mapFields(
  object: JsonObject,
  transform: (value: Json, name: string) => Json | undefined,
): JsonObject {
  return Object.fromEntries(
    Object.entries(object).flatMap(([name, value]) => {
      const changed = transform(value, name);
      return changed === undefined ? [] : [[name, changed]];
    }),
  );
}

/** Omits the fields that are `undefined`. */
export function omitUndefined(
  fields: Readonly<Record<string, JsonObject[string] | undefined>>,
): JsonObject {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
}

/** Drops `status`, which the server ignores in a new object. */
export function withoutStatus(object: JsonObject): JsonObject {
  const { status: _, ...otherFields } = object;
  return otherFields;
}
