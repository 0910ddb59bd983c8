import { isJsonList, type Json } from "../../../../src/core/model/object/json.ts";
import { parseQuantity } from "../scalars/quantity.ts";
import { parseTime } from "../scalars/time.ts";
import type { Schema } from "../schema.ts";
import {
  cannotUnmarshal,
  type DecodeError,
  type DecodePosition,
  fatalError,
  kindOf,
  typeError,
} from "./decode-error.ts";

type Scalar =
  | { readonly kind: "read"; readonly value: Json | undefined }
  | { readonly kind: "wrong"; readonly error: DecodeError };

const INT32_MAX = 2 ** 31 - 1;
const INT64_MAX = 2 ** 63;
const ZERO_TIME = "0001-01-01T00:00:00";

/** The position for errors of a Go type with its own `UnmarshalJSON`, which reports none. */
const NO_POSITION: DecodePosition = { struct: "", goPath: "", path: "" };

type Decode = (value: Json, schema: Schema, position: DecodePosition) => Scalar;

const DECODERS: Readonly<Partial<Record<Schema["type"], Decode>>> = {
  boolean: (value, schema, position) => decodeAs("boolean", value, { schema, position }),
  number: (value, schema, position) => decodeAs("number", value, { schema, position }),
  integer: decodeInteger,
  "int-or-string": decodeIntOrText,
  string: decodeText,
};

const BYTE = { type: "integer", format: "uint8", go: { type: "uint8", zero: "kept" } } as const;
const BYTE_MAX = 255;
const INT32 = { type: "integer", format: "int32", go: { type: "int32", zero: "kept" } } as const;

/** Decodes and normalizes a scalar of a built-in kind. `value` must not be null. */
export function decodeScalar(value: Json, schema: Schema, position: DecodePosition): Scalar {
  const decode = DECODERS[schema.type];
  return decode === undefined
    ? decodeError(typeError(value, schema, position))
    : decode(value, schema, position);
}

function decodeAs(
  type: "boolean" | "number" | "string",
  value: Json,
  { schema, position }: { readonly schema: Schema; readonly position: DecodePosition },
): Scalar {
  return typeof value === type ? read(value) : decodeError(typeError(value, schema, position));
}

/** `IntOrString` has its own `UnmarshalJSON`, so an error aborts decoding. */
function decodeIntOrText(value: Json, schema: Schema, position: DecodePosition): Scalar {
  if (typeof value === "string") return read(value);
  const scalar = decodeInteger(value, { ...schema, ...INT32 }, position);
  if (scalar.kind === "read") return scalar;
  const inPatch = typeError(value, { ...schema, ...INT32 }, NO_POSITION).message;
  return decodeError(fatalError(scalar.error.message, inPatch));
}

function decodeInteger(value: Json, schema: Schema, position: DecodePosition): Scalar {
  const max = schema.format === "int32" ? INT32_MAX : INT64_MAX;
  const isFit =
    typeof value === "number" && Number.isInteger(value) && value <= max && value >= -max - 1;
  return isFit ? read(value) : decodeError(typeError(value, schema, position));
}

function decodeText(value: Json, schema: Schema, position: DecodePosition): Scalar {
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
function decodeQuantity(value: Json): Scalar {
  const parsed = parseQuantity(typeof value === "object" ? "{}" : String(value));
  if (parsed.kind === "parsed") return read(parsed.text);
  return decodeError(fatalError(parsed.message));
}

function decodeTime(value: Json, format: string, position: DecodePosition): Scalar {
  if (typeof value !== "string") {
    const found = kindOf(value);
    return decodeError(
      fatalError(
        cannotUnmarshal(found, "string", position),
        cannotUnmarshal(found, "string", NO_POSITION),
      ),
    );
  }
  const parsed = parseTime(value, format === "date-time" ? "seconds" : "micros");
  if (parsed.kind === "wrong") return decodeError(fatalError(parsed.message));
  return read(parsed.text.startsWith(ZERO_TIME) ? undefined : parsed.text);
}

function decodeBytes(value: Json, schema: Schema, position: DecodePosition): Scalar {
  if (isJsonList(value)) return decodeByteList(value, schema, position);
  if (typeof value !== "string") return decodeError(typeError(value, schema, position));
  const error = findBase64Error(value);
  if (error === undefined) return read(Buffer.from(value, "base64").toString("base64"));
  const message = `illegal base64 data at input byte ${error}`;
  return decodeError({
    message,
    patchMessage: `error decoding from json: ${message}`,
    isFinal: false,
  });
}

/** Decodes bytes from a list of numbers, which Go also accepts. */
function decodeByteList(list: readonly Json[], schema: Schema, position: DecodePosition): Scalar {
  const odd = list.find((each) => typeof each !== "number" || !isByte(each));
  if (odd !== undefined) return decodeError(typeError(odd, { ...schema, ...BYTE }, position));
  const bytes = list.filter((each) => typeof each === "number");
  return read(Buffer.from(bytes).toString("base64"));
}

function isByte(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= BYTE_MAX;
}

function read(value: Json | undefined): Scalar {
  return { kind: "read", value };
}

function decodeError(error: DecodeError): Scalar {
  return { kind: "wrong", error };
}

/** Four base64 characters encode three bytes. */
const GROUP = 4;
const SKIPPED = new Set(["\n", "\r"]);
const DIGIT = /[A-Za-z0-9+/]/;

/**
 * The byte offset of the first error that Go's base64 decoder reports, or `undefined`. It skips
 * line breaks and requires padding.
 *
 * @see https://www.rfc-editor.org/rfc/rfc4648#section-4
 */
export function findBase64Error(text: string): number | undefined {
  const bytes = Buffer.from(text, "utf8").toString("latin1");
  const places = Array.from({ length: bytes.length }, (_, index) => index).filter(
    (index) => !SKIPPED.has(bytes[index] ?? ""),
  );
  const stop = places.findIndex((index) => !DIGIT.test(bytes[index] ?? ""));
  if (stop === -1) {
    const open = places.length % GROUP;
    return open === 0 ? undefined : places.at(-open);
  }
  return findPaddingError(bytes, { places, stop });
}

/**
 * The offset of a padding error, or `undefined`. `stop` is the first character outside the
 * alphabet, which must start valid padding.
 */
function findPaddingError(
  bytes: string,
  { places, stop }: { readonly places: readonly number[]; readonly stop: number },
): number | undefined {
  const inGroup = stop % GROUP;
  if (bytes[places[stop] ?? -1] !== "=" || inGroup < 2) return places[stop];
  const end = stop - inGroup + GROUP;
  if (inGroup === 2) {
    const second = places[stop + 1];
    if (second === undefined) return bytes.length;
    if (bytes[second] !== "=") return second;
  }
  return places[end];
}
