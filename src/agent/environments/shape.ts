import { haveSameShape } from "../../core/config/environments/pull-request.ts";
import type { Json } from "../../core/model/object/json.ts";
import { offload } from "../../workers/pool.ts";

/** Whether the two results of a template differ in more than their strings, some of which are parsed as YAML. */
export async function differInShape(a: Json, b: Json): Promise<boolean> {
  return !(await offload(JSON.stringify([a, b]).length, haveSameShape, a, b));
}
