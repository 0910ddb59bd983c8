import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../src/core/model/object/json.ts";

/** The merge keys of the lists in the fuzzer's kinds. */
const ITEM_NAMES = ["name", "mountPath", "containerPort", "port"];

/** Merges maps by key and lists by item. For other values, the second body wins. */
export function mergeParts(first: JsonObject, second: JsonObject): JsonObject {
  const merged = Object.entries(second).map(([name, value]): [string, Json] => [
    name,
    mergeValues(first[name], value),
  ]);
  return { ...first, ...Object.fromEntries(merged) };
}

/** The merge key and value that identify a list item. */
function itemName(item: Json): string {
  if (!isJsonObject(item)) return JSON.stringify(item);
  const name = ITEM_NAMES.find((each) => Object.hasOwn(item, each));
  return name === undefined ? JSON.stringify(item) : `${name}=${JSON.stringify(item[name])}`;
}

function mergeValues(first: Json | undefined, second: Json): Json {
  if (isJsonObject(first) && isJsonObject(second)) return mergeParts(first, second);
  if (!isJsonList(first) || !isJsonList(second)) return second;
  const kept = first.map((item) => {
    const other = second.find((each) => itemName(each) === itemName(item));
    return other === undefined ? item : mergeValues(item, other);
  });
  const fresh = second.filter((item) => !first.some((each) => itemName(each) === itemName(item)));
  return [...kept, ...fresh];
}

/** Something that is in the first body and not in the second. */
export interface MissingField {
  /** The path from the object's root, as names of fields and items. */
  readonly location: readonly string[];
  readonly value: Json;
}

/** The topmost paths of the first body that are missing or different in the second. */
export function findMissingFields(
  first: Json,
  second: Json | undefined,
  place: readonly string[] = [],
): readonly MissingField[] {
  if (second === undefined) return [{ location: place, value: first }];
  if (isJsonObject(first) && isJsonObject(second)) {
    return Object.entries(first).flatMap(([name, value]) =>
      findMissingFields(value, second[name], [...place, name]),
    );
  }
  if (isJsonList(first) && isJsonList(second)) {
    return first.flatMap((item) => {
      const name = itemName(item);
      const other = second.find((each) => itemName(each) === name);
      return findMissingFields(item, other, [...place, name]);
    });
  }
  return isJsonEqual(first, second) ? [] : [{ location: place, value: first }];
}

/** The value at a path. */
export function valueIn(body: Json, place: readonly string[]): Json | undefined {
  let here: Json | undefined = body;
  for (const name of place) {
    if (isJsonList(here)) here = here.find((item) => itemName(item) === name);
    else here = isJsonObject(here) && Object.hasOwn(here, name) ? here[name] : undefined;
  }
  return here;
}
