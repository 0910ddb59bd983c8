import type { World } from "../../kinds/model/resource.ts";
import type { ObjectAnswer, ObjectCall } from "../call/object-call.ts";
import { APPLY_PATCH } from "../call/patch-types.ts";
import { applyPatch } from "./apply-patch.ts";
import { patchObject } from "./patch-object.ts";

/** Answers a `PATCH` of an object or of its status, of any kind. @throws {StatusError} */
export function answerPatch(call: ObjectCall, world: World): ObjectAnswer {
  return call.contentType === APPLY_PATCH ? applyPatch(call, world) : patchObject(call, world);
}
