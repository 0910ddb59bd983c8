import { readFileSync } from "node:fs";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
} from "../../../src/core/model/object/json.ts";
import { basicTypeOf, createSchema, type GoField, listTypeOf, type Schema } from "./schema.ts";

interface GroupVersionKind {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}

/** The types of the built-in kinds. */
export interface KubernetesTypes {
  /** `undefined` for a kind that is not built in. */
  ofKind(groupVersionKind: GroupVersionKind): Schema | undefined;
  /** By the name in the OpenAPI document, such as `io.k8s.api.core.v1.PodSpec`. */
  byName(typeName: string): Schema | undefined;
  /** All type names, sorted. The script that generates the protobuf field table uses them. */
  readonly names: readonly string[];
}

const TYPES_URL = new URL("./kubernetes-types.json", import.meta.url);

const META = "io.k8s.apimachinery.pkg.apis.meta.v1";
const EXTENSIONS = "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1";

/** Types with a custom JSON encoding, which the OpenAPI document does not describe fully. */
const CUSTOM_ENCODED_TYPES: ReadonlyMap<string, Partial<Schema> & Pick<Schema, "type">> = new Map([
  ["io.k8s.apimachinery.pkg.api.resource.Quantity", { type: "string", format: "quantity" }],
  ["io.k8s.apimachinery.pkg.util.intstr.IntOrString", { type: "int-or-string" }],
  ["io.k8s.apimachinery.pkg.runtime.RawExtension", { type: "any", preservesUnknownFields: true }],
  [`${META}.Time`, { type: "string", format: "date-time" }],
  [`${META}.MicroTime`, { type: "string", format: "date-time-micro" }],
  [`${META}.FieldsV1`, { type: "any", preservesUnknownFields: true }],
  [`${META}.Patch`, { type: "any", preservesUnknownFields: true }],
  [`${EXTENSIONS}.JSON`, { type: "any", preservesUnknownFields: true }],
  [`${EXTENSIONS}.JSONSchemaPropsOrArray`, { type: "any", preservesUnknownFields: true }],
  [`${EXTENSIONS}.JSONSchemaPropsOrBool`, { type: "any", preservesUnknownFields: true }],
  [`${EXTENSIONS}.JSONSchemaPropsOrStringArray`, { type: "any", preservesUnknownFields: true }],
]);

let cachedTypes: KubernetesTypes | undefined;

/** Loads the table that `npm run type-table` generates. The result is cached. */
export function loadKubernetesTypes(): KubernetesTypes {
  cachedTypes ??= buildTypes(readTable());
  return cachedTypes;
}

function readTable(): JsonObject {
  const table: unknown = JSON.parse(readFileSync(TYPES_URL, "utf8"));
  return isJsonObject(table) ? table : {};
}

/**
 * Builds the schemas. Types can be cyclic, so all are created first and their fields are filled in
 * afterwards.
 */
function buildTypes(table: JsonObject): KubernetesTypes {
  const types = new Map<string, Schema>();
  const pendingTypes: { readonly properties: Map<string, Schema>; readonly row: Json }[] = [];
  const kinds = new Map<string, Schema>();
  for (const [typeName, row] of Object.entries(table)) {
    const properties = new Map<string, Schema>();
    const type = typeOf(row, { typeName, properties });
    types.set(typeName, type);
    pendingTypes.push({ properties, row });
    for (const kind of listAt(row, "kinds")) kinds.set(JSON.stringify(kind), type);
  }
  for (const { properties, row } of pendingTypes) {
    for (const [name, field] of Object.entries(objectAt(row, "fields") ?? {})) {
      properties.set(name, fieldOf(field, types));
    }
  }
  return {
    ofKind: ({ group, version, kind }) => kinds.get(JSON.stringify([group, version, kind])),
    byName: (typeName) => types.get(typeName),
    names: [...types.keys()],
  };
}

function typeOf(row: Json, base: Pick<Schema, "typeName" | "properties">): Schema {
  const special = CUSTOM_ENCODED_TYPES.get(base.typeName);
  // `zero` is how a zero value is serialized (see `GoField`). "shown" means always present.
  const go: GoField = { type: goNameOf(base.typeName), zero: "shown" };
  if (special !== undefined) return createSchema({ ...special, ...base, go });
  return createSchema({
    type: "object",
    ...base,
    required: textsAt(row, "required"),
    isAtomic: textAt(row, "mapType") === "atomic",
    go,
  });
}

function fieldOf(field: Json, types: ReadonlyMap<string, Schema>): Schema {
  const shape = shapeOf(field, types);
  const strategy = textAt(field, "strategy");
  return {
    ...shape,
    listType: listTypeOf(textAt(field, "listType")),
    mapKeys: textsAt(field, "mapKeys"),
    isAtomic: shape.isAtomic || textAt(field, "mapType") === "atomic",
    patchStrategies: strategy === undefined ? [] : strategy.split(","),
    patchMergeKey: textAt(field, "mergeKey"),
    defaultValue: objectAt(field)?.["default"],
    go: {
      type: textAt(field, "goType") ?? goTypeOf(shape),
      zero: zeroHandlingOf(textAt(field, "zero")),
    },
    ...elementGoTypes(shape, textAt(field, "goType")),
  };
}

function shapeOf(field: Json, types: ReadonlyMap<string, Schema>): Schema {
  const ref = textAt(field, "ref");
  if (ref !== undefined) return types.get(ref) ?? createSchema({ type: "any", typeName: ref });
  const items = objectAt(field, "items");
  const values = objectAt(field, "values");
  const shape = createSchema({
    type: basicTypeOf(textAt(field, "type")),
    format: textAt(field, "format") ?? "",
    items: items === undefined ? undefined : shapeOf(items, types),
    values: values === undefined ? undefined : shapeOf(values, types),
  });
  return { ...shape, go: { type: goTypeOf(shape), zero: "shown" } };
}

/** Derives the Go type of a list's items or a map's values from the field's Go type. */
function elementGoTypes(shape: Schema, goType: string | undefined): Partial<Schema> {
  if (goType === undefined) return {};
  if (shape.items?.go !== undefined && goType.startsWith("[]")) {
    return {
      items: { ...shape.items, go: { ...shape.items.go, type: goType.slice("[]".length) } },
    };
  }
  const prefix = "map[string]";
  if (shape.values?.go !== undefined && goType.startsWith(prefix)) {
    return {
      values: { ...shape.values, go: { ...shape.values.go, type: goType.slice(prefix.length) } },
    };
  }
  return {};
}

function goTypeOf(shape: Schema): string {
  if (shape.typeName !== "") return goNameOf(shape.typeName);
  if (shape.items !== undefined) return `[]${shape.items.go?.type ?? ""}`;
  if (shape.values !== undefined) return `map[string]${shape.values.go?.type ?? ""}`;
  return goScalarOf(shape);
}

function goNameOf(typeName: string): string {
  return typeName.split(".").slice(-2).join(".");
}

function zeroHandlingOf(zero: string | undefined): GoField["zero"] {
  return zero === "kept" || zero === "shown" || zero === "null" ? zero : "dropped";
}

const SCALARS: ReadonlyMap<string, string> = new Map([
  ["string", "string"],
  ["boolean", "bool"],
  ["number", "float64"],
]);

/** Go's name for a scalar type. Integers are named by their format. */
export function goScalarOf({ type, format }: Pick<Schema, "type" | "format">): string {
  return SCALARS.get(type) ?? format;
}
