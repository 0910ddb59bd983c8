import { Ajv, type ValidateFunction } from "ajv";
import formats from "ajv-formats";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
} from "../../../../src/core/model/object/json.ts";
import type { Description } from "./description.ts";

/** Values for required fields that a test does not set, by format or else by type. */
const PLACEHOLDERS: Readonly<Record<string, Json>> = {
  uri: "https://github.example/",
  "uri-template": "https://github.example/",
  "date-time": "2030-01-01T00:00:00Z",
  email: "user@github.example",
  string: "unset",
  integer: 0,
  number: 0,
  boolean: false,
  array: [],
};

/**
 * Validates values against the schemas of one OpenAPI description, and fills in required fields.
 */
export class Schemas {
  readonly #references: Description["references"];
  readonly #validators = new WeakMap<JsonObject, ValidateFunction>();
  // Compiling takes longer than all validation, so the code is neither inlined nor optimized.
  readonly #ajv = new Ajv({
    strict: false,
    logger: false,
    meta: false,
    validateSchema: false,
    inlineRefs: false,
    code: { optimize: false },
  });

  constructor({ references }: Description) {
    this.#references = references;
    formats.default(this.#ajv);
    for (const [ref, schema] of Object.entries(references)) {
      if (ref.startsWith("#/components/schemas/")) {
        this.#ajv.addSchema(toJsonSchema(schema), idOf(ref));
      }
    }
  }

  /** Follows a `$ref` to a schema, parameter or response. */
  resolve(node: Json | undefined): JsonObject {
    const ref = textAt(node, "$ref");
    return ref === undefined ? (objectAt(node) ?? {}) : this.resolve(this.#references[ref]);
  }

  /** What is wrong with a value, including any property that the schema does not name. */
  findProblems(name: string, schema: JsonObject, value: Json): string[] {
    const validate = this.#validators.get(schema) ?? this.#ajv.compile(toJsonSchema(schema));
    this.#validators.set(schema, validate);
    if (validate(value)) return [];
    return (validate.errors ?? []).map(({ instancePath, keyword, message, params }) =>
      keyword === "additionalProperties"
        ? `${name}${instancePath} has the unknown property ${params["additionalProperty"]}`
        : `${name}${instancePath} ${message}`,
    );
  }

  /** Adds the required fields that a value lacks, as null where that is allowed. Changes nothing else. */
  complete(node: Json | undefined, value: Json | undefined): Json {
    const schema = this.resolve(node);
    if (value === undefined && schema["nullable"] === true) return null;
    const [firstChoice] = [...listAt(schema, "oneOf"), ...listAt(schema, "anyOf")];
    if (firstChoice !== undefined) return this.complete(firstChoice, value);
    if (isJsonList(value)) return value.map((each) => this.complete(schema["items"], each));
    if (value !== undefined && !isJsonObject(value)) return value;
    if (value === undefined && schema["type"] !== "object") return placeholderOf(schema);
    const keys = new Set([...Object.keys(value ?? {}), ...textsAt(schema, "required")]);
    return Object.fromEntries(
      [...keys].map((key) => [
        key,
        this.complete(objectAt(schema, "properties", key), value?.[key]),
      ]),
    );
  }
}

function placeholderOf(schema: JsonObject): Json {
  return (
    listAt(schema, "enum")[0] ??
    PLACEHOLDERS[textAt(schema, "format") ?? ""] ??
    PLACEHOLDERS[textAt(schema, "type") ?? ""] ??
    null
  );
}

function idOf(ref: string): string {
  return ref.slice(ref.lastIndexOf("/") + 1);
}

/**
 * Translates an OpenAPI 3.0 schema. GitHub ignores unknown properties, and its schemas allow them.
 * The result forbids them, because a misspelt name would otherwise pass.
 */
function toJsonSchema(node: Json): JsonObject {
  const { $ref, nullable, properties, items, discriminator: _, ...rest } = objectAt(node) ?? {};
  const schema: Record<string, Json> = { ...rest };
  if (typeof $ref === "string") schema["$ref"] = idOf($ref);
  if (items !== undefined) schema["items"] = toJsonSchema(items);
  if (isJsonObject(properties)) {
    schema["properties"] = Object.fromEntries(
      Object.entries(properties).map(([key, each]) => [key, toJsonSchema(each)]),
    );
    schema["additionalProperties"] ??= false;
  }
  for (const key of ["oneOf", "anyOf", "allOf"].filter((each) => each in rest)) {
    schema[key] = listAt(rest, key).map(toJsonSchema);
  }
  return nullable === true ? { if: { type: "null" }, else: schema } : schema;
}
