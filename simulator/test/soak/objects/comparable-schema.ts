import { isJsonList, isJsonObject, type Json } from "../../../../src/core/model/object/json.ts";

/**
 * The schema keywords that are not compared: `description`, `default` (which holds Go's zero values),
 * and those that the embedded cluster omits; see simulator/README.md.
 */
const IGNORED_KEYWORDS: readonly string[] = [
  "description",
  "default",
  "enum",
  "x-kubernetes-unions",
  "x-kubernetes-group-version-kind",
];

/** The parts of an OpenAPI type that affect merging and field ownership. `$ref` is not resolved. */
export function comparableSchema(schema: Json): Json {
  if (isJsonList(schema)) return schema.map(comparableSchema);
  if (!isJsonObject(schema)) return schema;
  const { allOf } = schema;
  const [firstSchema, ...others] = isJsonList(allOf) ? allOf : [];
  // A reference with a description or a default is wrapped in an `allOf` with one item.
  const merged =
    isJsonObject(firstSchema) && others.length === 0
      ? { ...schema, allOf: undefined, ...firstSchema }
      : schema;
  // `granular` is the default `x-kubernetes-map-type`, so it is dropped too.
  return Object.fromEntries(
    Object.entries(merged).flatMap(([key, value]) =>
      value === undefined || value === "granular" || IGNORED_KEYWORDS.includes(key)
        ? []
        : [[key, comparableKeyword(key, value)]],
    ),
  );
}

/**
 * Applies `comparableSchema` to the value of one keyword. The keys under `properties` are field names
 * and are all kept, because a field may be called `description`.
 */
function comparableKeyword(key: string, value: Json): Json {
  if (key !== "properties" || !isJsonObject(value)) return comparableSchema(value);
  return Object.fromEntries(
    Object.entries(value).map(([field, type]): [string, Json] => [field, comparableSchema(type)]),
  );
}
