import { findRepeatingLists } from "../../manifests/parsing/repeated-items.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../model/object/json.ts";
import { namedItem } from "../ownership/fields/atomic-values.ts";
import { formatPath, type PathElement } from "../ownership/fields/path.ts";
import { valueIn } from "../ownership/fields/resolution.ts";
import { controllerPath, type UnmanagedPath } from "./unmanaged-path.ts";

/** What the API server fills into the items of a pod's lists. */
const DEFAULTS: ReadonlyMap<string, Json> = new Map([
  ["protocol", "TCP"],
  ["apiVersion", "v1"],
  ["divisor", "0"],
]);

/**
 * The live lists that differ from those of `body` only by repeated items. A server-side apply cannot send
 * repeats, and dropping them would restart the pods. So such a list stays until either side changes it.
 */
export function findEquivalentLists(
  body: JsonObject,
  live: JsonObject | undefined,
): readonly UnmanagedPath[] {
  return (live === undefined ? [] : findRepeatingLists(live)).flatMap(({ steps, distinct }) => {
    const path = steps.map(
      (step, index): PathElement =>
        typeof step === "string"
          ? { kind: "field", name: step }
          : namedItem(textAt(live, ...steps.slice(0, index + 1), "name") ?? ""),
    );
    if (!isJsonEqual(withoutDefaults(distinct), withoutDefaults(valueIn(body, path) ?? null))) {
      return [];
    }
    const unmanaged = controllerPath(formatPath(path), "the client that repeated its items");
    return [{ ...unmanaged, isExpectedInGit: true }];
  });
}

function withoutDefaults(value: Json): Json {
  if (isJsonList(value)) return value.map(withoutDefaults);
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name, each]) => ![null, "", DEFAULTS.get(name)].some((unset) => unset === each))
      .map(([name, each]) => [name, withoutDefaults(each)]),
  );
}
