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

const META_PACKAGE = "io.k8s.apimachinery.pkg.apis.meta.v1";
const EXTENSIONS_PACKAGE = "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1";

/** Types with a custom JSON encoding, which the OpenAPI document does not describe fully. */
const CUSTOM_ENCODED_TYPES: ReadonlyMap<string, Partial<Schema> & Pick<Schema, "type">> = new Map([
  ["io.k8s.apimachinery.pkg.api.resource.Quantity", { type: "string", format: "quantity" }],
  ["io.k8s.apimachinery.pkg.util.intstr.IntOrString", { type: "int-or-string" }],
  ["io.k8s.apimachinery.pkg.runtime.RawExtension", { type: "any", preservesUnknownFields: true }],
  [`${META_PACKAGE}.Time`, { type: "string", format: "date-time" }],
  [`${META_PACKAGE}.MicroTime`, { type: "string", format: "date-time-micro" }],
  [`${META_PACKAGE}.FieldsV1`, { type: "any", preservesUnknownFields: true }],
  [`${META_PACKAGE}.Patch`, { type: "any", preservesUnknownFields: true }],
  [`${EXTENSIONS_PACKAGE}.JSON`, { type: "any", preservesUnknownFields: true }],
  [`${EXTENSIONS_PACKAGE}.JSONSchemaPropsOrArray`, { type: "any", preservesUnknownFields: true }],
  [`${EXTENSIONS_PACKAGE}.JSONSchemaPropsOrBool`, { type: "any", preservesUnknownFields: true }],
  [
    `${EXTENSIONS_PACKAGE}.JSONSchemaPropsOrStringArray`,
    { type: "any", preservesUnknownFields: true },
  ],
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
  const typesAwaitingFields: { readonly properties: Map<string, Schema>; readonly row: Json }[] =
    [];
  const kinds = new Map<string, Schema>();
  for (const [typeName, row] of Object.entries(table)) {
    const properties = new Map<string, Schema>();
    const type = schemaOfType(row, { typeName, properties });
    types.set(typeName, type);
    typesAwaitingFields.push({ properties, row });
    for (const kind of listAt(row, "kinds")) kinds.set(JSON.stringify(kind), type);
  }
  for (const { properties, row } of typesAwaitingFields) {
    for (const [name, field] of Object.entries(objectAt(row, "fields") ?? {})) {
      properties.set(name, schemaOfField(field, types));
    }
  }
  return {
    ofKind: ({ group, version, kind }) => kinds.get(JSON.stringify([group, version, kind])),
    byName: (typeName) => types.get(typeName),
    names: [...types.keys()],
  };
}

function schemaOfType(row: Json, base: Pick<Schema, "typeName" | "properties">): Schema {
  const customEncoding = CUSTOM_ENCODED_TYPES.get(base.typeName);
  // `zero: "shown"` means that Go serializes the value even if it is zero. A field of this type may
  // override that.
  const go: GoField = { type: goNameOf(base.typeName), zero: "shown" };
  if (customEncoding !== undefined) return createSchema({ ...customEncoding, ...base, go });
  return createSchema({
    type: "object",
    ...base,
    required: textsAt(row, "required"),
    isAtomic: textAt(row, "mapType") === "atomic",
    go,
  });
}

function schemaOfField(field: Json, types: ReadonlyMap<string, Schema>): Schema {
  const baseSchema = baseSchemaOf(field, types);
  const strategy = textAt(field, "strategy");
  return {
    ...baseSchema,
    listType: listTypeOf(textAt(field, "listType")),
    mapKeys: textsAt(field, "mapKeys"),
    isAtomic: baseSchema.isAtomic || textAt(field, "mapType") === "atomic",
    patchStrategies: strategy === undefined ? [] : strategy.split(","),
    patchMergeKey: textAt(field, "mergeKey"),
    defaultValue: objectAt(field)?.["default"],
    go: {
      type: textAt(field, "goType") ?? goTypeOf(baseSchema),
      zero: zeroHandlingOf(textAt(field, "zero")),
    },
    ...elementGoTypes(baseSchema, textAt(field, "goType")),
  };
}

function baseSchemaOf(field: Json, types: ReadonlyMap<string, Schema>): Schema {
  const ref = textAt(field, "ref");
  if (ref !== undefined) return types.get(ref) ?? createSchema({ type: "any", typeName: ref });
  const items = objectAt(field, "items");
  const values = objectAt(field, "values");
  const baseSchema = createSchema({
    type: basicTypeOf(textAt(field, "type")),
    format: textAt(field, "format") ?? "",
    items: items === undefined ? undefined : baseSchemaOf(items, types),
    values: values === undefined ? undefined : baseSchemaOf(values, types),
  });
  return { ...baseSchema, go: { type: goTypeOf(baseSchema), zero: "shown" } };
}

/** Derives the Go type of a list's items or a map's values from the field's Go type. */
function elementGoTypes(baseSchema: Schema, goType: string | undefined): Partial<Schema> {
  if (goType === undefined) return {};
  if (baseSchema.items?.go !== undefined && goType.startsWith("[]")) {
    return {
      items: {
        ...baseSchema.items,
        go: { ...baseSchema.items.go, type: goType.slice("[]".length) },
      },
    };
  }
  const prefix = "map[string]";
  if (baseSchema.values?.go !== undefined && goType.startsWith(prefix)) {
    return {
      values: {
        ...baseSchema.values,
        go: { ...baseSchema.values.go, type: goType.slice(prefix.length) },
      },
    };
  }
  return {};
}

function goTypeOf(baseSchema: Schema): string {
  if (baseSchema.typeName !== "") return goNameOf(baseSchema.typeName);
  if (baseSchema.items !== undefined) return `[]${baseSchema.items.go?.type ?? ""}`;
  if (baseSchema.values !== undefined) return `map[string]${baseSchema.values.go?.type ?? ""}`;
  return goScalarOf(baseSchema);
}

function goNameOf(typeName: string): string {
  return typeName.split(".").slice(-2).join(".");
}

function zeroHandlingOf(zero: string | undefined): GoField["zero"] {
  return zero === "kept" || zero === "shown" || zero === "null" ? zero : "dropped";
}

const GO_SCALAR_NAMES: ReadonlyMap<string, string> = new Map([
  ["string", "string"],
  ["boolean", "bool"],
  ["number", "float64"],
]);

/** Go's name for a scalar type. Integers are named by their format. */
export function goScalarOf({ type, format }: Pick<Schema, "type" | "format">): string {
  return GO_SCALAR_NAMES.get(type) ?? format;
}
