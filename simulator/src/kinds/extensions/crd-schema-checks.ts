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
import { schemaOfValue } from "../../schema/crd-schema.ts";
import { decodeCustom } from "../../schema/decoding/object-decoder.ts";
import { compilePattern } from "../../schema/scalars/text-format.ts";
import { checkValue } from "../../schema/validation/value-checks.ts";
import { objectErrors } from "../syntax/field-checks.ts";
import { listTypeErrors } from "./list-type-checks.ts";

const TYPES = ["array", "boolean", "integer", "number", "object", "string"];

/** Keywords of JSON Schema that a CRD cannot have. */
const UNSUPPORTED = [
  "$ref",
  "$schema",
  "id",
  "definitions",
  "dependencies",
  "patternProperties",
  "additionalItems",
  "externalDocs",
  "example",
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

/** A schema's position, as the error for a missing type describes it. */
type Role = "at the root" | "for specified object fields" | "for specified array items";

/**
 * Validates that a CRD's schema is structural and uses only supported keywords.
 *
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#specifying-a-structural-schema
 */
export function crdSchemaErrors(schema: JsonObject, at: string): readonly FieldError[] {
  return [...schemaErrors(schema, at, "at the root"), ...rootErrors(schema, at)];
}

function schemaErrors(schema: JsonObject, at: string, role: Role): readonly FieldError[] {
  return [
    ...unsupportedErrors(schema, at),
    ...typeErrors(schema, at, role),
    ...listTypeErrors(schema, at),
    ...extensionErrors(schema, at),
    ...patternErrors(schema, `${at}.pattern`),
    ...defaultErrors(schema, `${at}.default`),
    ...innerErrors(schema, at),
    ...junctorsErrors(schema, at),
    ...ruleErrors(schema, `${at}.x-kubernetes-validations`),
  ];
}

function rootErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const properties = objectAt(schema, "properties") ?? {};
  return [
    ...(TYPES.includes(type) && type !== "object"
      ? [invalid(`${at}.type`, type, "must be object at the root")]
      : []),
    ...(schema["nullable"] === true
      ? [forbidden(`${at}.nullable`, "nullable cannot be true at the root")]
      : []),
    ...(schema["additionalProperties"] === undefined
      ? []
      : [forbidden(`${at}.additionalProperties`, "must not be used at the root")]),
    ...["apiVersion", "kind"].flatMap((field) =>
      ownTypeErrors(properties, `${at}.properties`, { field, type: "string" }),
    ),
    ...ownTypeErrors(properties, `${at}.properties`, { field: "metadata", type: "object" }),
    ...metadataErrors(objectAt(properties, "metadata"), `${at}.properties[metadata]`),
  ];
}

/** `apiVersion`, `kind` and `metadata` have fixed types. */
function ownTypeErrors(
  properties: JsonObject,
  at: string,
  { field, type }: { readonly field: string; readonly type: string },
): readonly FieldError[] {
  const given = textAt(properties, field, "type") ?? type;
  return given === type ? [] : [invalid(`${at}[${field}].type`, given, `must be ${type}`)];
}

function metadataErrors(metadata: JsonObject | undefined, at: string): readonly FieldError[] {
  if (metadata === undefined) return [];
  const { type: _type, description: _description, properties, ...others } = metadata;
  const names = Object.keys(isJsonObject(properties) ? properties : {});
  const isPlain =
    Object.keys(others).length === 0 &&
    names.every((each) => each === "name" || each === "generateName");
  const text =
    "must not specify anything other than name and generateName, but metadata is implicitly specified";
  return isPlain || textAt(metadata, "type") !== "object" ? [] : [forbidden(at, text)];
}

function unsupportedErrors(schema: JsonObject, at: string): readonly FieldError[] {
  return [
    ...UNSUPPORTED.filter((each) => schema[each] !== undefined).map((each) =>
      forbidden(`${at}.${each}`, `${each} is not supported`),
    ),
    ...(schema["uniqueItems"] === true
      ? [
          forbidden(
            `${at}.uniqueItems`,
            "uniqueItems cannot be set to true since the runtime complexity becomes quadratic",
          ),
        ]
      : []),
    ...(isJsonObject(schema["properties"]) && schema["additionalProperties"] !== undefined
      ? [
          forbidden(
            `${at}.additionalProperties`,
            "additionalProperties and properties are mutual exclusive",
          ),
        ]
      : []),
    ...(isJsonList(schema["items"])
      ? [forbidden(`${at}.items`, "items must be a schema object and not an array")]
      : []),
  ];
}

function typeErrors(schema: JsonObject, at: string, role: Role): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const isFree =
    schema["x-kubernetes-int-or-string"] === true ||
    schema["x-kubernetes-preserve-unknown-fields"] !== undefined ||
    schema["$ref"] !== undefined;
  if (type === "") {
    return isFree && role !== "at the root"
      ? []
      : [required(`${at}.type`, `must not be empty ${role}`)];
  }
  if (!TYPES.includes(type)) return [notSupported(`${at}.type`, type, TYPES)];
  return type === "array" && schema["items"] === undefined
    ? [required(`${at}.items`, "must be specified")]
    : [];
}

function extensionErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const type = textAt(schema, "type") ?? "";
  const preserved = schema["x-kubernetes-preserve-unknown-fields"];
  const isEmbedded = schema["x-kubernetes-embedded-resource"] === true;
  const isClosed = preserved !== true && objectAt(schema, "properties") === undefined;
  return [
    ...(preserved === false
      ? [invalid(`${at}.x-kubernetes-preserve-unknown-fields`, false, "must be true or undefined")]
      : []),
    ...(isEmbedded && type !== "object"
      ? [invalid(`${at}.type`, type, "must be object if x-kubernetes-embedded-resource is true")]
      : []),
    ...(isEmbedded && isClosed
      ? [
          required(
            `${at}.properties`,
            "must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields",
          ),
        ]
      : []),
  ];
}

/**
 * Reports only an unclosed parenthesis. Other patterns that JavaScript rejects may be valid in Go.
 */
function patternErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const pattern = textAt(schema, "pattern") ?? "";
  const isOpen =
    compilePattern(pattern) === undefined && compilePattern(`${pattern})`) !== undefined;
  const text = `must be a valid regular expression, but isn't: error parsing regexp: missing closing ): \`${pattern}\``;
  return isOpen ? [invalid(at, pattern, text)] : [];
}

/** Checks that a default matches its own schema, and has no field that would be pruned. */
function defaultErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const value = schema["default"];
  if (value === undefined || !TYPES.includes(textAt(schema, "type") ?? "")) return [];
  const type = schemaOfValue(schema);
  if (isJsonObject(value) && decodeCustom(value, type).unknownFields.length > 0) {
    return [invalid(at, value, "must not have unknown fields")];
  }
  return checkValue(value, type, "").errors.map((error) => ({
    ...error,
    field: error.field === "" || error.field === "<nil>" ? at : `${at}.${error.field}`,
  }));
}

function innerErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const items = objectAt(schema, "items");
  const values = objectAt(schema, "additionalProperties");
  return [
    ...(values === undefined
      ? []
      : schemaErrors(values, `${at}.additionalProperties`, "for specified object fields")),
    ...Object.entries(objectAt(schema, "properties") ?? {}).flatMap(([name, property]) =>
      isJsonObject(property)
        ? schemaErrors(property, `${at}.properties[${name}]`, "for specified object fields")
        : [],
    ),
    ...(items === undefined ? [] : schemaErrors(items, `${at}.items`, "for specified array items")),
  ];
}

/** `allOf`, `anyOf`, `oneOf` and `not` may constrain values, but not define their structure. */
function junctorsErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const isIntOrText = schema["x-kubernetes-int-or-string"] === true;
  return [
    ...["allOf", "anyOf", "oneOf"].flatMap((junctor) =>
      listAt(schema, junctor).flatMap((each, index) =>
        isJsonObject(each) && !(isIntOrText && junctor !== "oneOf")
          ? junctorErrors(each, `${at}.${junctor}[${index}]`)
          : [],
      ),
    ),
    ...objectErrors(schema, `${at}.not`, junctorErrors),
  ];
}

function junctorErrors(schema: JsonObject, at: string): readonly FieldError[] {
  return [
    ...NON_STRUCTURAL_KEYWORDS.filter(([keyword]) => schema[keyword] !== undefined).map(
      ([keyword, text]) => forbidden(`${at}.${keyword}`, text),
    ),
    ...Object.entries(objectAt(schema, "properties") ?? {}).flatMap(([name, property]) =>
      isJsonObject(property) ? junctorErrors(property, `${at}.properties[${name}]`) : [],
    ),
    ...objectErrors(schema, `${at}.items`, junctorErrors),
    ...junctorsErrors(schema, at),
  ];
}

/** CEL rules are stored but not evaluated. This checks only that they are not empty. */
function ruleErrors(schema: JsonObject, at: string): readonly FieldError[] {
  return listAt(schema, "x-kubernetes-validations").flatMap((each, index) =>
    (textAt(each, "rule") ?? "").trim() === ""
      ? [required(`${at}[${index}].rule`, "rule is not specified")]
      : [],
  );
}
