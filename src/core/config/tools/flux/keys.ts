import type { Parsed } from "../../../model/base/problem.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../model/object/json.ts";
import { describeToolObject, type ToolObject } from "../tool.ts";

/** Leaves out the keys that are `undefined`, or an empty list or mapping. */
export function withoutUnset(keys: Readonly<Record<string, Json | undefined>>): JsonObject {
  return Object.fromEntries(
    Object.entries(keys).flatMap(([key, value]) => {
      const isEmpty = (isJsonList(value) || isJsonObject(value)) && Object.keys(value).length === 0;
      return value === undefined || isEmpty ? [] : [[key, value]];
    }),
  );
}

/** `undefined` unless one of the flags is set, because a stack leaves out a key that is off. */
export function ifAny(...flags: readonly (boolean | undefined)[]): true | undefined {
  return flags.includes(true) ? true : undefined;
}

/** @param predicate Continues a sentence that starts with the object's name. */
export function refuse(object: ToolObject, predicate: string, expected: string): Parsed<never> {
  const what = `${describeToolObject(object.id)} ${predicate}`;
  return { ok: false, problems: [{ where: object.where, what, expected }] };
}
