import { textAt } from "../../../core/object/json.ts";
import type { World } from "../../kinds/model/resource.ts";
import type { ObjectAnswer, ObjectCall } from "../call/object-call.ts";
import { findLive } from "../call/object-place.ts";
import { listObjects } from "../read/list-objects.ts";
import { readDeleteOptions } from "./delete-options.ts";
import { removeObject } from "./remove-object.ts";

/** Answers a `DELETE` of a collection: each of its objects that the selectors take. @throws {StatusError} */
export function deleteCollection(call: ObjectCall, world: World): ObjectAnswer {
  const options = readDeleteOptions(call);
  const { items, answer } = listObjects(call, world);
  for (const item of items) {
    const name = textAt(item, "metadata", "name") ?? "";
    const namespace = textAt(item, "metadata", "namespace") ?? "";
    const one: ObjectCall = { ...call, name, namespace };
    const live = findLive(one, world);
    if (live !== undefined) removeObject({ call: one, world, options, live });
  }
  return answer;
}
