import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../src/core/model/object/json.ts";
import type { Schema } from "./schema.ts";

/**
 * Applies the schema's defaults. In custom kinds, null counts as missing unless the field is
 * nullable. Idempotent.
 *
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#defaulting-and-nullable
 */
export function fillDefaults(object: JsonObject, schema: Schema): JsonObject {
  const existingFields = Object.entries(object).map(([name, value]) => {
    const fieldSchema = schema.properties.get(name) ?? schema.values;
    return [name, fieldSchema === undefined ? value : fillField(value, fieldSchema)] as const;
  });
  const defaultedFields = [...schema.properties].flatMap(([name, fieldSchema]) => {
    const defaultValue = Object.hasOwn(object, name) ? undefined : defaultOf(fieldSchema);
    return defaultValue === undefined
      ? []
      : [[name, fillValue(defaultValue, fieldSchema)] as const];
  });
  return Object.fromEntries([...existingFields, ...defaultedFields]);
}

function fillField(value: Json, fieldSchema: Schema): Json {
  const defaultValue = isPrunableNull(value, fieldSchema) ? defaultOf(fieldSchema) : undefined;
  return fillValue(defaultValue ?? value, fieldSchema);
}

function fillValue(value: Json, schema: Schema): Json {
  if (isJsonObject(value)) return fillDefaults(value, schema);
  const { items } = schema;
  if (!isJsonList(value) || items === undefined) return value;
  return value.map((item) => fillField(item, items));
}

/**
 * A field's default. In a built-in kind, a default of "" or 0 is ignored if the field has `omitempty`
 * (`zero: "dropped"`), because Go would not serialize it.
 */
function defaultOf({ defaultValue, go }: Schema): Json | undefined {
  const isDropped = go?.zero === "dropped" && (defaultValue === "" || defaultValue === 0);
  return isDropped ? undefined : defaultValue;
}

/**
 * Whether a null in a custom kind counts as a missing field. A map with `additionalProperties: true`
 * keeps its nulls. For built-in kinds this is always false, because their decoder has already handled
 * nulls.
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#defaulting-and-nullable
 */
export function isPrunableNull(
  value: Json,
  { go, isNullable, type, preservesUnknownFields }: Schema,
): boolean {
  return (
    value === null && go === undefined && !isNullable && (type !== "any" || preservesUnknownFields)
  );
}
