import { isJsonList, type Json } from "../../../../src/core/model/object/json.ts";
import { goScalarOf } from "../kubernetes-types.ts";
import type { Schema } from "../schema.ts";

/** The decoder's position in an object. */
export interface DecodePosition {
  /** Go's name of the innermost struct. */
  readonly struct: string;
  /** The path in Go's error messages: field names only, without indices or map keys. */
  readonly goPath: string;
  /** The full path, such as `spec.containers[0].name`. */
  readonly path: string;
}

export interface DecodeError {
  readonly message: string;
  /**
   * The message to use after a strategic merge patch. The real server decodes that patch's result with
   * different code, which words its errors differently.
   */
  readonly patchMessage: string;
  /** Whether this error aborts decoding in Go, and so is reported instead of any earlier error. */
  readonly isFatal: boolean;
}

/** A type mismatch, in the words of Go's JSON decoder. */
export function typeError(value: Json, schema: Schema, position: DecodePosition): DecodeError {
  const goType = schema.go?.type ?? schema.type;
  const isInvalidInteger = typeof value === "number" && schema.type === "integer";
  const actualType = isInvalidInteger ? `number ${value}` : jsonTypeName(value);
  return {
    message: cannotUnmarshal(actualType, goType, position),
    patchMessage: strategicPatchMessage(value, schema, goType),
    isFatal: false,
  };
}

/** An error from a Go type with its own `UnmarshalJSON`, which aborts decoding. */
export function fatalError(message: string, patchMessage = message): DecodeError {
  return { message, patchMessage, isFatal: true };
}

function strategicPatchMessage(value: Json, schema: Schema, goType: string): string {
  const actualType = reflectKindOf(value);
  const isList = schema.type === "array" || schema.format === "byte";
  if (isList) return `cannot restore slice from ${actualType}`;
  if (schema.type === "object") {
    return schema.values === undefined
      ? `cannot restore struct from: ${actualType}`
      : `cannot restore map from ${actualType}`;
  }
  const isNumeric = schema.type === "integer" || schema.type === "number";
  if (typeof value === "number" && (isNumeric || schema.type === "string")) {
    return `cannot convert ${actualType} to ${goType}`;
  }
  return `unrecognized type: ${goScalarOf(schema)}`;
}

/** The value's `reflect.Kind` in Go. */
function reflectKindOf(value: Json): string {
  if (isJsonList(value)) return "slice";
  if (typeof value === "number") return Number.isInteger(value) ? "int64" : "float64";
  if (typeof value === "object") return "map";
  return typeof value === "boolean" ? "bool" : "string";
}

/**
 * Go's message for a type mismatch.
 * @param actualType Such as `string` or `number 1.5`.
 */
export function cannotUnmarshal(
  actualType: string,
  goType: string,
  position: DecodePosition,
): string {
  const target =
    position.goPath === "" ? "value" : `struct field ${position.struct}.${position.goPath}`;
  return `json: cannot unmarshal ${actualType} into Go ${target} of type ${goType}`;
}

/** Go's name for the type of a JSON value. */
export function jsonTypeName(value: Json): string {
  if (value === null) return "null";
  if (isJsonList(value)) return "array";
  return typeof value === "boolean" ? "bool" : typeof value;
}
