import { isJsonList, type Json } from "../../../../src/core/model/object/json.ts";
import { parseQuantity } from "../scalars/quantity.ts";
import { parseTime } from "../scalars/time.ts";
import type { Schema } from "../schema.ts";
import {
  cannotUnmarshal,
  type DecodeError,
  type DecodePosition,
  fatalError,
  jsonTypeName,
  typeError,
} from "./decode-error.ts";

type ScalarResult =
  | { readonly kind: "decoded"; readonly value: Json | undefined }
  | { readonly kind: "invalid"; readonly error: DecodeError };

const INT32_MAX = 2 ** 31 - 1;
const INT64_MAX = 2 ** 63;
/** Go's zero time, which counts as unset. */
const ZERO_TIME = "0001-01-01T00:00:00";

/**
 * An empty position. Errors from a Go type with its own `UnmarshalJSON` do not say where they occurred.
 */
const NO_POSITION: DecodePosition = { struct: "", goPath: "", path: "" };

type Decode = (value: Json, schema: Schema, position: DecodePosition) => ScalarResult;

const DECODERS: Readonly<Partial<Record<Schema["type"], Decode>>> = {
  boolean: (value, schema, position) => decodeAs("boolean", value, { schema, position }),
  number: (value, schema, position) => decodeAs("number", value, { schema, position }),
  integer: decodeInteger,
  "int-or-string": decodeIntOrString,
  string: decodeString,
};

/**
 * The schemas of Go's `uint8` and, below, `int32`. `zero: "kept"` means that a zero is serialized
 * if it was sent.
 */
const UINT8_SCHEMA = {
  type: "integer",
  format: "uint8",
  go: { type: "uint8", zero: "kept" },
} as const;
const BYTE_MAX = 255;
const INT32_SCHEMA = {
  type: "integer",
  format: "int32",
  go: { type: "int32", zero: "kept" },
} as const;

/** Decodes and normalizes a scalar of a built-in kind. `value` must not be null. */
export function decodeScalar(value: Json, schema: Schema, position: DecodePosition): ScalarResult {
  const decode = DECODERS[schema.type];
  return decode === undefined
    ? decodeError(typeError(value, schema, position))
    : decode(value, schema, position);
}

function decodeAs(
  type: "boolean" | "number" | "string",
  value: Json,
  { schema, position }: { readonly schema: Schema; readonly position: DecodePosition },
): ScalarResult {
  return typeof value === type
    ? decodedScalar(value)
    : decodeError(typeError(value, schema, position));
}

/** `IntOrString` has its own `UnmarshalJSON`, so an error aborts decoding. */
function decodeIntOrString(value: Json, schema: Schema, position: DecodePosition): ScalarResult {
  if (typeof value === "string") return decodedScalar(value);
  const scalar = decodeInteger(value, { ...schema, ...INT32_SCHEMA }, position);
  if (scalar.kind === "decoded") return scalar;
  const patchMessage = typeError(value, { ...schema, ...INT32_SCHEMA }, NO_POSITION).message;
  return decodeError(fatalError(scalar.error.message, patchMessage));
}

function decodeInteger(value: Json, schema: Schema, position: DecodePosition): ScalarResult {
  const max = schema.format === "int32" ? INT32_MAX : INT64_MAX;
  const isValid =
    typeof value === "number" && Number.isInteger(value) && value <= max && value >= -max - 1;
  return isValid ? decodedScalar(value) : decodeError(typeError(value, schema, position));
}

function decodeString(value: Json, schema: Schema, position: DecodePosition): ScalarResult {
  switch (schema.format) {
    case "quantity":
      return decodeQuantity(value);
    case "date-time":
    case "date-time-micro":
      return decodeTime(value, schema.format, position);
    case "byte":
      return decodeBytes(value, schema, position);
    default:
      return decodeAs("string", value, { schema, position });
  }
}

/** Decodes a quantity from a string or a number. */
function decodeQuantity(value: Json): ScalarResult {
  // An object or list is never a valid quantity. Parse "{}" in its place, to get the real server's error
  // message.
  const parsed = parseQuantity(typeof value === "object" ? "{}" : String(value));
  if (parsed.kind === "parsed") return decodedScalar(parsed.text);
  return decodeError(fatalError(parsed.message));
}

function decodeTime(value: Json, format: string, position: DecodePosition): ScalarResult {
  if (typeof value !== "string") {
    const actualType = jsonTypeName(value);
    return decodeError(
      fatalError(
        cannotUnmarshal(actualType, "string", position),
        cannotUnmarshal(actualType, "string", NO_POSITION),
      ),
    );
  }
  const parsed = parseTime(value, format === "date-time" ? "seconds" : "micros");
  if (parsed.kind === "invalid") return decodeError(fatalError(parsed.message));
  return decodedScalar(parsed.text.startsWith(ZERO_TIME) ? undefined : parsed.text);
}

function decodeBytes(value: Json, schema: Schema, position: DecodePosition): ScalarResult {
  if (isJsonList(value)) return decodeByteList(value, schema, position);
  if (typeof value !== "string") return decodeError(typeError(value, schema, position));
  const errorOffset = findBase64Error(value);
  if (errorOffset === undefined) {
    return decodedScalar(Buffer.from(value, "base64").toString("base64"));
  }
  const message = `illegal base64 data at input byte ${errorOffset}`;
  return decodeError({
    message,
    patchMessage: `error decoding from json: ${message}`,
    isFatal: false,
  });
}

/** Decodes bytes from a list of numbers, which Go also accepts. */
function decodeByteList(
  list: readonly Json[],
  schema: Schema,
  position: DecodePosition,
): ScalarResult {
  const invalidItem = list.find((each) => typeof each !== "number" || !isByte(each));
  if (invalidItem !== undefined) {
    return decodeError(typeError(invalidItem, { ...schema, ...UINT8_SCHEMA }, position));
  }
  const bytes = list.filter((each) => typeof each === "number");
  return decodedScalar(Buffer.from(bytes).toString("base64"));
}

function isByte(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= BYTE_MAX;
}

function decodedScalar(value: Json | undefined): ScalarResult {
  return { kind: "decoded", value };
}

function decodeError(error: DecodeError): ScalarResult {
  return { kind: "invalid", error };
}

/** Four base64 characters encode three bytes. */
const BASE64_GROUP_LENGTH = 4;
const LINE_BREAKS = new Set(["\n", "\r"]);
const BASE64_DIGIT = /[A-Za-z0-9+/]/;

/**
 * The byte offset of the first error that Go's base64 decoder reports, or `undefined`. It skips
 * line breaks and requires padding.
 *
 * @see https://www.rfc-editor.org/rfc/rfc4648#section-4
 */
export function findBase64Error(text: string): number | undefined {
  const bytes = Buffer.from(text, "utf8").toString("latin1");
  const offsets = Array.from({ length: bytes.length }, (_, index) => index).filter(
    (index) => !LINE_BREAKS.has(bytes[index] ?? ""),
  );
  const firstNonBase64Index = offsets.findIndex((index) => !BASE64_DIGIT.test(bytes[index] ?? ""));
  if (firstNonBase64Index === -1) {
    const leftoverCount = offsets.length % BASE64_GROUP_LENGTH;
    return leftoverCount === 0 ? undefined : offsets.at(-leftoverCount);
  }
  return findPaddingError(bytes, { offsets, firstNonBase64Index });
}

/**
 * The offset of a padding error, or `undefined`. `offsets` has the position of each byte that is not a
 * line break. `offsets[firstNonBase64Index]` is that of the first character outside the base64 alphabet,
 * which must start valid padding.
 */
function findPaddingError(
  bytes: string,
  {
    offsets,
    firstNonBase64Index,
  }: { readonly offsets: readonly number[]; readonly firstNonBase64Index: number },
): number | undefined {
  // Valid padding is `xx==` or `xxx=`, and nothing may follow it.
  const indexInGroup = firstNonBase64Index % BASE64_GROUP_LENGTH;
  if (bytes[offsets[firstNonBase64Index] ?? -1] !== "=" || indexInGroup < 2) {
    return offsets[firstNonBase64Index];
  }
  const groupEndIndex = firstNonBase64Index - indexInGroup + BASE64_GROUP_LENGTH;
  if (indexInGroup === 2) {
    const secondPaddingOffset = offsets[firstNonBase64Index + 1];
    if (secondPaddingOffset === undefined) return bytes.length;
    if (bytes[secondPaddingOffset] !== "=") return secondPaddingOffset;
  }
  return offsets[groupEndIndex];
}
