import { type Json, textAt, valueAt } from "../../../model/object/json.ts";

/** The string at `keys`, or `undefined` if it is empty. Argo CD treats an empty string as unset. */
export function nonEmptyAt(
  value: Json | undefined,
  ...keys: readonly string[]
): string | undefined {
  const text = textAt(value, ...keys);
  return text === "" ? undefined : text;
}

/** `true`, or else `undefined`, so that `withoutUnset` drops a flag that is off. */
export function flagAt(value: Json | undefined, key: string): true | undefined {
  return valueAt(value, key) === true ? true : undefined;
}

/** Whether Go reads the value as the zero value of its type. */
export function isUnsetOrEmpty(value: Json = null): boolean {
  if (typeof value !== "object") return value === false || value === "";
  return value === null || Object.values(value).every(isUnsetOrEmpty);
}
