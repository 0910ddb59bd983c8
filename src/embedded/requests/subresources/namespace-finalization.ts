import { type JsonObject, textAt } from "../../../core/object/json.ts";
import type { World } from "../../kinds/model/resource.ts";
import { readWrite } from "../body/object-body.ts";
import { checkUid, matchIdentity } from "../call/identity.ts";
import type { ObjectAnswer, ObjectCall } from "../call/object-call.ts";
import { requireLive } from "../call/object-place.ts";
import { replaceObject } from "../write/replacement.ts";

/** Answers a `PUT` of `finalize`, the only way to write `spec.finalizers`: a namespace that goes away goes with the last of them. */
export function finalizeNamespace(call: ObjectCall, world: World): ObjectAnswer {
  const { object, warnings, options } = readWrite(call, call.resource, world);
  const next = matchIdentity(object, call);
  const live = requireLive(call, world);
  checkUid(call, { uid: textAt(next, "metadata", "uid") ?? "", live });
  const written = replaceObject({ call, world, options, live, next, prepare: asWritten });
  return { code: 200, body: written.object, warnings: [...warnings, ...written.warnings] };
}

function asWritten(next: JsonObject): JsonObject {
  return next;
}
