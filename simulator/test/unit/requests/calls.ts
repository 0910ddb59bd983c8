import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { ClusterContext } from "../../../src/kinds/model/resource.ts";
import type { CallResult, ObjectCall } from "../../../src/requests/call/object-call.ts";
import { handleCall } from "../../../src/requests/dispatch.ts";

/** A request about objects of the core group in the namespace `shop`. */
type CallInput = Pick<ObjectCall, "verb"> &
  Partial<Pick<ObjectCall, "name" | "subresource">> & {
    readonly plural: string;
    readonly query?: string;
    readonly body?: JsonObject;
  };

/** Sends a request to a cluster context. @throws {StatusError} */
export function sendCall(context: ClusterContext, input: CallInput): CallResult {
  const { verb, plural, name = "", subresource = "", query = "", body } = input;
  const resource = context.servedResources.find({ group: "", version: "v1", plural });
  if (resource === undefined) throw new Error(`no resource ${plural}`);
  return handleCall(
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
    context,
  );
}
