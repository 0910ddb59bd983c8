import { isJsonList, isJsonObject, type Json } from "../../../src/core/model/object/json.ts";
import type { GoField, Schema } from "./schema.ts";

/**
 * A field's value after Go serializes its struct, or `undefined` if it is omitted.
 *
 * @param value `undefined` for null or a missing field.
 */
export function serializeField(value: Json | undefined, field: Schema): Json | undefined {
  // `zero` says whether Go serializes a zero value: `kept` only if it was sent, `dropped` never, and
  // `shown` always. `null` turns a missing or empty list or map into null.
  const zero = field.go?.zero ?? "kept";
  if (value === undefined) return WHEN_ABSENT[zero](field);
  if (zero === "dropped" && isZero(value, field)) return undefined;
  return zero === "null" && isEmpty(value, field) ? null : value;
}

/** What Go serializes for a missing field, for each value of `GoField.zero`. */
const WHEN_ABSENT: Readonly<Record<GoField["zero"], (field: Schema) => Json | undefined>> = {
  kept: () => undefined,
  dropped: () => undefined,
  null: () => null,
  shown: zeroOf,
};

const ZEROS: Readonly<Record<Exclude<Schema["type"], "object">, Json>> = {
  array: null,
  any: null,
  string: "",
  integer: 0,
  number: 0,
  "int-or-string": 0,
  boolean: false,
};

/** The zero values of string formats with a custom encoding. */
const FORMAT_ZERO_VALUES: ReadonlyMap<string, Json> = new Map([
  ["date-time", null],
  ["date-time-micro", null],
  ["quantity", "0"],
]);

/** Go's serialized zero value. A struct includes its fields without `omitempty`. */
export function zeroOf(schema: Schema): Json {
  if (schema.type === "object") return schema.values === undefined ? zeroStruct(schema) : null;
  return FORMAT_ZERO_VALUES.has(schema.format)
    ? (FORMAT_ZERO_VALUES.get(schema.format) ?? null)
    : ZEROS[schema.type];
}

function zeroStruct(schema: Schema): Json {
  return Object.fromEntries(
    [...schema.properties].flatMap(([name, field]) => {
      const serialized = serializeField(undefined, field);
      return serialized === undefined ? [] : [[name, serialized]];
    }),
  );
}

function isZero(value: Json, schema: Schema): boolean {
  return value === "" || value === 0 || value === false || isEmpty(value, schema);
}

/** Whether the value is an empty list or map. Go never treats a struct as empty. */
function isEmpty(value: Json, schema: Schema): boolean {
  if (isJsonList(value)) return value.length === 0;
  return schema.values !== undefined && isJsonObject(value) && Object.keys(value).length === 0;
}
