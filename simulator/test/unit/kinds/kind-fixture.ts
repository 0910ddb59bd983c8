import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, formatFieldError } from "../../../src/base/field-error.ts";
import type { ClusterContext, Resource } from "../../../src/kinds/model/resource.ts";
import { watchServedResources } from "../../../src/kinds/served-resources.ts";
import { checkMetadata } from "../../../src/requests/metadata/metadata-checks.ts";
import { decodeObject } from "../../../src/schema/decoding/object-decoder.ts";
import { openStore } from "../../../src/store/memory-store.ts";

/** A cluster context without controllers, with a fixed clock and sequential random strings. */
export function openClusterContext(): ClusterContext {
  const store = openStore({ folder: undefined, historyMax: 100 });
  let count = 0;
  return {
    store,
    servedResources: watchServedResources(store),
    now: () => Date.parse("2026-01-02T03:04:05.678Z"),
    randomString: (length) => {
      count += 1;
      return String(count).padStart(length, "a");
    },
    newUid: () => "uid",
  };
}

/** A context shared by tests that store nothing, because loading the data files is slow. */
const EMPTY_CONTEXT = openClusterContext();

/** Builds an object in the namespace `shop`. `kind` looks like `apps/v1 Deployment`. */
export function buildObject(kind: string, fields: JsonObject = {}, name = "x"): JsonObject {
  const [apiVersion = "", kindName = ""] = kind.split(" ");
  const metadata = { name, namespace: "shop", uid: "uid", ...objectAt(fields, "metadata") };
  return { apiVersion, kind: kindName, ...fields, metadata };
}

/** The object with its defaults applied. */
export function withDefaults(object: JsonObject): JsonObject {
  const resource = resourceOf(object, EMPTY_CONTEXT);
  return resource.strategy.setDefaults(decodeObject(object, resource.schema).object);
}

/** The object as it would be stored. */
export function prepareCreate(
  object: JsonObject,
  context: ClusterContext = EMPTY_CONTEXT,
): JsonObject {
  const { schema, strategy } = resourceOf(object, context);
  const defaultedObject = strategy.setDefaults(decodeObject(object, schema).object);
  return strategy.setDefaults(strategy.prepareCreate(defaultedObject, context));
}

/** Stores an object as a create would, without validation. */
export function storeNew(object: JsonObject, context: ClusterContext): JsonObject {
  const resource = resourceOf(object, context);
  const { metadata } = prepareCreate(object, context);
  const name = textAt(metadata, "name") ?? "";
  const namespace = resource.isNamespaced ? "shop" : "";
  return context.store.put({ ...resource, namespace, name }, prepareCreate(object, context));
}

/** The validation errors of a new object, one line each, with long syntax explanations removed. */
export function validationErrorsOf(
  object: JsonObject,
  context: ClusterContext = EMPTY_CONTEXT,
): string[] {
  const resource = resourceOf(object, context);
  const stored = prepareCreate(object, context);
  const { strategy } = resource;
  return [
    ...checkMetadata(stored, resource),
    ...(strategy.validateCreate?.(stored) ?? []),
    ...strategy.validate(stored, context),
  ].map(formatError);
}

/** The validation errors of updating the object with a merge patch. */
export function updateErrorsOf(object: JsonObject, patch: JsonObject): string[] {
  const live = prepareCreate(object);
  const { strategy } = resourceOf(object, EMPTY_CONTEXT);
  const stored = prepareUpdate(live, patch);
  return [
    ...strategy.validate(stored, EMPTY_CONTEXT),
    ...strategy.validateUpdate(stored, live),
  ].map(formatError);
}

/** The warnings for a write. `live` is `undefined` for a create. */
export function warningsOfWrite(next: JsonObject, live: JsonObject | undefined): readonly string[] {
  return resourceOf(next, EMPTY_CONTEXT).strategy.warnings?.(next, live) ?? [];
}

/** The object as it would be stored after a merge patch. */
export function prepareUpdate(live: JsonObject, patch: JsonObject): JsonObject {
  const { schema, strategy } = resourceOf(live, EMPTY_CONTEXT);
  const defaultedObject = strategy.setDefaults(
    decodeObject(mergePatch(live, patch), schema).object,
  );
  return strategy.setDefaults(strategy.prepareUpdate(defaultedObject, live, EMPTY_CONTEXT));
}

function formatError(fieldError: FieldError): string {
  const text = `${fieldError.field}: ${formatFieldError(fieldError)}`;
  return text
    .replace(/ (?:must|an empty string or) consist of .*$/, " …")
    .replace(/ \(e\.g\. .*$/, " …");
}

function resourceOf(object: JsonObject, context: ClusterContext): Resource {
  const [group, version] = splitApiVersion(textAt(object, "apiVersion") ?? "");
  const kind = textAt(object, "kind") ?? "";
  const resource = context.servedResources.ofKind({ group, version, kind });
  if (resource === undefined) throw new Error(`${kind} is not served`);
  return resource;
}

function splitApiVersion(apiVersion: string): readonly [string, string] {
  const [first = "", second] = apiVersion.split("/");
  return second === undefined ? ["", first] : [first, second];
}

/** Applies a merge patch. */
function mergePatch(value: JsonObject, patch: JsonObject): JsonObject {
  const keptEntries = Object.entries(value).filter(([key]) => patch[key] !== null);
  const changes = Object.entries(patch).flatMap(([key, change]): [string, Json][] => {
    if (change === null) return [];
    const before = value[key];
    return [
      [key, isJsonObject(change) && isJsonObject(before) ? mergePatch(before, change) : change],
    ];
  });
  return { ...Object.fromEntries(keptEntries), ...Object.fromEntries(changes) };
}
