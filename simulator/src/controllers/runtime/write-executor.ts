import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { groupOf } from "../../../../src/core/model/object/object-id.ts";
import { noSuchResource } from "../../base/status-error.ts";
import {
  type ClusterContext,
  type Resource,
  type ServedResources,
  typeMetaOf,
} from "../../kinds/model/resource.ts";
import type { CallResult, ObjectCall } from "../../requests/call/object-call.ts";
import { MERGE_PATCH } from "../../requests/call/patch-types.ts";
import type { Write } from "./writes.ts";

type CallHandler = (call: ObjectCall, context: ClusterContext) => CallResult;

/** The in-process API that handles the controllers' writes. */
export interface Api {
  readonly context: ClusterContext;
  readonly handleCall: CallHandler;
}

/** Any write except an Event, which goes through the recorder. */
export type ObjectWrite = Exclude<Write, { readonly kind: "event" }>;

type Request = Pick<ObjectCall, "verb" | "name" | "subresource" | "contentType" | "body">;

/**
 * Executes a write through the same request handlers as an HTTP request, so that it is defaulted,
 * validated and recorded in `managedFields`.
 * @returns The response body.
 * @throws {StatusError} If the API rejects it.
 */
export function executeWrite(write: ObjectWrite, userAgent: string, api: Api): JsonObject {
  const target = targetOf(write);
  const { namespace } = idOf(target);
  const resource = resourceOf(api.context.servedResources, typeMetaOf(target));
  if (resource === undefined) {
    throw noSuchResource();
  }
  const call: ObjectCall = {
    ...requestOf(write),
    resource,
    namespace: resource.isNamespaced ? namespace : "",
    query: new URLSearchParams(),
    userAgent,
  };
  return api.handleCall(call, api.context).body;
}

function targetOf(write: ObjectWrite): JsonObject {
  switch (write.kind) {
    case "create":
    case "update":
      return write.object;
    case "patch":
    case "delete":
      return write.target;
    case "bind":
      return write.pod;
  }
}

function requestOf(write: ObjectWrite): Request {
  const { name } = idOf(targetOf(write));
  const baseRequest = { name, subresource: "", contentType: "application/json" };
  switch (write.kind) {
    case "create":
      return { ...baseRequest, verb: "create", name: "", body: JSON.stringify(write.object) };
    case "update":
      return {
        ...baseRequest,
        verb: "update",
        subresource: write.subresource,
        body: JSON.stringify(write.object),
      };
    case "patch":
      return {
        ...baseRequest,
        verb: "patch",
        subresource: write.subresource,
        contentType: MERGE_PATCH,
        body: JSON.stringify(write.patch),
      };
    case "delete":
      return { ...baseRequest, verb: "delete", body: JSON.stringify(deleteOptions(write)) };
    case "bind":
      return {
        ...baseRequest,
        verb: "create",
        subresource: "binding",
        body: JSON.stringify(bindingOf(write.pod, write.node)),
      };
  }
}

/** The body of a DELETE. Its uid precondition protects a newer object of the same name. */
function deleteOptions({
  target,
  options,
}: Extract<Write, { readonly kind: "delete" }>): JsonObject {
  const preconditions = { ...objectAt(options, "preconditions"), uid: uidOf(target) };
  return { apiVersion: "v1", kind: "DeleteOptions", ...options, preconditions };
}

function bindingOf(pod: JsonObject, node: string): JsonObject {
  const { namespace, name } = idOf(pod);
  return {
    apiVersion: "v1",
    kind: "Binding",
    metadata: { namespace, name, uid: uidOf(pod) },
    target: { kind: "Node", name: node },
  };
}

/**
 * The API resource of a kind, or `undefined` if the kind is unknown. If `apiVersion` is not served, any
 * served version is used, because an object may be stored in a version that its CRD no longer serves.
 */
export function resourceOf(
  servedResources: ServedResources,
  { apiVersion, kind }: { readonly apiVersion: string; readonly kind: string },
): Resource | undefined {
  const group = groupOf(apiVersion);
  const version = group === "" ? apiVersion : apiVersion.slice(group.length + 1);
  return (
    servedResources.ofKind({ group, version, kind }) ??
    servedResources.resources().find((each) => each.group === group && each.kind === kind)
  );
}
