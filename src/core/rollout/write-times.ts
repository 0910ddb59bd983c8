import { parseTime } from "../model/base/time.ts";
import { type JsonObject, listAt, textAt, valueAt } from "../model/object/json.ts";

/**
 * The newest time in `managedFields`, counting only entries that own fields in `part` if it is
 * given. The result is in epoch milliseconds on the API server's clock, with a resolution of one
 * second, or `undefined` if no such entry has a time.
 */
export function findWriteTime(object: JsonObject, part?: "spec" | "status"): number | undefined {
  const times = listAt(object, "metadata", "managedFields")
    .filter((entry) => part === undefined || valueAt(entry, "fieldsV1", `f:${part}`) !== undefined)
    .flatMap((entry) => parseTime(textAt(entry, "time") ?? "") ?? []);
  return times.length === 0 ? undefined : Math.max(...times);
}
