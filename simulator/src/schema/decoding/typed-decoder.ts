import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { loadKubernetesTypes } from "../kubernetes-types.ts";
import { childPath, type Schema } from "../schema.ts";
import { serializeField, zeroOf } from "../zero-value.ts";
import { type DecodeError, type DecodePosition, fatalError, typeError } from "./decode-error.ts";
import type { DecodedObject } from "./decoded-object.ts";
import { decodeScalar } from "./scalar-decoder.ts";

/** The most unknown fields that the real server reports. */
const UNKNOWN_FIELDS_MAX = 100;

/** Collects unknown fields and errors during the walk. */
interface DecodeFindings {
  readonly unknownFields: string[];
  readonly errors: DecodeError[];
}

/**
 * Imitates what happens to a built-in object when the real server decodes it into a Go struct and
 * serializes it again: unknown fields are dropped, types are checked, and zero values are added or
 * omitted.
 * @param path The prefix for the paths of unknown fields. Empty at the root.
 */
export function decodeTyped(object: JsonObject, schema: Schema, path = ""): DecodedObject {
  const findings: DecodeFindings = { unknownFields: [], errors: [] };
  const position: DecodePosition = { struct: structNameOf(schema), goPath: "", path };
  const decoded = decodeStruct(object, { schema, position, findings });
  const { errors } = findings;
  return {
    object: decoded,
    unknownFields: findings.unknownFields.slice(0, UNKNOWN_FIELDS_MAX),
    decodeError: (errors.find((each) => each.isFatal) ?? errors[0])?.message,
    patchDecodeError: errors[0]?.patchMessage,
  };
}

interface WalkContext {
  readonly schema: Schema;
  readonly position: DecodePosition;
  readonly findings: DecodeFindings;
}

function decodeStruct(object: JsonObject, { schema, position, findings }: WalkContext): JsonObject {
  const decoded = new Map<string, Json>();
  for (const [name, value] of Object.entries(object)) {
    const field = schema.properties.get(name);
    const path = childPath(position.path, name);
    if (field === undefined) {
      findings.unknownFields.push(path);
    } else {
      const goPath = childPath(position.goPath, name);
      const childPosition: DecodePosition = { struct: structNameOf(schema), goPath, path };
      const result = decodeValue(value, { schema: field, position: childPosition, findings });
      if (result !== undefined) decoded.set(name, result);
    }
  }
  const serializedFields = [...schema.properties].flatMap(([name, field]) => {
    const serialized = serializeField(decoded.get(name), field);
    return serialized === undefined ? [] : [[name, serialized] as const];
  });
  return Object.fromEntries(serializedFields);
}

/**
 * Decodes one value of any type.
 * @returns `undefined` if the value is null or has an error.
 */
function decodeValue(value: Json, walk: WalkContext): Json | undefined {
  const { schema, position, findings } = walk;
  if (value === null) return undefined;
  if (schema.type === "any") return decodeAny(value, walk);
  if (schema.type === "object") return decodeStructOrMap(value, walk);
  if (schema.type === "array") return decodeList(value, walk);
  const result = decodeScalar(value, schema, position);
  if (result.kind === "decoded") return result.value;
  findings.errors.push(result.error);
  return undefined;
}

function decodeAny(value: Json, { schema, position, findings }: WalkContext): Json | undefined {
  const result = decodeSchemaUnion(value, schema, (nestedSchema, propsSchema) =>
    decodeTyped(nestedSchema, propsSchema),
  );
  if (result.formatError === undefined) return result.value;
  findings.errors.push(fatalError(result.formatError(position), result.formatError(undefined)));
  return undefined;
}

function decodeStructOrMap(value: Json, walk: WalkContext): Json | undefined {
  const { schema, position, findings } = walk;
  if (!isJsonObject(value)) {
    findings.errors.push(typeError(value, schema, position));
    return undefined;
  }
  const { values } = schema;
  if (values === undefined) return decodeStruct(value, walk);
  return mapFields(value, (mapValue, key) => {
    const childPosition = { ...position, path: `${position.path}.${key}` };
    return (
      decodeValue(mapValue, { schema: values, position: childPosition, findings }) ?? zeroOf(values)
    );
  });
}

function decodeList(value: Json, { schema, position, findings }: WalkContext): Json | undefined {
  const { items } = schema;
  if (!isJsonList(value)) {
    findings.errors.push(typeError(value, schema, position));
    return undefined;
  }
  if (items === undefined) return value;
  return value.map((item, index) => {
    const childPosition = { ...position, path: `${position.path}[${index}]` };
    return decodeValue(item, { schema: items, position: childPosition, findings }) ?? zeroOf(items);
  });
}

/** Returns `PodSpec` for the type `io.k8s.api.core.v1.PodSpec`. */
function structNameOf(schema: Schema): string {
  return schema.typeName.split(".").at(-1) ?? "";
}

/** The result of `decodeSchemaUnion`. */
interface UnionResult {
  readonly value: Json | undefined;
  /** Set if decoding failed. Returns the error message, with the position in it if one is given. */
  readonly formatError: ((position: DecodePosition | undefined) => string) | undefined;
}

type Decode = (object: JsonObject, schema: Schema) => DecodedObject;

const SCHEMA_PROPS_TYPE =
  "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaProps";

/**
 * Decodes the union fields of a CRD's schema: `items`, `additionalProperties` and `dependencies`.
 * As on the real server, unknown fields inside them are dropped silently. Other values are returned
 * unchanged.
 */
function decodeSchemaUnion(value: Json, schema: Schema, decode: Decode): UnionResult {
  switch (schema.typeName) {
    case `${SCHEMA_PROPS_TYPE}OrBool`:
      if (typeof value === "boolean") return { value, formatError: undefined };
      return isJsonObject(value)
        ? decodeNestedSchema(value, decode)
        : unionError("boolean or JSON schema expected");
    case `${SCHEMA_PROPS_TYPE}OrArray`:
      if (isJsonList(value)) return { value, formatError: undefined };
      return isJsonObject(value)
        ? decodeNestedSchema(value, decode)
        : { value: undefined, formatError: undefined };
    case `${SCHEMA_PROPS_TYPE}OrStringArray`:
      return isJsonObject(value)
        ? decodeNestedSchema(value, decode)
        : { value, formatError: undefined };
    default:
      return { value, formatError: undefined };
  }
}

function decodeNestedSchema(value: JsonObject, decode: Decode): UnionResult {
  const propsSchema = loadKubernetesTypes().byName(SCHEMA_PROPS_TYPE);
  if (propsSchema === undefined) return { value, formatError: undefined };
  const { object, decodeError } = decode(value, propsSchema);
  if (decodeError === undefined) return { value: object, formatError: undefined };
  // Go reports an error inside a nested schema at the position of the union field, so replace the
  // position in the message.
  return {
    value: undefined,
    formatError: (position) =>
      position === undefined
        ? decodeError
        : decodeError.replace(
            /struct field [^ ]+ of type/,
            `struct field ${position.struct}.${position.goPath} of type`,
          ),
  };
}

function unionError(message: string): UnionResult {
  return { value: undefined, formatError: () => message };
}
