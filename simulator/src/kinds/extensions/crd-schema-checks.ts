import {
  isJsonList,
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { fromOpenApiSchema } from "../../schema/crd-schema.ts";
import { decodeCustom } from "../../schema/decoding/object-decoder.ts";
import { compilePattern } from "../../schema/scalars/string-formats.ts";
import { checkValue } from "../../schema/validation/value-checks.ts";
import { objectErrors } from "../syntax/field-checks.ts";
import { listTypeErrors } from "./list-type-checks.ts";

const TYPES = ["array", "boolean", "integer", "number", "object", "string"];

/** Keywords of JSON Schema that a CRD cannot have. */
const UNSUPPORTED_KEYWORDS = [
  "$ref",
  "$schema",
  "id",
  "definitions",
  "dependencies",
  "patternProperties",
  "additionalItems",
];

/**
 * The keywords that a structural schema forbids inside `allOf`, `anyOf`, `oneOf` and `not`, with
 * their error messages.
 */
const NON_STRUCTURAL_KEYWORDS: readonly (readonly [string, string])[] = [
  ["additionalProperties", "must be undefined to be structural"],
  ["type", "must be empty to be structural"],
  ["default", "must be undefined to be structural"],
  ["description", "must be empty to be structural"],
  ["nullable", "must be false to be structural"],
  ["title", "must be empty to be structural"],
  ["x-kubernetes-preserve-unknown-fields", "must be undefined to be structural"],
  ["x-kubernetes-embedded-resource", "must be false to be structural"],
  ["x-kubernetes-int-or-string", "must be false to be structural"],
  ["x-kubernetes-list-map-keys", "must be empty to be structural"],
  ["x-kubernetes-list-type", "must be undefined to be structural"],
  ["x-kubernetes-map-type", "must be undefined to be structural"],
];

/** Where a schema is nested, in the words of the error message for a missing `type`. */
type SchemaLevel = "at the root" | "for specified object fields" | "for specified array items";

/**
 * Validates that a CRD's schema is structural and uses only supported keywords.
 *
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#specifying-a-structural-schema
 */
export function crdSchemaErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  return [...schemaErrors(schema, fieldPath, "at the root"), ...rootErrors(schema, fieldPath)];
}

function schemaErrors(
  schema: JsonObject,
  fieldPath: string,
  level: SchemaLevel,
): readonly FieldError[] {
  return [
    ...unsupportedErrors(schema, fieldPath),
    ...typeErrors(schema, fieldPath, level),
    ...listTypeErrors(schema, fieldPath),
    ...extensionErrors(schema, fieldPath),
    ...patternErrors(schema, `${fieldPath}.pattern`),
    ...defaultErrors(schema, `${fieldPath}.default`),
    ...childSchemaErrors(schema, fieldPath),
    ...combinatorErrors(schema, fieldPath),
    ...celRuleErrors(schema, `${fieldPath}.x-kubernetes-validations`),
  ];
}

function rootErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const properties = objectAt(schema, "properties") ?? {};
  return [
    ...(TYPES.includes(type) && type !== "object"
      ? [invalid(`${fieldPath}.type`, type, "must be object at the root")]
      : []),
    ...(schema["nullable"] === true
      ? [forbidden(`${fieldPath}.nullable`, "nullable cannot be true at the root")]
      : []),
    ...(schema["additionalProperties"] === undefined
      ? []
      : [forbidden(`${fieldPath}.additionalProperties`, "must not be used at the root")]),
    ...["apiVersion", "kind"].flatMap((field) =>
      fixedTypeErrors(properties, `${fieldPath}.properties`, { field, type: "string" }),
    ),
    ...fixedTypeErrors(properties, `${fieldPath}.properties`, {
      field: "metadata",
      type: "object",
    }),
    ...metadataErrors(objectAt(properties, "metadata"), `${fieldPath}.properties[metadata]`),
  ];
}

/** `apiVersion`, `kind` and `metadata` have fixed types. */
function fixedTypeErrors(
  properties: JsonObject,
  fieldPath: string,
  { field, type }: { readonly field: string; readonly type: string },
): readonly FieldError[] {
  const declaredType = textAt(properties, field, "type") ?? type;
  return declaredType === type
    ? []
    : [invalid(`${fieldPath}[${field}].type`, declaredType, `must be ${type}`)];
}

function metadataErrors(
  metadata: JsonObject | undefined,
  fieldPath: string,
): readonly FieldError[] {
  if (metadata === undefined) return [];
  const { type: _type, description: _description, properties, ...otherKeywords } = metadata;
  const names = Object.keys(isJsonObject(properties) ? properties : {});
  const constrainsOnlyNames =
    Object.keys(otherKeywords).length === 0 &&
    names.every((each) => each === "name" || each === "generateName");
  const detail =
    "must not specify anything other than name and generateName, but metadata is implicitly specified";
  return constrainsOnlyNames || textAt(metadata, "type") !== "object"
    ? []
    : [forbidden(fieldPath, detail)];
}

function unsupportedErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...UNSUPPORTED_KEYWORDS.filter((each) => schema[each] !== undefined).map((each) =>
      forbidden(`${fieldPath}.${each}`, `${each} is not supported`),
    ),
    ...(schema["uniqueItems"] === true
      ? [
          forbidden(
            `${fieldPath}.uniqueItems`,
            "uniqueItems cannot be set to true since the runtime complexity becomes quadratic",
          ),
        ]
      : []),
    ...(isJsonObject(schema["properties"]) && schema["additionalProperties"] !== undefined
      ? [
          forbidden(
            `${fieldPath}.additionalProperties`,
            "additionalProperties and properties are mutual exclusive",
          ),
        ]
      : []),
    ...(isJsonList(schema["items"])
      ? [forbidden(`${fieldPath}.items`, "items must be a schema object and not an array")]
      : []),
  ];
}

function typeErrors(
  schema: JsonObject,
  fieldPath: string,
  level: SchemaLevel,
): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const mayOmitType =
    schema["x-kubernetes-int-or-string"] === true ||
    schema["x-kubernetes-preserve-unknown-fields"] !== undefined ||
    schema["$ref"] !== undefined;
  if (type === "") {
    return mayOmitType && level !== "at the root"
      ? []
      : [required(`${fieldPath}.type`, `must not be empty ${level}`)];
  }
  if (!TYPES.includes(type)) return [notSupported(`${fieldPath}.type`, type, TYPES)];
  return type === "array" && schema["items"] === undefined
    ? [required(`${fieldPath}.items`, "must be specified")]
    : [];
}

function extensionErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const preserveUnknownFields = schema["x-kubernetes-preserve-unknown-fields"];
  const isEmbedded = schema["x-kubernetes-embedded-resource"] === true;
  const hasNoFields =
    preserveUnknownFields !== true && objectAt(schema, "properties") === undefined;
  return [
    ...(preserveUnknownFields === false
      ? [
          invalid(
            `${fieldPath}.x-kubernetes-preserve-unknown-fields`,
            false,
            "must be true or undefined",
          ),
        ]
      : []),
    ...(isEmbedded && type !== "object"
      ? [
          invalid(
            `${fieldPath}.type`,
            type,
            "must be object if x-kubernetes-embedded-resource is true",
          ),
        ]
      : []),
    ...(isEmbedded && hasNoFields
      ? [
          required(
            `${fieldPath}.properties`,
            "must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields",
          ),
        ]
      : []),
  ];
}

function patternErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  const pattern = textAt(schema, "pattern") ?? "";
  const compiled = compilePattern(pattern);
  if (typeof compiled !== "string") return [];
  return [
    invalid(fieldPath, pattern, `must be a valid regular expression, but isn't: ${compiled}`),
  ];
}

/** Checks that a default matches its own schema, and has no field that would be pruned. */
function defaultErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  const value = schema["default"];
  if (value === undefined || !TYPES.includes(textAt(schema, "type") ?? "")) return [];
  const parsedSchema = fromOpenApiSchema(schema);
  if (isJsonObject(value) && decodeCustom(value, parsedSchema).unknownFields.length > 0) {
    return [invalid(fieldPath, value, "must not have unknown fields")];
  }
  // An error's field is "" or "<nil>" if it is about the value as a whole.
  return checkValue(value, parsedSchema, "").errors.map((error) => ({
    ...error,
    field:
      error.field === "" || error.field === "<nil>" ? fieldPath : `${fieldPath}.${error.field}`,
  }));
}

function childSchemaErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  const items = objectAt(schema, "items");
  const additionalProperties = objectAt(schema, "additionalProperties");
  return [
    ...(additionalProperties === undefined
      ? []
      : schemaErrors(
          additionalProperties,
          `${fieldPath}.additionalProperties`,
          "for specified object fields",
        )),
    ...Object.entries(objectAt(schema, "properties") ?? {}).flatMap(([name, property]) =>
      isJsonObject(property)
        ? schemaErrors(property, `${fieldPath}.properties[${name}]`, "for specified object fields")
        : [],
    ),
    ...(items === undefined
      ? []
      : schemaErrors(items, `${fieldPath}.items`, "for specified array items")),
  ];
}

/** `allOf`, `anyOf`, `oneOf` and `not` may constrain values, but not define their structure. */
function combinatorErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  // An int-or-string schema may list its two types in `anyOf` or `allOf`, so those are not checked.
  const isIntOrString = schema["x-kubernetes-int-or-string"] === true;
  return [
    ...["allOf", "anyOf", "oneOf"].flatMap((combinator) =>
      listAt(schema, combinator).flatMap((each, index) =>
        isJsonObject(each) && !(isIntOrString && combinator !== "oneOf")
          ? branchErrors(each, `${fieldPath}.${combinator}[${index}]`)
          : [],
      ),
    ),
    ...objectErrors(schema, `${fieldPath}.not`, branchErrors),
  ];
}

/** Validates a schema inside `allOf`, `anyOf`, `oneOf` or `not`. */
function branchErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...NON_STRUCTURAL_KEYWORDS.filter(([keyword]) => schema[keyword] !== undefined).map(
      ([keyword, detail]) => forbidden(`${fieldPath}.${keyword}`, detail),
    ),
    ...Object.entries(objectAt(schema, "properties") ?? {}).flatMap(([name, property]) =>
      isJsonObject(property) ? branchErrors(property, `${fieldPath}.properties[${name}]`) : [],
    ),
    ...objectErrors(schema, `${fieldPath}.items`, branchErrors),
    ...combinatorErrors(schema, fieldPath),
  ];
}

/** CEL rules are stored but not evaluated. This checks only that they are not empty. */
function celRuleErrors(schema: JsonObject, fieldPath: string): readonly FieldError[] {
  return listAt(schema, "x-kubernetes-validations").flatMap((each, index) =>
    (textAt(each, "rule") ?? "").trim() === ""
      ? [required(`${fieldPath}[${index}].rule`, "rule is not specified")]
      : [],
  );
}
