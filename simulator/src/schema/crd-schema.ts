import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  textsAt,
} from "../../../src/core/model/object/json.ts";
import { loadKubernetesTypes } from "./kubernetes-types.ts";
import { basicTypeOf, createSchema, listTypeOf, type Schema } from "./schema.ts";

const OBJECT_META = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";
const EXTENSION_PREFIX = "x-kubernetes-";
const CEL_RULES_KEYWORD = `${EXTENSION_PREFIX}validations`;

/** The keywords that are not validation rules, or that have their own field in `Schema`. */
const NON_RULE_KEYWORDS: ReadonlySet<string> = new Set(
  (
    "type format properties additionalProperties items required default nullable " +
    "description title example externalDocs"
  ).split(" "),
);

/**
 * The schema of map values under `additionalProperties: true`. Any value is allowed, but all fields
 * of an object count as unknown.
 */
const ANY_VALUE = createSchema({ type: "any" });

/**
 * The schema for the objects of a custom kind.
 *
 * @param openApi The CRD's `spec.versions[].schema.openAPIV3Schema`, already validated as
 * structural.
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#specifying-a-structural-schema
 */
export function schemaOfCrd(openApi: JsonObject): Schema {
  const declared = fromOpenApiSchema(openApi);
  return { ...declared, ...withImplicitProperties(declared), type: "object" };
}

/** Converts one OpenAPI schema of a CRD. */
export function fromOpenApiSchema(declared: Json): Schema {
  const type = typeOf(declared);
  const schema = createSchema({
    type,
    format: textAt(declared, "format") ?? "",
    properties: propertiesOf(declared),
    required: textsAt(declared, "required"),
    values: valuesOf(declared),
    items: itemsOf(declared),
    listType: listTypeOf(textAt(declared, `${EXTENSION_PREFIX}list-type`)),
    mapKeys: textsAt(declared, `${EXTENSION_PREFIX}list-map-keys`),
    isAtomic: textAt(declared, `${EXTENSION_PREFIX}map-type`) === "atomic",
    defaultValue: objectAt(declared)?.["default"],
    preservesUnknownFields: isSet(declared, `${EXTENSION_PREFIX}preserve-unknown-fields`),
    isEmbeddedObject: isSet(declared, `${EXTENSION_PREFIX}embedded-resource`),
    isNullable: isSet(declared, "nullable"),
    rules: rulesOf(declared),
  });
  return schema.isEmbeddedObject ? { ...schema, ...withImplicitProperties(schema) } : schema;
}

/** Adds the implicit `apiVersion`, `kind` and `metadata`. */
function withImplicitProperties(schema: Schema): Pick<Schema, "properties"> {
  const properties = new Map(schema.properties);
  const stringSchema = createSchema({ type: "string" });
  properties.set("apiVersion", schema.properties.get("apiVersion") ?? stringSchema);
  properties.set("kind", schema.properties.get("kind") ?? stringSchema);
  properties.set("metadata", metadataOf(schema.properties.get("metadata")));
  return { properties };
}

/** The `ObjectMeta` schema, with any constraints that the CRD adds to `name` and `generateName`. */
function metadataOf(declared: Schema | undefined): Schema {
  const objectMeta = loadKubernetesTypes().byName(OBJECT_META) ?? createSchema({ type: "object" });
  const properties = new Map(objectMeta.properties);
  for (const [name, { rules, format }] of declared?.properties ?? []) {
    const field = properties.get(name);
    if (field !== undefined) properties.set(name, { ...field, rules, format });
  }
  return {
    ...objectMeta,
    properties,
    rules: declared?.rules ?? {},
    required: declared?.required ?? [],
  };
}

function typeOf(declared: Json): Schema["type"] {
  if (isSet(declared, `${EXTENSION_PREFIX}int-or-string`)) return "int-or-string";
  return basicTypeOf(textAt(declared, "type"));
}

function propertiesOf(declared: Json): ReadonlyMap<string, Schema> {
  const properties = Object.entries(objectAt(declared, "properties") ?? {});
  return new Map(properties.map(([name, field]) => [name, fromOpenApiSchema(field)]));
}

function valuesOf(declared: Json): Schema | undefined {
  const values = objectAt(declared)?.["additionalProperties"];
  if (isJsonObject(values)) return fromOpenApiSchema(values);
  return values === true ? ANY_VALUE : undefined;
}

function itemsOf(declared: Json): Schema | undefined {
  const items = objectAt(declared, "items");
  return items === undefined ? undefined : fromOpenApiSchema(items);
}

function rulesOf(declared: Json): JsonObject {
  return Object.fromEntries(
    Object.entries(objectAt(declared) ?? {}).filter(
      ([keyword]) =>
        keyword === CEL_RULES_KEYWORD ||
        !(NON_RULE_KEYWORDS.has(keyword) || keyword.startsWith(EXTENSION_PREFIX)),
    ),
  );
}

function isSet(declared: Json, keyword: string): boolean {
  return objectAt(declared)?.[keyword] === true;
}
