import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import {
  badRequest,
  conflict,
  groupResource,
  notFound,
  type StatusError,
} from "../../base/status-error.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import type { ObjectCall } from "./object-call.ts";

/** The store key of the request's object. */
export function locationOf({ resource, namespace, name }: ObjectCall): ObjectLocation {
  const { group, plural, isNamespaced } = resource;
  return { group, plural, namespace: isNamespaced ? namespace : "", name };
}

/**
 * Converts a stored object to the resource's version. For a CRD, that version's schema prunes
 * unknown fields and adds its defaults on every read.
 */
export function convertToVersion(object: JsonObject, resource: Resource): JsonObject {
  const apiVersion = apiVersionOf(resource);
  const converted = object["apiVersion"] === apiVersion ? object : { ...object, apiVersion };
  if (!resource.isCustom) return converted;
  const { schema, strategy } = resource;
  return strategy.setDefaults(decodeObject(converted, schema).object);
}

/** The request's stored object in the request's version, or `undefined`. */
export function findLive(call: ObjectCall, context: ClusterContext): JsonObject | undefined {
  const stored = context.store.get(locationOf(call));
  return stored === undefined ? undefined : convertToVersion(stored, call.resource);
}

/**
 * Like `findLive`, for an object that must exist.
 * @throws {StatusError} 404.
 */
export function requireLive(call: ObjectCall, context: ClusterContext): JsonObject {
  const live = findLive(call, context);
  if (live === undefined) throw notFound(call.resource, call.name);
  return live;
}

/**
 * Sets the namespace from the path, or removes it from a cluster-scoped object.
 *
 * @throws {StatusError} 400 if the body names another namespace.
 */
export function ensureNamespaceMatches(object: JsonObject, call: ObjectCall): JsonObject {
  const bodyNamespace = textAt(object, "metadata", "namespace");
  const { namespace: _, ...metadata } = objectAt(object, "metadata") ?? {};
  if (!call.resource.isNamespaced) {
    return bodyNamespace === undefined ? object : { ...object, metadata };
  }
  if (bodyNamespace === call.namespace) return object;
  if (bodyNamespace !== undefined && bodyNamespace !== "") {
    throw badRequest(
      "the namespace of the provided object does not match the namespace sent on the request",
    );
  }
  return { ...object, metadata: { ...metadata, namespace: call.namespace } };
}

/**
 * Like `ensureNamespaceMatches`, and also checks the name against the path.
 * @throws {StatusError} 400.
 */
export function ensureIdentityMatches(object: JsonObject, call: ObjectCall): JsonObject {
  const withNamespace = ensureNamespaceMatches(object, call);
  const name = textAt(object, "metadata", "name") ?? "";
  if (name === call.name) return withNamespace;
  throw badRequest(
    name === ""
      ? `the name of the object (${call.name} based on URL) was undeterminable: name must be provided`
      : `the name of the object (${name}) does not match the name on the URL (${call.name})`,
  );
}

/** The real server's etcd key prefixes, for the resources whose prefix is not their plural name. */
const ETCD_PREFIXES: ReadonlyMap<string, string> = new Map([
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

/** Checks the uid in an update's body as a precondition. @throws {StatusError} 409. */
export function checkUid(call: ObjectCall, { uid, live }: { uid: string; live: JsonObject }): void {
  const liveUid = textAt(live, "metadata", "uid") ?? "";
  if (uid === "" || uid === liveUid) return;
  const { resource, name } = call;
  throw conflict(resource, {
    name,
    detail: `StorageError: invalid object, Code: 4, Key: ${storageKey(call)}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: UID in precondition: ${uid}, UID in object meta: ${liveUid}`,
  });
}

/** The error for a body with a uid when the object does not exist. */
export function uidMismatchError({ resource, name }: ObjectCall, uid: string): StatusError {
  return conflict(resource, {
    name,
    detail: `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`,
  });
}

/** The real server's etcd key, which its error message includes. */
function storageKey({ resource, namespace, name }: ObjectCall): string {
  const { group, plural, isCustom, isNamespaced } = resource;
  const prefix = isCustom
    ? `${group}/${plural}`
    : (ETCD_PREFIXES.get(groupResource(resource)) ?? plural);
  return ["/registry", prefix, ...(isNamespaced ? [namespace] : []), name].join("/");
}
