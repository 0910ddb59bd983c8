import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";

/**
 * The names of an object's `managedFields` entries, in order, such as `lockstep Apply` or
 * `kube-controller-manager Update status`.
 */
export function entriesOf(object: JsonObject): readonly string[] {
  return listAt(object, "metadata", "managedFields").map(nameOf);
}

/** One entry as the server stores it, by its name in `entriesOf`. */
export function entryOf(object: JsonObject, name: string): JsonObject | undefined {
  return listAt(object, "metadata", "managedFields")
    .filter(isJsonObject)
    .find((entry) => nameOf(entry) === name);
}

/**
 * The paths that an entry owns, such as `spec.template.spec.containers[{"name":"web"}].image`. It
 * parses `fieldsV1` without the product's code.
 */
export function ownedPaths(object: JsonObject, name: string): readonly string[] {
  const fields = objectAt(entryOf(object, name), "fieldsV1");
  return fields === undefined ? [] : leafPaths(fields, "").toSorted();
}

/** The entries that own a path. */
export function ownersOf(object: JsonObject, path: string): readonly string[] {
  return entriesOf(object).filter((name) => ownedPaths(object, name).includes(path));
}

/**
 * The object as text, without `managedFields`, `resourceVersion`, `generation`, the status and the
 * Deployment controller's revision.
 */
export function comparableText(object: JsonObject): string {
  const { status: _, metadata, ...otherFields } = object;
  const volatileKeys = new Set(["managedFields", "resourceVersion", "generation"]);
  const stableMetadata = Object.entries(isJsonObject(metadata) ? metadata : {})
    .filter(([key]) => !volatileKeys.has(key))
    .map(([key, value]): [string, Json] => [
      key,
      key === "annotations" ? withoutRevision(value) : value,
    ]);
  return JSON.stringify(
    { ...otherFields, metadata: Object.fromEntries(stableMetadata) },
    undefined,
    1,
  );
}

function withoutRevision(annotations: Json): Json {
  if (!isJsonObject(annotations)) return annotations;
  const { "deployment.kubernetes.io/revision": _, ...otherAnnotations } = annotations;
  return otherAnnotations;
}

function nameOf(entry: Json): string {
  const parts = ["manager", "operation", "subresource"].map((key) => textAt(entry, key) ?? "");
  return parts.filter((part) => part !== "").join(" ");
}

function leafPaths(fields: JsonObject, path: string): string[] {
  return Object.entries(fields).flatMap(([key, child]) => {
    const childPath = key === "." ? path : `${path}${formatPathStep(key)}`.replace(/^\./, "");
    const children = isJsonObject(child) ? leafPaths(child, childPath) : [];
    const isLeaf = key === "." || children.length === 0;
    return isLeaf ? [childPath] : children;
  });
}

function formatPathStep(key: string): string {
  const text = key.slice(2);
  return key.startsWith("f:") ? `.${text}` : `[${text}]`;
}
