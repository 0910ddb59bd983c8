import { type JsonObject, objectAt, textAt } from "../../../core/object/json.ts";
import { apiVersionOf } from "../../../core/object/object-id.ts";
import {
  badRequest,
  conflict,
  groupResource,
  notFound,
  type StatusError,
} from "../../base/status-error.ts";
import type { Resource, World } from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { Place } from "../../store/object-store.ts";
import type { ObjectCall } from "./object-call.ts";

/** Where the object of a request lies. */
export function placeOf({ resource, namespace, name }: ObjectCall): Place {
  const { group, plural, isNamespaced } = resource;
  return { group, plural, namespace: isNamespaced ? namespace : "", name };
}

/**
 * A stored object in the version of the resource. Versions of a CRD differ in their name and their schema: what a schema has no
 * place for is not shown, and what it has a default for is, though it was not there when the object was stored.
 */
export function inVersion(object: JsonObject, resource: Resource): JsonObject {
  const apiVersion = apiVersionOf(resource);
  const named = object["apiVersion"] === apiVersion ? object : { ...object, apiVersion };
  if (!resource.isCustom) return named;
  const { schema, strategy } = resource;
  return strategy.setDefaults(decodeObject(named, schema).object);
}

/** The object of a request as it is stored, in the version of the request; `undefined` when there is none. */
export function findLive(call: ObjectCall, world: World): JsonObject | undefined {
  const stored = world.store.get(placeOf(call));
  return stored === undefined ? undefined : inVersion(stored, call.resource);
}

/** As `findLive`. @throws {StatusError} 404 when there is none. */
export function requireLive(call: ObjectCall, world: World): JsonObject {
  const live = findLive(call, world);
  if (live === undefined) throw notFound(call.resource, call.name);
  return live;
}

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
