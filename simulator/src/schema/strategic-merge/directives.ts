import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { badRequest, type StatusError, unclassifiedError } from "../../base/status-error.ts";
import { formatGoValue, goTypeName } from "../scalars/go-format.ts";

export const PATCH_DIRECTIVE = "$patch";

/**
 * Prepares a patch value for a field that the live object lacks, by dropping nulls and objects with
 * a `$patch` directive.
 * @returns `undefined` if the value itself has a directive.
 */
export function stripDirectives(value: Json): Json | undefined {
  if (isJsonList(value)) return stripItems(value);
  if (!isJsonObject(value)) return value;
  if (Object.hasOwn(value, PATCH_DIRECTIVE)) return undefined;
  return mapFields(value, (each) => (each === null ? undefined : stripDirectives(each)));
}

export function stripItems(items: readonly Json[]): readonly Json[] {
  return items.map((item) => stripDirectives(item)).filter((item) => item !== undefined);
}

/**
 * The error for a patch that cannot be applied. The real server reports most such errors as a 500
 * without a reason.
 */
export function patchError(message: string): StatusError {
  return unclassifiedError(message);
}

/** The 400 error for a malformed directive. */
export function badDirectiveError(directiveName: string): StatusError {
  return badRequest(`invalid patch format of ${directiveName}`);
}

export function noMergeKeyError(item: JsonObject, mergeKey: string): StatusError {
  return patchError(`map: ${formatGoValue(item)} does not contain declared merge key: ${mergeKey}`);
}

/**
 * The error for a value of the wrong type.
 * @param expected A Go type, such as `[]interface {}`.
 */
export function badTypeError(expected: string, actual: Json): StatusError {
  return patchError(
    `expected a ${expected}, but received a ${actual === null ? "%!s(<nil>)" : goTypeName(actual)}`,
  );
}
