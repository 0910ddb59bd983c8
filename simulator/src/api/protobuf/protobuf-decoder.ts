import { readFileSync } from "node:fs";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import {
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { parseJsonBody } from "../../requests/body/parsed-body.ts";
import type { KubernetesTypes } from "../../schema/kubernetes-types.ts";
import type { Schema } from "../../schema/schema.ts";

const WIRE_FIELDS_URL = new URL("./wire-fields.json", import.meta.url);

/** The prefix of every Kubernetes protobuf body: "k8s" and a zero byte. */
const MAGIC_PREFIX = Buffer.from([0x6b, 0x38, 0x73, 0x00]);
const DEPTH_MAX = 100;

/**
 * Maps each type name to its field names by protobuf field number. In `wire-fields.json`, each type has
 * a string such as `1:key 2:value`. A name that starts with `>` is the type of an inlined struct.
 * @see test/support/real/make-wire-table.ts
 */
type FieldNamesByType = ReadonlyMap<string, ReadonlyMap<number, string>>;

/** Reads objects that typed clients, such as `kubectl create`, send as Protocol Buffers. */
export class ProtobufDecoder {
  readonly #types: KubernetesTypes;
  readonly #fieldNamesByType: FieldNamesByType;

  /** @throws {Error} when the table beside this file cannot be read. */
  constructor(types: KubernetesTypes) {
    this.#types = types;
    this.#fieldNamesByType = readFieldNamesByType();
  }

  /**
   * Decodes an object of a built-in kind.
   *
   * @throws {WireError} if it is malformed or of an unknown kind.
   * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#protobuf-encoding
   */
  decode(body: Buffer): JsonObject {
    if (!body.subarray(0, MAGIC_PREFIX.length).equals(MAGIC_PREFIX)) {
      throw new WireError(
        `provided data does not appear to be a protobuf message, expected prefix [${[...MAGIC_PREFIX].join(" ")}]`,
      );
    }
    // The envelope is a `runtime.Unknown`: field 1 is the TypeMeta, and field 2 the object.
    const envelope = fieldsByNumber(body.subarray(MAGIC_PREFIX.length));
    const typeMeta = fieldsByNumber(bytesOf(envelope.get(1)));
    const apiVersion = bytesOf(typeMeta.get(1)).toString("utf8");
    const kind = bytesOf(typeMeta.get(2)).toString("utf8");
    const [version = "", group = ""] = apiVersion.split("/").toReversed();
    const schema = this.#types.ofKind({ group, version, kind }) ?? this.#metaSchema(kind);
    if (schema === undefined) {
      throw new WireError(`no kind "${kind}" is registered for version "${apiVersion}"`);
    }
    const fields = this.#decodeStruct(bytesOf(envelope.get(2)), { schema, depth: 0 });
    return { apiVersion, kind, ...fields };
  }

  /** The schema of a `meta.k8s.io` kind such as `DeleteOptions`, which belongs to every group. */
  #metaSchema(kind: string): Schema | undefined {
    return this.#types.byName(`io.k8s.apimachinery.pkg.apis.meta.v1.${kind}`);
  }

  #decodeStruct(
    message: Buffer,
    { schema, depth, wireTypeName = schema.typeName }: MessageContext,
  ): JsonObject {
    if (depth > DEPTH_MAX) throw new WireError("exceeded max depth");
    const names = this.#fieldNamesByType.get(wireTypeName) ?? new Map<number, string>();
    const occurrencesByNumber = Map.groupBy(readFields(message), (field) => field.number);
    const entries = [...occurrencesByNumber].flatMap(([number, fields]): [string, Json][] => {
      const name = names.get(number);
      const last = fields.at(-1);
      if (name?.startsWith(">") === true) {
        const inlinedContext = { schema, depth: depth + 1, wireTypeName: name.slice(1) };
        return Object.entries(this.#decodeStruct(bytesOf(last), inlinedContext));
      }
      const fieldSchema = name === undefined ? undefined : schema.properties.get(name);
      // Unknown fields, as from a newer client, are dropped like on the real server.
      if (name === undefined || fieldSchema === undefined) return [];
      const value = this.#decodeField(fields, { schema: fieldSchema, depth: depth + 1 });
      return value === undefined ? [] : [[name, value]];
    });
    return Object.fromEntries(entries);
  }

  /** Decodes a field. Lists and maps occur on the wire once per item. */
  #decodeField(fields: readonly WireField[], { schema, depth }: MessageContext): Json | undefined {
    const { items, values } = schema;
    if (schema.type === "array" && items !== undefined) {
      return fields.flatMap((field) => {
        const item = this.#decodeField([field], { schema: items, depth: depth + 1 });
        return item === undefined ? [] : [item];
      });
    }
    if (schema.type === "object" && values !== undefined) {
      return Object.fromEntries(
        fields.flatMap((field) => this.#decodeMapEntry(bytesOf(field), { schema: values, depth })),
      );
    }
    const last = fields.at(-1);
    if (last === undefined) return undefined;
    return schema.type === "object"
      ? this.#decodeStruct(bytesOf(last), { schema, depth: depth + 1 })
      : decodeScalar(last, schema);
  }

  /** One entry of a map: its key is field 1, its value field 2. */
  #decodeMapEntry(message: Buffer, { schema, depth }: MessageContext): [string, Json][] {
    const fields = fieldsByNumber(message);
    const key = bytesOf(fields.get(1)).toString("utf8");
    const valueField: WireField = fields.get(2) ?? {
      number: 2,
      kind: "bytes",
      value: Buffer.alloc(0),
    };
    // Protocol Buffers do not allow a list as a map's value, so Kubernetes wraps it in a message.
    const valueFields = schema.type === "array" ? readFields(bytesOf(valueField)) : [valueField];
    const value = this.#decodeField(valueFields, { schema, depth: depth + 1 });
    return value === undefined ? [] : [[key, value]];
  }
}

interface MessageContext {
  readonly schema: Schema;
  readonly depth: number;
  /**
   * For a struct that is inlined in `schema`: the name of that struct's type, whose field numbers apply.
   */
  readonly wireTypeName?: string;
}

function decodeScalar(field: WireField, schema: Schema): Json | undefined {
  switch (schema.type) {
    case "boolean":
      return numberOf(field) !== 0;
    case "integer":
    case "number":
      return numberOf(field);
    case "string":
      return decodeString(bytesOf(field), schema.format);
    case "int-or-string":
      return decodeIntOrString(bytesOf(field));
    case "any":
      return decodeRawJson(bytesOf(field));
    case "array":
    case "object":
      throw new WireError(`a ${schema.type} without a type`);
  }
}

/**
 * Decodes a field that is a string in JSON. Quantities and times are messages on the wire, and an
 * unset time is an empty message.
 */
function decodeString(bytes: Buffer, format: string): string | undefined {
  switch (format) {
    case "byte":
      return bytes.toString("base64");
    case "quantity":
      return bytesOf(fieldsByNumber(bytes).get(1)).toString("utf8");
    case "date-time":
      return bytes.length === 0 ? undefined : `${decodeTime(bytes).slice(0, 19)}Z`;
    case "date-time-micro":
      return bytes.length === 0 ? undefined : `${decodeTime(bytes).slice(0, 23)}000Z`;
    default:
      return bytes.toString("utf8");
  }
}

/** Decodes a time, whose field 1 is the epoch seconds and field 2 the nanoseconds. */
function decodeTime(bytes: Buffer): string {
  const fields = fieldsByNumber(bytes);
  const seconds = numberOf(fields.get(1));
  const time = new Date(seconds * 1000 + Math.floor(numberOf(fields.get(2)) / 1_000_000));
  if (Number.isNaN(time.getTime())) throw new WireError("a time is out of range");
  return time.toISOString();
}

/** In an `IntOrString` message, field 1 is the type, field 2 the integer and field 3 the string. */
function decodeIntOrString(bytes: Buffer): Json {
  const fields = fieldsByNumber(bytes);
  const isString = numberOf(fields.get(1)) === 1;
  return isString ? bytesOf(fields.get(3)).toString("utf8") : numberOf(fields.get(2));
}

/** Parses JSON that is embedded in a message. */
function decodeRawJson(bytes: Buffer): Json | undefined {
  const raw = bytesOf(fieldsByNumber(bytes).get(1)).toString("utf8");
  if (raw === "") return undefined;
  const parsed = parseJsonBody(raw);
  if (!parsed.ok) throw new WireError(parsed.error);
  return parsed.value;
}

function fieldsByNumber(message: Buffer): ReadonlyMap<number, WireField> {
  return new Map(readFields(message).map((field) => [field.number, field]));
}

function bytesOf(field: WireField | undefined): Buffer {
  return field?.kind === "bytes" ? field.value : Buffer.alloc(0);
}

function numberOf(field: WireField | undefined): number {
  return field === undefined || field.kind === "bytes" ? 0 : Number(field.value);
}

function readFieldNamesByType(): FieldNamesByType {
  const rows: unknown = JSON.parse(readFileSync(WIRE_FIELDS_URL, "utf8"));
  const entries = isJsonObject(rows) ? Object.entries(rows) : [];
  return new Map(
    entries.map(([type, row]) => [type, parseRow(typeof row === "string" ? row : "")]),
  );
}

function parseRow(row: string): ReadonlyMap<number, string> {
  return new Map(
    row.split(" ").map((field) => {
      const index = field.indexOf(":");
      return [Number(field.slice(0, index)), field.slice(index + 1)] as const;
    }),
  );
}

type WireField = { readonly number: number } & (
  | { readonly kind: "varint"; readonly value: bigint }
  | { readonly kind: "double"; readonly value: number }
  | { readonly kind: "bytes"; readonly value: Buffer }
);

/** A malformed Protocol Buffers message. */
export class WireError extends Error {
  override readonly name = "WireError";
}

/**
 * The fields of a message, in order.
 *
 * @throws {WireError} if it is truncated, or uses a wire type that Kubernetes does not.
 * @see https://protobuf.dev/programming-guides/encoding/
 */
function readFields(message: Buffer): readonly WireField[] {
  const fields: WireField[] = [];
  const reader = new BinaryReader(message);
  try {
    while (reader.pos < reader.len) fields.push(readField(reader));
  } catch (cause) {
    if (cause instanceof WireError) throw cause;
    // These texts match the real server's.
    throw new WireError(
      cause instanceof RangeError ? "unexpected EOF" : "proto: integer overflow",
      { cause },
    );
  }
  return fields;
}

function readField(reader: BinaryReader): WireField {
  const tag = reader.uint32();
  const number = tag >>> 3;
  // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- other values are rejected below
  const type: WireType = tag & 7;
  if (type === WireType.Varint) return { number, kind: "varint", value: BigInt(reader.int64()) };
  if (type === WireType.Bit64) return { number, kind: "double", value: reader.double() };
  if (type !== WireType.LengthDelimited) throw new WireError(`proto: illegal wireType ${type}`);
  return { number, kind: "bytes", value: Buffer.from(reader.bytes()) };
}
