import type { JsonObject } from "../../../../src/core/object/json.ts";
import type { World } from "../../../src/kinds/model/resource.ts";
import type { ObjectAnswer, ObjectCall } from "../../../src/requests/call/object-call.ts";
import { answerCall } from "../../../src/requests/dispatch.ts";

/** A request about objects of the core group in the namespace `shop`. */
type Asked = Pick<ObjectCall, "verb"> &
  Partial<Pick<ObjectCall, "name" | "subresource">> & {
    readonly plural: string;
    readonly query?: string;
    readonly body?: JsonObject;
  };

/** Sends a request to a cluster context. @throws {StatusError} */
export function askWorld(world: World, asked: Asked): ObjectAnswer {
  const { verb, plural, name = "", subresource = "", query = "", body } = asked;
  const resource = world.catalogue.find({ group: "", version: "v1", plural });
  if (resource === undefined) throw new Error(`no resource ${plural}`);
  return answerCall(
    {
      verb,
      name,
      subresource,
      query: new URLSearchParams(query),
      resource,
      namespace: resource.isNamespaced ? "shop" : "",
      contentType: "application/json",
      body: body === undefined ? "" : JSON.stringify(body),
      userAgent: "probe/1",
    },
    world,
  );
}
