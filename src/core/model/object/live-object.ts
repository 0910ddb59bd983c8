import { isJsonObject, type Json, type JsonObject, numberAt, objectAt } from "./json.ts";
import { groupOf, type ObjectId, type ObjectRef } from "./object-id.ts";

/** The value of a label, or `undefined` if it is missing or not a string. */
export function labelOf(body: JsonObject, key: string): string | undefined {
  return entryOf(metadataOf(body)["labels"], key);
}

export function annotationOf(body: JsonObject, key: string): string | undefined {
  return entryOf(metadataOf(body)["annotations"], key);
}

/** The id of an object. The namespace is empty if the object has none. */
export function idOf(body: JsonObject): ObjectId {
  const { namespace, name } = metadataOf(body);
  return {
    group: groupOf(asText(body["apiVersion"]) ?? ""),
    kind: asText(body["kind"]) ?? "",
    namespace: asText(namespace) ?? "",
    name: asText(name) ?? "",
  };
}

/** The id of an object, with the API version that it was read at. */
export function refOf(body: JsonObject): ObjectRef {
  return { id: idOf(body), apiVersion: asText(body["apiVersion"]) ?? "" };
}

export function uidOf(body: JsonObject): string {
  return asText(metadataOf(body)["uid"]) ?? "";
}

export function resourceVersionOf(body: JsonObject): string {
  return asText(metadataOf(body)["resourceVersion"]) ?? "";
}

export function generationOf(body: JsonObject): number | undefined {
  return numberAt(body, "metadata", "generation");
}

/** The creation timestamp. It is RFC 3339 in UTC, so the strings sort by time. */
export function createdAt(body: JsonObject): string {
  return asText(metadataOf(body)["creationTimestamp"]) ?? "";
}

export function isTerminating(body: JsonObject): boolean {
  return asText(metadataOf(body)["deletionTimestamp"]) !== undefined;
}

/** The object's `spec.template`, where most workloads have their pod template. */
export function podTemplateOf(body: JsonObject): JsonObject | undefined {
  return objectAt(body, "spec", "template");
}

/**
 * An object's metadata. Planning reads it hundreds of times for each object, so this file avoids the slower
 * `textAt`.
 */
function metadataOf({ metadata }: JsonObject): JsonObject {
  return isJsonObject(metadata) ? metadata : {};
}

function entryOf(map: Json | undefined, key: string): string | undefined {
  return isJsonObject(map) ? asText(map[key]) : undefined;
}

function asText(value: Json | undefined): string | undefined {
  return typeof value === "string" ? value : undefined;
}

/**
 * Compares resource versions of one API server as decimal numbers of any length.
 * @see https://github.com/kubernetes/enhancements/tree/master/keps/sig-api-machinery/5504-comparable-resource-version
 */
export function isNewerResourceVersion(version: string, other: string): boolean {
  return version.length === other.length ? version > other : version.length > other.length;
}
