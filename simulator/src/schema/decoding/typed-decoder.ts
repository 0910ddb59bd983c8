import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { loadKubernetesTypes } from "../kubernetes-types.ts";
import { childPath, type Schema } from "../schema.ts";
import { keepField, zeroOf } from "../zero-value.ts";
import { type DecodeError, type DecodePosition, fatalError, typeError } from "./decode-error.ts";
import type { DecodedObject } from "./decoded-object.ts";
import { decodeScalar } from "./scalar-decoder.ts";

/** The most unknown fields that the real server reports. */
const UNKNOWN_FIELDS_MAX = 100;

/** Collects unknown fields and errors during the walk. */
interface Findings {
  readonly unknownFields: string[];
  readonly errors: DecodeError[];
}

/**
 * Imitates the round trip through a Go struct that every built-in object makes.
 *
 * @param path The prefix for the paths of unknown fields. Empty at the root.
 */
export function decodeTyped(object: JsonObject, schema: Schema, path = ""): DecodedObject {
  const findings: Findings = { unknownFields: [], errors: [] };
  const position: DecodePosition = { struct: structNameOf(schema), goPath: "", path };
  const decoded = decodeStruct(object, { schema, position, findings });
  const { errors } = findings;
  return {
    object: decoded,
    unknownFields: findings.unknownFields.slice(0, UNKNOWN_FIELDS_MAX),
    wrong: (errors.find((each) => each.isFinal) ?? errors[0])?.message,
    patchDecodeError: errors[0]?.patchMessage,
  };
}

interface Walk {
  readonly schema: Schema;
  readonly position: DecodePosition;
  readonly findings: Findings;
}

function decodeStruct(object: JsonObject, { schema, position, findings }: Walk): JsonObject {
  const decoded = new Map<string, Json>();
  for (const [name, value] of Object.entries(object)) {
    const field = schema.properties.get(name);
    const path = childPath(position.path, name);
    if (field === undefined) {
      findings.unknownFields.push(path);
    } else {
      const goPath = childPath(position.goPath, name);
      const inner: DecodePosition = { struct: structNameOf(schema), goPath, path };
      const read = decodeValue(value, { schema: field, position: inner, findings });
      if (read !== undefined) decoded.set(name, read);
    }
  }
  const shown = [...schema.properties].flatMap(([name, field]) => {
    const kept = keepField(decoded.get(name), field);
    return kept === undefined ? [] : [[name, kept] as const];
  });
  return Object.fromEntries(shown);
}

/** @returns `undefined` for null, and after an error. */
function decodeValue(value: Json, walk: Walk): Json | undefined {
  const { schema, position, findings } = walk;
  if (value === null) return undefined;
  if (schema.type === "any") return decodeAny(value, walk);
  if (schema.type === "object") return decodeMapping(value, walk);
  if (schema.type === "array") return decodeList(value, walk);
  const read = decodeScalar(value, schema, position);
  if (read.kind === "read") return read.value;
  findings.errors.push(read.error);
  return undefined;
}

function decodeAny(value: Json, { schema, position, findings }: Walk): Json | undefined {
  const read = decodeSchemaProps(value, schema, (props, propsSchema) =>
    decodeTyped(props, propsSchema),
  );
  if (read.wrong === undefined) return read.value;
  findings.errors.push(fatalError(read.wrong(position), read.wrong(undefined)));
  return undefined;
}

function decodeMapping(value: Json, walk: Walk): Json | undefined {
  const { schema, position, findings } = walk;
  if (!isJsonObject(value)) {
    findings.errors.push(typeError(value, schema, position));
    return undefined;
  }
  const { values } = schema;
  if (values === undefined) return decodeStruct(value, walk);
  return mapFields(value, (each, key) => {
    const inner = { ...position, path: `${position.path}.${key}` };
    return decodeValue(each, { schema: values, position: inner, findings }) ?? zeroOf(values);
  });
}

function decodeList(value: Json, { schema, position, findings }: Walk): Json | undefined {
  const { items } = schema;
  if (!isJsonList(value)) {
    findings.errors.push(typeError(value, schema, position));
    return undefined;
  }
  if (items === undefined) return value;
  return value.map((each, index) => {
    const inner = { ...position, path: `${position.path}[${index}]` };
    return decodeValue(each, { schema: items, position: inner, findings }) ?? zeroOf(items);
  });
}

/** `PodSpec` of `io.k8s.api.core.v1.PodSpec`. */
function structNameOf(schema: Schema): string {
  return schema.typeName.split(".").at(-1) ?? "";
}

interface Read {
  readonly value: Json | undefined;
  readonly wrong: ((position: DecodePosition | undefined) => string) | undefined;
}

type Decode = (object: JsonObject, schema: Schema) => DecodedObject;

const PROPS = "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaProps";

/**
 * Decodes the union fields of a CRD's schema: `items`, `additionalProperties` and `dependencies`.
 * As on the real server, unknown fields inside them are dropped silently. Other values are returned
 * unchanged.
 */
function decodeSchemaProps(value: Json, schema: Schema, decode: Decode): Read {
  switch (schema.typeName) {
    case `${PROPS}OrBool`:
      if (typeof value === "boolean") return { value, wrong: undefined };
      return isJsonObject(value)
        ? readProps(value, decode)
        : refuse("boolean or JSON schema expected");
    case `${PROPS}OrArray`:
      if (isJsonList(value)) return { value, wrong: undefined };
      return isJsonObject(value)
        ? readProps(value, decode)
        : { value: undefined, wrong: undefined };
    case `${PROPS}OrStringArray`:
      return isJsonObject(value) ? readProps(value, decode) : { value, wrong: undefined };
    default:
      return { value, wrong: undefined };
  }
}

function readProps(value: JsonObject, decode: Decode): Read {
  const type = loadKubernetesTypes().named(PROPS);
  if (type === undefined) return { value, wrong: undefined };
  const { object, wrong: decodeError } = decode(value, type);
  if (decodeError === undefined) return { value: object, wrong: undefined };
  // Go replaces the inner position with the outer one.
  return {
    value: undefined,
    wrong: (position) =>
      position === undefined
        ? decodeError
        : decodeError.replace(
            /struct field [^ ]+ of type/,
            `struct field ${position.struct}.${position.goPath} of type`,
          ),
  };
}

function refuse(message: string): Read {
  return { value: undefined, wrong: () => message };
}
