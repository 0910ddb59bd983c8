import { parseTime } from "../base/time.ts";
import { type JsonObject, listAt, textAt, valueAt } from "../object/json.ts";

/**
 * When a part of an object was last changed, by `managedFields`: epoch milliseconds on the API server's clock, in whole
 * seconds. `undefined` if no entry says so.
 */
export function findWriteTime(object: JsonObject, part?: "spec" | "status"): number | undefined {
  const times = listAt(object, "metadata", "managedFields")
    .filter((entry) => part === undefined || valueAt(entry, "fieldsV1", `f:${part}`) !== undefined)
    .flatMap((entry) => parseTime(textAt(entry, "time") ?? "") ?? []);
  return times.length === 0 ? undefined : Math.max(...times);
}
