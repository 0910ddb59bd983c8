import type { FieldPath } from "../../../../src/core/drift/ownership/fields/path.ts";
import { compareText } from "../../../../src/core/model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { formatGoSyntax, formatGoValue, goTypeName } from "../../schema/scalars/go-format.ts";
import type { Schema } from "../../schema/schema.ts";
import { formatFieldPath } from "./field-sets.ts";
import { fieldTypeOf, itemElement } from "./typed-value.ts";

interface CheckOptions {
  /**
   * Whether the object is a stored one. Duplicate list keys and unknown fields are then tolerated,
   * because an update or an older schema may have allowed them.
   */
  readonly isLive: boolean;
}

/**
 * Checks an object against its schema, with the server's messages, such as `.spec.foo: field not
 * declared in schema`. Fields are checked in name order. The real server's order is arbitrary.
 */
export function findTypeErrors(
  object: JsonObject,
  schema: Schema,
  options: CheckOptions,
): readonly string[] {
  return checkValue({ value: object, schema, path: [] }, options);
}

interface TypedNode {
  readonly value: Json;
  readonly schema: Schema;
  readonly path: FieldPath;
}

function checkValue(node: TypedNode, options: CheckOptions): readonly string[] {
  const { value, schema } = node;
  if (value === null) return [];
  if (schema.type === "object") {
    return isJsonObject(value)
      ? checkFields(value, node, options)
      : [errorAt(node, `expected map, got &{${formatGoValue(value)}}`)];
  }
  if (schema.type === "array") {
    return isJsonList(value)
      ? checkItems(value, node, options)
      : [errorAt(node, `expected list, got &{${formatGoValue(value)}}`)];
  }
  const message = scalarTypeError(node);
  return message === undefined ? [] : [errorAt(node, message)];
}

/** The messages mirror the real server's, which print values in Go syntax such as `&{…}`. */
function scalarTypeError({ value, schema }: TypedNode): string | undefined {
  const { type, format } = schema;
  if (type === "string" && format !== "quantity" && typeof value !== "string") {
    return `expected string, got &value.valueUnstructured{Value:${formatGoSyntax(value)}}`;
  }
  if (type === "boolean" && typeof value !== "boolean") {
    return `expected boolean, got &{${formatGoValue(value)}}`;
  }
  if ((type === "integer" || type === "number") && typeof value !== "number") {
    return `expected numeric (int or float), got ${goTypeName(value)}`;
  }
  return undefined;
}

function checkFields(
  fields: JsonObject,
  { schema, path }: TypedNode,
  options: CheckOptions,
): readonly string[] {
  const errors: string[] = [];
  for (const name of Object.keys(fields).toSorted(compareText)) {
    const childPath: FieldPath = [...path, { kind: "field", name }];
    const fieldSchema = fieldTypeOf(schema, name).schema;
    const value = fields[name] ?? null;
    if (fieldSchema === undefined) {
      if (options.isLive) continue;
      return [...errors, `${formatFieldPath(childPath)}: field not declared in schema`];
    }
    errors.push(...checkValue({ value, schema: fieldSchema, path: childPath }, options));
  }
  return errors;
}

function checkItems(
  items: readonly Json[],
  node: TypedNode,
  options: CheckOptions,
): readonly string[] {
  const { schema, path } = node;
  const itemSchema = schema.items;
  const seenKeys = new Set<string>();
  const errors: string[] = [];
  for (const [index, value] of items.entries()) {
    const itemIdentity: ReturnType<typeof itemElement> =
      schema.listType === "atomic"
        ? { kind: "element", element: { kind: "index", index }, key: String(index) }
        : itemElement(value, schema);
    if (itemIdentity.kind === "invalid") {
      return [...errors, errorAt(node, `element ${index}: ${itemIdentity.message}`)];
    }
    if (seenKeys.has(itemIdentity.key) && !options.isLive) {
      errors.push(
        errorAt(node, `duplicate entries for key ${formatFieldPath([itemIdentity.element])}`),
      );
    }
    seenKeys.add(itemIdentity.key);
    if (itemSchema === undefined) continue;
    errors.push(
      ...checkValue({ value, schema: itemSchema, path: [...path, itemIdentity.element] }, options),
    );
  }
  return errors;
}

function errorAt({ path }: TypedNode, message: string): string {
  return path.length === 0 ? message : `${formatFieldPath(path)}: ${message}`;
}
