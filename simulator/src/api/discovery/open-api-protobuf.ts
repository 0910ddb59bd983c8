import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";

/**
 * Field numbers of the messages. The literal 1, 2 and 3 in the code below are field numbers too, of
 * messages that only wrap another value.
 * @see https://github.com/google/gnostic-models/blob/main/openapiv2/OpenAPIv2.proto
 */
const DOCUMENT = { swagger: 1, info: 2, paths: 8, definitions: 9 } as const;
const INFO = { title: 1, version: 2 } as const;
const NAMED_VALUE = { name: 1, value: 2 } as const;
const PATHS_ENTRY_FIELD = 2;
const PATH_ITEM = { get: 2, put: 3, post: 4, delete: 5, patch: 8 } as const;
const OPERATION = { parameters: 8, responses: 9, extension: 13 } as const;
const QUERY_PARAMETER = { in: 2, name: 4, type: 6 } as const;
const RESPONSE = { code: 1, value: 2, response: 1, description: 1 } as const;
const SCHEMA = {
  ref: 1,
  format: 2,
  description: 4,
  default: 5,
  required: 19,
  additionalProperties: 21,
  type: 22,
  items: 23,
  properties: 25,
  extension: 31,
} as const;
const ANY_YAML_FIELD = 2;

/**
 * Encodes the OpenAPI v2 document as Protocol Buffers, which kubectl before 1.28 requires. It
 * includes only what kubectl reads: types, list merge rules and operation parameters.
 */
export function encodeOpenApi(document: JsonObject): Buffer {
  const paths = Object.entries(objectAt(document, "paths") ?? {});
  const definitions = Object.entries(objectAt(document, "definitions") ?? {});
  return Buffer.concat([
    proto.string(DOCUMENT.swagger, textAt(document, "swagger") ?? ""),
    proto.message(
      DOCUMENT.info,
      proto.string(INFO.title, textAt(document, "info", "title") ?? ""),
      proto.string(INFO.version, textAt(document, "info", "version") ?? ""),
    ),
    proto.message(
      DOCUMENT.paths,
      ...paths.map(([name, item]) =>
        encodeNamedValue(PATHS_ENTRY_FIELD, name, encodePathItem(item)),
      ),
    ),
    proto.message(
      DOCUMENT.definitions,
      ...definitions.map(([name, schema]) => encodeNamedValue(1, name, encodeSchema(schema))),
    ),
  ]);
}

function encodeNamedValue(field: number, name: string, value: Buffer): Buffer {
  return proto.message(
    field,
    proto.string(NAMED_VALUE.name, name),
    proto.message(NAMED_VALUE.value, value),
  );
}

function encodePathItem(item: Json): Buffer {
  return Buffer.concat(
    Object.entries(PATH_ITEM).flatMap(([method, field]) => {
      const operation = objectAt(item, method);
      return operation === undefined ? [] : [proto.message(field, encodeOperation(operation))];
    }),
  );
}

function encodeOperation(operation: JsonObject): Buffer {
  return Buffer.concat([
    ...listAt(operation, "parameters").map((each) =>
      proto.message(OPERATION.parameters, encodeParameter(each)),
    ),
    proto.message(OPERATION.responses, encodeOkResponse()),
    ...encodeExtensions(operation, OPERATION.extension),
  ]);
}

/** Encodes a query parameter, nested as ParametersItem > Parameter > NonBodyParameter. */
function encodeParameter(parameter: Json): Buffer {
  const query = Buffer.concat([
    proto.string(QUERY_PARAMETER.in, "query"),
    proto.string(QUERY_PARAMETER.name, textAt(parameter, "name") ?? ""),
    proto.string(QUERY_PARAMETER.type, textAt(parameter, "type") ?? ""),
  ]);
  const nonBody = proto.message(3, query);
  return proto.message(1, proto.message(2, nonBody));
}

function encodeOkResponse(): Buffer {
  const response = proto.message(RESPONSE.response, proto.string(RESPONSE.description, "OK"));
  return proto.message(
    1,
    proto.string(RESPONSE.code, "200"),
    proto.message(RESPONSE.value, response),
  );
}

function encodeSchema(schema: Json): Buffer {
  const additionalProperties = valueAt(schema, "additionalProperties");
  const items = objectAt(schema, "items");
  const properties = Object.entries(objectAt(schema, "properties") ?? {});
  const defaultValue = objectAt(schema, "default");
  return Buffer.concat([
    ...encodeStringFields(schema),
    ...(defaultValue === undefined ? [] : [proto.message(SCHEMA.default, encodeAny(defaultValue))]),
    ...textsAt(schema, "required").map((each) => proto.string(SCHEMA.required, each)),
    ...(isJsonObject(additionalProperties)
      ? [
          proto.message(
            SCHEMA.additionalProperties,
            proto.message(1, encodeSchema(additionalProperties)),
          ),
        ]
      : []),
    ...(additionalProperties === true
      ? [proto.message(SCHEMA.additionalProperties, proto.trueValue(2))]
      : []),
    ...encodeType(schema),
    ...(items === undefined
      ? []
      : [proto.message(SCHEMA.items, proto.message(1, encodeSchema(items)))]),
    ...(properties.length === 0
      ? []
      : [
          proto.message(
            SCHEMA.properties,
            ...properties.map(([name, each]) => encodeNamedValue(1, name, encodeSchema(each))),
          ),
        ]),
    ...encodeExtensions(schema, SCHEMA.extension),
  ]);
}

function encodeStringFields(schema: Json): readonly Buffer[] {
  const fields = [
    ["$ref", SCHEMA.ref],
    ["format", SCHEMA.format],
    ["description", SCHEMA.description],
  ] as const;
  return fields.flatMap(([name, field]) => {
    const text = textAt(schema, name);
    return text === undefined ? [] : [proto.string(field, text)];
  });
}

function encodeType(schema: Json): readonly Buffer[] {
  const type = textAt(schema, "type");
  return type === undefined ? [] : [proto.message(SCHEMA.type, proto.string(1, type))];
}

/** Encodes an `Any` message. It holds its value as YAML, and JSON is valid YAML. */
function encodeAny(value: Json): Buffer {
  return proto.string(ANY_YAML_FIELD, `${JSON.stringify(value)}\n`);
}

function encodeExtensions(parent: Json, field: number): readonly Buffer[] {
  return Object.entries(isJsonObject(parent) ? parent : {})
    .filter(([name]) => name.startsWith("x-"))
    .map(([name, value]) => encodeNamedValue(field, name, encodeAny(value)));
}

/** Writes fields of a Protocol Buffers message. */
export const proto = {
  string: (field: number, value: string): Buffer => proto.message(field, Buffer.from(value)),
  message: (field: number, ...parts: readonly Buffer[]): Buffer =>
    Buffer.from(
      new BinaryWriter().tag(field, WireType.LengthDelimited).bytes(Buffer.concat(parts)).finish(),
    ),
  trueValue: (field: number): Buffer =>
    Buffer.from(new BinaryWriter().tag(field, WireType.Varint).bool(true).finish()),
} as const;
