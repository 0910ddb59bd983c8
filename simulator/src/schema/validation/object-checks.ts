import {
  canonicalText,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, required } from "../../base/field-error.ts";
import { pickFields } from "../../base/fields.ts";
import { childPath, type Schema } from "../schema.ts";
import { checkValue } from "./value-checks.ts";

/** After one of these errors, the real server skips the CEL rules. */
const BLOCKING_ERROR_KINDS: ReadonlySet<FieldError["kind"]> = new Set<FieldError["kind"]>([
  "not-supported",
  "required",
  "too-long",
  "too-many",
  "type-invalid",
]);

/** `<nil>` is how the real server prints an error that has no field path. */
const CEL_RULES_SKIPPED_ERROR: FieldError = {
  kind: "invalid",
  field: "<nil>",
  value: null,
  detail:
    "some validation rules were not checked because the object was invalid; correct the existing errors to complete validation",
};

/**
 * Validates a custom object against its schema, with the real server's messages and order. The real
 * server checks an object's fields in random order; here they are checked in the schema's order. CEL
 * rules (`x-kubernetes-validations`) are not evaluated.
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#validation
 */
export function validateCustomResource(object: JsonObject, schema: Schema): readonly FieldError[] {
  const errors = [
    ...checkValue(object, schema, "").errors,
    ...checkEmbedded(object, schema, ""),
    ...checkListKeys(object, schema, ""),
  ];
  const skipsCelRules =
    errors.some((error) => BLOCKING_ERROR_KINDS.has(error.kind)) && hasCelRules(schema);
  return skipsCelRules ? [...errors, CEL_RULES_SKIPPED_ERROR] : errors;
}

/**
 * Whether the schema has CEL rules. Like the walks below, it stops at built-in types such as
 * metadata, which are those with `schema.go`. Only built-in types can be cyclic.
 */
function hasCelRules(schema: Schema): boolean {
  if (schema.go !== undefined) return false;
  if (listAt(schema.rules, "x-kubernetes-validations").some(isJsonObject)) return true;
  const childSchemas = [...schema.properties.values(), schema.values, schema.items];
  return childSchemas.some((each) => each !== undefined && hasCelRules(each));
}

/** Matches a valid kind in lower case, which must be a DNS-1035 label. */
const KIND = /^[a-z]([-a-z0-9]*[a-z0-9])?$/;
const KIND_LENGTH_MAX = 63;
const INVALID_KIND_MESSAGE =
  "may have mixed case, but should otherwise match: a DNS-1035 label must consist of lower case alphanumeric characters or '-', " +
  "start with an alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or 'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')";

/** Embedded resources need an apiVersion and a kind. Their metadata is not validated. */
function checkEmbedded(value: Json, schema: Schema, path: string): readonly FieldError[] {
  if (schema.go !== undefined) return [];
  const directErrors =
    isJsonObject(value) && schema.isEmbeddedObject ? checkTypeMeta(value, path) : [];
  return [...directErrors, ...checkChildren(value, schema, path, checkEmbedded)];
}

function checkTypeMeta(object: JsonObject, path: string): readonly FieldError[] {
  const fields = ["apiVersion", "kind"] as const;
  const missing = fields.filter((name) => !Object.hasOwn(object, name));
  return [
    ...missing.map((name): FieldError => required(`${path}.${name}`)),
    ...fields.flatMap((name) => {
      const value = object[name];
      const detail = typeof value === "string" ? typeMetaErrorDetail(name, value) : undefined;
      const field = `${path}.${name}`;
      return value === undefined || detail === undefined ? [] : [invalid(field, value, detail)];
    }),
  ];
}

function typeMetaErrorDetail(name: "apiVersion" | "kind", value: string): string | undefined {
  if (value === "") return "must not be empty";
  if (name === "kind") {
    const isValid = KIND.test(value.toLowerCase()) && value.length <= KIND_LENGTH_MAX;
    return isValid ? undefined : INVALID_KIND_MESSAGE;
  }
  return value.split("/").length > 2 ? `unexpected GroupVersion string: ${value}` : undefined;
}

/** Set items and map-list keys must be unique. Each duplicate value is reported once. */
function checkListKeys(value: Json, schema: Schema, path: string): readonly FieldError[] {
  if (schema.go !== undefined) return [];
  const directErrors = isJsonList(value) ? listKeyErrors(value, schema, path) : [];
  return [...directErrors, ...checkChildren(value, schema, path, checkListKeys)];
}

function listKeyErrors(list: readonly Json[], schema: Schema, path: string): readonly FieldError[] {
  if (schema.listType === "set") return duplicateErrors(list, path);
  if (schema.listType !== "map") return [];
  const invalidIndex = list.findIndex((item) => item !== null && !isJsonObject(item));
  const item = list[invalidIndex];
  if (item !== undefined) {
    const detail = "must be an object for an array of list-type map";
    return [invalid(`${path}[${invalidIndex}]`, item, detail)];
  }
  return duplicateErrors(
    list.map((each) => keysOf(each, schema.mapKeys)),
    path,
  );
}

function keysOf(item: Json, mapKeys: readonly string[]): JsonObject {
  return isJsonObject(item) ? pickFields(item, mapKeys) : {};
}

function duplicateErrors(values: readonly Json[], path: string): readonly FieldError[] {
  const occurrences = new Map<string, number>();
  return values.flatMap((value, index) => {
    const key = canonicalText(value);
    const previousCount = occurrences.get(key) ?? 0;
    occurrences.set(key, previousCount + 1);
    const field = `${path}[${index}]`;
    return previousCount === 1 ? [{ kind: "duplicate", field, value, detail: "" } as const] : [];
  });
}

type Check = (value: Json, schema: Schema, path: string) => readonly FieldError[];

/** Runs `check` on each item or field of a value that the schema describes. */
function checkChildren(
  value: Json,
  schema: Schema,
  path: string,
  check: Check,
): readonly FieldError[] {
  const { items, values, properties } = schema;
  if (isJsonList(value) && items !== undefined) {
    return value.flatMap((item, index) => check(item, items, `${path}[${index}]`));
  }
  return Object.entries(objectAt(value) ?? {}).flatMap(([name, fieldValue]) => {
    const field = properties.get(name);
    if (field !== undefined) return check(fieldValue, field, childPath(path, name));
    return values === undefined ? [] : check(fieldValue, values, `${path}[${name}]`);
  });
}
