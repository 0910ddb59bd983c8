import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../src/core/model/object/json.ts";

/** The merge keys of the lists in the fuzzer's kinds. */
const MERGE_KEYS = ["name", "mountPath", "containerPort", "port"];

/** Merges maps by key and lists by item. For other values, the second body wins. */
export function mergeParts(first: JsonObject, second: JsonObject): JsonObject {
  const merged = Object.entries(second).map(([name, value]): [string, Json] => [
    name,
    mergeValues(first[name], value),
  ]);
  return { ...first, ...Object.fromEntries(merged) };
}

/** The merge key and value that identify a list item. */
function itemKey(item: Json): string {
  if (!isJsonObject(item)) return JSON.stringify(item);
  const name = MERGE_KEYS.find((each) => Object.hasOwn(item, each));
  return name === undefined ? JSON.stringify(item) : `${name}=${JSON.stringify(item[name])}`;
}

function mergeValues(first: Json | undefined, second: Json): Json {
  if (isJsonObject(first) && isJsonObject(second)) return mergeParts(first, second);
  if (!isJsonList(first) || !isJsonList(second)) return second;
  const mergedItems = first.map((item) => {
    const match = second.find((each) => itemKey(each) === itemKey(item));
    return match === undefined ? item : mergeValues(item, match);
  });
  const newItems = second.filter((item) => !first.some((each) => itemKey(each) === itemKey(item)));
  return [...mergedItems, ...newItems];
}

/** A field that `findMissingFields` did not find, with its expected value. */
export interface MissingField {
  /** The path from the object's root, as names of fields and items. */
  readonly path: readonly string[];
  readonly value: Json;
}

/** The topmost paths of `expected` that are missing or different in `actual`. */
export function findMissingFields(
  expected: Json,
  actual: Json | undefined,
  path: readonly string[] = [],
): readonly MissingField[] {
  if (actual === undefined) return [{ path, value: expected }];
  if (isJsonObject(expected) && isJsonObject(actual)) {
    return Object.entries(expected).flatMap(([name, value]) =>
      findMissingFields(value, actual[name], [...path, name]),
    );
  }
  if (isJsonList(expected) && isJsonList(actual)) {
    return expected.flatMap((item) => {
      const name = itemKey(item);
      const actualItem = actual.find((each) => itemKey(each) === name);
      return findMissingFields(item, actualItem, [...path, name]);
    });
  }
  return isJsonEqual(expected, actual) ? [] : [{ path, value: expected }];
}

/** The value at a path in the format of `MissingField.path`. */
export function valueIn(body: Json, path: readonly string[]): Json | undefined {
  let current: Json | undefined = body;
  for (const name of path) {
    if (isJsonList(current)) current = current.find((item) => itemKey(item) === name);
    else {
      current = isJsonObject(current) && Object.hasOwn(current, name) ? current[name] : undefined;
    }
  }
  return current;
}
