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

/**
 * The OpenAPI keywords that are left out of `Schema.rules`, because they validate nothing or have their
 * own field in `Schema`.
 */
const NON_RULE_KEYWORDS: ReadonlySet<string> = new Set(
  (
    "type format properties additionalProperties items required default nullable " +
    "description title example externalDocs"
  ).split(" "),
);

/**
 * The schema of map values under `additionalProperties: true`. Any value is allowed, but if the value is
 * an object, all its fields count as unknown and are pruned.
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
  const crdSchema = fromOpenApiSchema(openApi);
  return { ...crdSchema, ...withImplicitProperties(crdSchema), type: "object" };
}

/** Converts one OpenAPI schema of a CRD. */
export function fromOpenApiSchema(crdSchema: Json): Schema {
  const type = typeOf(crdSchema);
  const schema = createSchema({
    type,
    format: textAt(crdSchema, "format") ?? "",
    properties: propertiesOf(crdSchema),
    required: textsAt(crdSchema, "required"),
    values: mapValueSchemaOf(crdSchema),
    items: itemSchemaOf(crdSchema),
    listType: listTypeOf(textAt(crdSchema, `${EXTENSION_PREFIX}list-type`)),
    mapKeys: textsAt(crdSchema, `${EXTENSION_PREFIX}list-map-keys`),
    isAtomic: textAt(crdSchema, `${EXTENSION_PREFIX}map-type`) === "atomic",
    defaultValue: objectAt(crdSchema)?.["default"],
    preservesUnknownFields: isKeywordTrue(crdSchema, `${EXTENSION_PREFIX}preserve-unknown-fields`),
    isEmbeddedObject: isKeywordTrue(crdSchema, `${EXTENSION_PREFIX}embedded-resource`),
    isNullable: isKeywordTrue(crdSchema, "nullable"),
    rules: rulesOf(crdSchema),
  });
  return schema.isEmbeddedObject ? { ...schema, ...withImplicitProperties(schema) } : schema;
}

/** Adds the implicit `apiVersion`, `kind` and `metadata`. */
function withImplicitProperties(schema: Schema): Pick<Schema, "properties"> {
  const properties = new Map(schema.properties);
  const stringSchema = createSchema({ type: "string" });
  properties.set("apiVersion", schema.properties.get("apiVersion") ?? stringSchema);
  properties.set("kind", schema.properties.get("kind") ?? stringSchema);
  properties.set("metadata", metadataSchemaOf(schema.properties.get("metadata")));
  return { properties };
}

/** The `ObjectMeta` schema, with any constraints that the CRD adds to `name` and `generateName`. */
function metadataSchemaOf(crdSchema: Schema | undefined): Schema {
  const objectMeta = loadKubernetesTypes().byName(OBJECT_META) ?? createSchema({ type: "object" });
  const properties = new Map(objectMeta.properties);
  for (const [name, { rules, format }] of crdSchema?.properties ?? []) {
    const field = properties.get(name);
    if (field !== undefined) properties.set(name, { ...field, rules, format });
  }
  return {
    ...objectMeta,
    properties,
    rules: crdSchema?.rules ?? {},
    required: crdSchema?.required ?? [],
  };
}

function typeOf(crdSchema: Json): Schema["type"] {
  if (isKeywordTrue(crdSchema, `${EXTENSION_PREFIX}int-or-string`)) return "int-or-string";
  return basicTypeOf(textAt(crdSchema, "type"));
}

function propertiesOf(crdSchema: Json): ReadonlyMap<string, Schema> {
  const properties = Object.entries(objectAt(crdSchema, "properties") ?? {});
  return new Map(properties.map(([name, field]) => [name, fromOpenApiSchema(field)]));
}

function mapValueSchemaOf(crdSchema: Json): Schema | undefined {
  const values = objectAt(crdSchema)?.["additionalProperties"];
  if (isJsonObject(values)) return fromOpenApiSchema(values);
  return values === true ? ANY_VALUE : undefined;
}

function itemSchemaOf(crdSchema: Json): Schema | undefined {
  const items = objectAt(crdSchema, "items");
  return items === undefined ? undefined : fromOpenApiSchema(items);
}

function rulesOf(crdSchema: Json): JsonObject {
  return Object.fromEntries(
    Object.entries(objectAt(crdSchema) ?? {}).filter(
      ([keyword]) =>
        keyword === CEL_RULES_KEYWORD ||
        !(NON_RULE_KEYWORDS.has(keyword) || keyword.startsWith(EXTENSION_PREFIX)),
    ),
  );
}

function isKeywordTrue(crdSchema: Json, keyword: string): boolean {
  return objectAt(crdSchema)?.[keyword] === true;
}
