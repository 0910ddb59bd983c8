import { isJsonObject, type Json, type JsonObject } from "../../model/object/json.ts";

/** Drops the top-level keys whose value is `undefined`, null, `[]` or `{}`. */
export function withoutUnset(settings: Readonly<Record<string, Json | undefined>>): JsonObject {
  return Object.fromEntries(
    Object.entries(settings).flatMap(([key, value]) => {
      const isEmpty =
        (Array.isArray(value) || isJsonObject(value)) && Object.keys(value).length === 0;
      return value === undefined || value === null || isEmpty ? [] : [[key, value]];
    }),
  );
}
