import { isJsonList, isJsonObject, type Json, type JsonObject } from "../../../core/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { badRequest, internalError, type StatusError } from "../../base/status-error.ts";
import { goText, goTypeName } from "../scalars/go-text.ts";

/** Says what is to be done with an object of a patch. */
export const PATCH_DIRECTIVE = "$patch";

/**
 * A value of a patch for a field that is not there yet: without nulls, and without objects that carry a directive.
 * @returns `undefined` when the value itself is such an object.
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

/** A patch that the server cannot carry out. It calls most of these an error of its own: 500 without a reason. */
export function brokenPatch(message: string): StatusError {
  return internalError(message);
}

/** A directive of a patch that has not the form it must have: 400. */
export function badDirective(of: string): StatusError {
  return badRequest(`invalid patch format of ${of}`);
}

export function noMergeKey(item: JsonObject, mergeKey: string): StatusError {
  return brokenPatch(`map: ${goText(item)} does not contain declared merge key: ${mergeKey}`);
}

/** `expected` is such as `[]interface {}`. */
export function badType(expected: string, actual: Json): StatusError {
  return brokenPatch(
    `expected a ${expected}, but received a ${actual === null ? "%!s(<nil>)" : goTypeName(actual)}`,
  );
}
