import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import type { Schema } from "../../schema/schema.ts";

/** The OpenAPI versions differ in where types are stored, and in how int-or-string is described. */
export type OpenApiVersion = "v2" | "v3";

const REF_PREFIXES = { v2: "#/definitions/", v3: "#/components/schemas/" } as const;

/**
 * Converts built-in schemas to OpenAPI, and collects each named type that they reference. Unlike the
 * real server's document, the result has no descriptions.
 */
export class SchemaDocument {
  readonly #version: OpenApiVersion;
  readonly #types = new Map<string, JsonObject>();

  constructor(version: OpenApiVersion) {
    this.#version = version;
  }

  /** All types that have been added so far, by name. */
  types(): JsonObject {
    return Object.fromEntries([...this.#types].toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }

  type(name: string): JsonObject {
    return this.#types.get(name) ?? {};
  }

  /** Adds or replaces a type. */
  define(name: string, body: JsonObject): void {
    this.#types.set(name, body);
  }

  /** Returns a reference to a type, after adding it and all types that it references. */
  addAndReference(schema: Schema): JsonObject {
    const { typeName } = schema;
    if (!this.#types.has(typeName)) {
      // Register a placeholder first, because a type may reference itself.
      this.#types.set(typeName, {});
      this.#types.set(typeName, this.#inlineSchema(schema));
    }
    return { $ref: this.referenceTo(typeName)["$ref"] ?? "" };
  }

  referenceTo(typeName: string): JsonObject {
    return { $ref: `${REF_PREFIXES[this.#version]}${typeName}` };
  }

  /**
   * The schema of a field. A named type becomes a reference, with the field's own default and merge
   * keywords.
   */
  #fieldSchema(schema: Schema): JsonObject {
    if (schema.typeName === "") return this.#inlineSchema(schema);
    const reference = this.addAndReference(schema);
    const keywords = { ...defaultKeyword(schema), ...mergeKeywords(schema) };
    if (Object.keys(keywords).length === 0) return reference;
    return this.#version === "v2"
      ? { ...reference, ...keywords }
      : { ...keywords, allOf: [reference] };
  }

  #inlineSchema(schema: Schema): JsonObject {
    const properties = [...schema.properties].map(([name, each]): [string, Json] => [
      name,
      this.#fieldSchema(each),
    ]);
    const body: JsonObject = {
      ...this.#typeKeywords(schema),
      ...(properties.length === 0 ? {} : { properties: Object.fromEntries(properties) }),
      ...(schema.required.length === 0 ? {} : { required: schema.required }),
      ...(schema.values === undefined
        ? {}
        : { additionalProperties: this.#fieldSchema(schema.values) }),
      ...(schema.items === undefined ? {} : { items: this.#fieldSchema(schema.items) }),
    };
    return {
      ...body,
      ...typeExtensions(schema),
      ...(schema.typeName === "" ? mergeKeywords(schema) : {}),
    };
  }

  #typeKeywords({ type, format }: Schema): JsonObject {
    if (type === "any") return {};
    if (type === "int-or-string") return intOrStringKeywords(this.#version);
    if (format === "quantity") return quantityKeywords(this.#version);
    const publishedFormat = format === "date-time-micro" ? "date-time" : format;
    return publishedFormat === "" ? { type } : { type, format: publishedFormat };
  }
}

function quantityKeywords(version: OpenApiVersion): JsonObject {
  return version === "v2"
    ? { type: "string" }
    : { oneOf: [{ type: "string" }, { type: "number" }] };
}

function intOrStringKeywords(version: OpenApiVersion): JsonObject {
  return version === "v2"
    ? { type: "string", format: "int-or-string" }
    : { format: "int-or-string", oneOf: [{ type: "integer" }, { type: "string" }] };
}

function typeExtensions({ isAtomic }: Schema): JsonObject {
  return isAtomic ? { "x-kubernetes-map-type": "atomic" } : {};
}

function defaultKeyword({ defaultValue }: Schema): JsonObject {
  return defaultValue === undefined ? {} : { default: defaultValue };
}

/** The keywords that control how a field's list or map is merged. */
function mergeKeywords(schema: Schema): JsonObject {
  const strategies = schema.patchStrategies.join(",");
  const mergeKey: Json | undefined = schema.patchMergeKey;
  return {
    ...(schema.type === "array" ? listKeywords(schema) : {}),
    ...(strategies === "" ? {} : { "x-kubernetes-patch-strategy": strategies }),
    ...(mergeKey === undefined ? {} : { "x-kubernetes-patch-merge-key": mergeKey }),
  };
}

function listKeywords({ listType, mapKeys }: Schema): JsonObject {
  const keys = mapKeys.length === 0 ? {} : { "x-kubernetes-list-map-keys": mapKeys };
  return { "x-kubernetes-list-type": listType, ...keys };
}
