import { type JsonObject, objectAt, textAt } from "../../../core/object/json.ts";
import { badRequest, conflict, groupResource, type StatusError } from "../../base/status-error.ts";
import type { ObjectCall } from "./object-call.ts";

/**
 * The object with the namespace of the path; a cluster-scoped one loses the namespace it names.
 *
 * @throws {StatusError} 400 when the body names another one.
 */
export function matchNamespace(object: JsonObject, call: ObjectCall): JsonObject {
  const written = textAt(object, "metadata", "namespace");
  const { namespace: _, ...metadata } = objectAt(object, "metadata") ?? {};
  if (!call.resource.isNamespaced) return written === undefined ? object : { ...object, metadata };
  if (written === call.namespace) return object;
  if (written !== undefined && written !== "") {
    throw badRequest(
      "the namespace of the provided object does not match the namespace sent on the request",
    );
  }
  return { ...object, metadata: { ...metadata, namespace: call.namespace } };
}

/** As `matchNamespace`, and the name must be that of the path. @throws {StatusError} 400. */
export function matchIdentity(object: JsonObject, call: ObjectCall): JsonObject {
  const matched = matchNamespace(object, call);
  const name = textAt(object, "metadata", "name") ?? "";
  if (name === call.name) return matched;
  throw badRequest(
    name === ""
      ? `the name of the object (${call.name} based on URL) was undeterminable: name must be provided`
      : `the name of the object (${name}) does not match the name on the URL (${call.name})`,
  );
}

/** Folders of the store that are named otherwise than the resource. */
const FOLDERS: ReadonlyMap<string, string> = new Map([
  ["services", "services/specs"],
  ["endpoints", "services/endpoints"],
  ["nodes", "minions"],
  ["ingresses.networking.k8s.io", "ingress"],
  ["replicationcontrollers", "controllers"],
  [
    "customresourcedefinitions.apiextensions.k8s.io",
    "apiextensions.k8s.io/customresourcedefinitions",
  ],
  ["apiservices.apiregistration.k8s.io", "apiregistration.k8s.io/apiservices"],
]);

/** Holds a replacement to the uid that its body names. @throws {StatusError} 409. */
export function checkUid(call: ObjectCall, { uid, live }: { uid: string; live: JsonObject }): void {
  const actual = textAt(live, "metadata", "uid") ?? "";
  if (uid === "" || uid === actual) return;
  const { resource, name } = call;
  throw conflict(resource, {
    name,
    why: `StorageError: invalid object, Code: 4, Key: ${storageKey(call)}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: UID in precondition: ${uid}, UID in object meta: ${actual}`,
  });
}

/** A uid was named, but there is no object that could have it. */
export function missingUid({ resource, name }: ObjectCall, uid: string): StatusError {
  return conflict(resource, {
    name,
    why: `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`,
  });
}

/** Where the real server would keep the object; it says so in the message. */
function storageKey({ resource, namespace, name }: ObjectCall): string {
  const { group, plural, isCustom, isNamespaced } = resource;
  const folder = isCustom ? `${group}/${plural}` : (FOLDERS.get(groupResource(resource)) ?? plural);
  return ["/registry", folder, ...(isNamespaced ? [namespace] : []), name].join("/");
}
