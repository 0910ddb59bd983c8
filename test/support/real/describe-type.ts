import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";

/** One row of the simulator's table of built-in types, as `kubernetes-types.ts` reads it. */
export type TypeRow = JsonObject;

const GROUP_VERSION_KIND = "x-kubernetes-group-version-kind";

/** A field's keyword in OpenAPI and its name in the table. */
const KEYWORDS = [
  ["type", "type"],
  ["format", "format"],
  ["x-kubernetes-list-type", "listType"],
  ["x-kubernetes-list-map-keys", "mapKeys"],
  ["x-kubernetes-map-type", "mapType"],
  ["x-kubernetes-patch-strategy", "strategy"],
  ["x-kubernetes-patch-merge-key", "mergeKey"],
] as const;

const GO_SCALARS: Readonly<Record<string, string>> = { string: "string", boolean: "bool" };

/**
 * Builds a type's row of the table. `goFields` are the fields as `go-tools/go-fields` prints them.
 */
export function describeType(schema: JsonObject, goFields: readonly JsonObject[]): TypeRow {
  const goFieldsByName = new Map(goFields.map((field) => [textAt(field, "name"), field]));
  const fields = Object.entries(objectAt(schema, "properties") ?? {})
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, field]) => [name, describeField(field, goFieldsByName.get(name))] as const);
  const kinds = listAt(schema, GROUP_VERSION_KIND).map((each) =>
    ["group", "version", "kind"].map((key) => textAt(each, key) ?? ""),
  );
  const required = listAt(schema, "required");
  return {
    ...keywordsOf(schema),
    ...(kinds.length === 0 ? {} : { kinds }),
    ...(required.length === 0 ? {} : { required }),
    ...(fields.length === 0 ? {} : { fields: Object.fromEntries(fields) }),
  };
}

/** Names of the types that a row mentions. */
export function referencedTypeNames(row: Json): readonly string[] {
  if (!isJsonObject(row)) return [];
  const reference = textAt(row, "ref");
  const nestedNames = [
    ...Object.values(objectAt(row, "fields") ?? {}),
    row["items"] ?? null,
    row["values"] ?? null,
  ].flatMap(referencedTypeNames);
  return reference === undefined ? nestedNames : [reference, ...nestedNames];
}

function describeField(field: Json, goField: JsonObject | undefined): JsonObject {
  if (goField === undefined) throw new Error("Go does not know a field of the document");
  const shape = describeShape(field);
  const goType = textAt(goField, "goType") ?? "";
  const zero = zeroValueHandling(goField);
  const defaultValue = objectAt(field)?.["default"];
  return {
    ...shape,
    ...(defaultValue === undefined || isJsonObject(defaultValue) ? {} : { default: defaultValue }),
    ...(zero === "dropped" ? {} : { zero }),
    ...(goType === goTypeOf(shape) ? {} : { goType }),
  };
}

function describeShape(schema: Json): JsonObject {
  const ref = textAt(schema, "$ref") ?? textAt(schema, "allOf", 0, "$ref");
  const items = objectAt(schema, "items");
  const values = objectAt(schema, "additionalProperties");
  return {
    ...(ref === undefined ? {} : { ref: ref.slice(ref.lastIndexOf("/") + 1) }),
    ...keywordsOf(schema),
    ...(items === undefined ? {} : { items: describeShape(items) }),
    ...(values === undefined ? {} : { values: describeShape(values) }),
  };
}

function keywordsOf(schema: Json): JsonObject {
  return Object.fromEntries(
    KEYWORDS.flatMap(([keyword, name]) => {
      const value = objectAt(schema)?.[keyword];
      return value === undefined ? [] : [[name, value]];
    }),
  );
}

/**
 * How Go serializes a field that is absent or has its zero value (`""`, 0, false, empty list).
 * - `dropped`: both are omitted.
 * - `kept`: a zero value is kept, and an absent field is omitted.
 * - `shown`: an absent field is written as its zero value.
 * - `null`: an absent field is written as `null`.
 */
function zeroValueHandling(goField: JsonObject): "dropped" | "kept" | "shown" | "null" {
  const hasOmitEmpty = goField["omitEmpty"] === true;
  if (goField["pointer"] === true) return hasOmitEmpty ? "kept" : "null";
  const kind = textAt(goField, "kind");
  if (kind === "struct") return goField["omitZero"] === true ? "dropped" : "shown";
  if (hasOmitEmpty) return "dropped";
  return kind === "slice" || kind === "map" ? "null" : "shown";
}

/**
 * The Go type that a schema implies, such as `[]string`. The table stores only the Go types that
 * differ from it.
 */
function goTypeOf(shape: JsonObject): string {
  const ref = textAt(shape, "ref");
  if (ref !== undefined) return ref.split(".").slice(-2).join(".");
  const items = objectAt(shape, "items");
  if (items !== undefined) return `[]${goTypeOf(items)}`;
  const values = objectAt(shape, "values");
  if (values !== undefined) return `map[string]${goTypeOf(values)}`;
  const type = textAt(shape, "type") ?? "";
  return GO_SCALARS[type] ?? textAt(shape, "format") ?? type;
}
