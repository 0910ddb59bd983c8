import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, fieldErrorText } from "../../../src/base/field-error.ts";
import { openCatalogue } from "../../../src/kinds/catalogue.ts";
import type { ClusterContext, Resource } from "../../../src/kinds/model/resource.ts";
import { checkMetadata } from "../../../src/requests/metadata/metadata-checks.ts";
import { decodeObject } from "../../../src/schema/decoding/object-decoder.ts";
import { openStore } from "../../../src/store/memory-store.ts";

/** A cluster context without controllers, with a fixed clock and sequential random strings. */
export function openWorld(): ClusterContext {
  const store = openStore({ folder: undefined, historyMax: 100 });
  let count = 0;
  return {
    store,
    catalogue: openCatalogue(store),
    now: () => Date.parse("2026-01-02T03:04:05.678Z"),
    randomText: (length) => {
      count += 1;
      return String(count).padStart(length, "a");
    },
    newUid: () => "uid",
  };
}

/** A context shared by tests that store nothing, because loading the data files is slow. */
const EMPTY = openWorld();

/** Builds an object in the namespace `shop`. `kind` looks like `apps/v1 Deployment`. */
export function write(kind: string, parts: JsonObject = {}, name = "x"): JsonObject {
  const [apiVersion = "", only = ""] = kind.split(" ");
  const metadata = { name, namespace: "shop", uid: "uid", ...objectAt(parts, "metadata") };
  return { apiVersion, kind: only, ...parts, metadata };
}

/** The object with its defaults applied. */
export function defaulted(object: JsonObject): JsonObject {
  const resource = resourceOf(object, EMPTY);
  return resource.strategy.setDefaults(decodeObject(object, resource.schema).object);
}

/** The object as it would be stored. */
export function prepared(object: JsonObject, world: ClusterContext = EMPTY): JsonObject {
  const { schema, strategy } = resourceOf(object, world);
  const filled = strategy.setDefaults(decodeObject(object, schema).object);
  return strategy.setDefaults(strategy.prepareCreate(filled, world));
}

/** Stores an object as a create would, without validation. */
export function storeNew(object: JsonObject, world: ClusterContext): JsonObject {
  const resource = resourceOf(object, world);
  const { metadata } = prepared(object, world);
  const name = textAt(metadata, "name") ?? "";
  const namespace = resource.isNamespaced ? "shop" : "";
  return world.store.put({ ...resource, namespace, name }, prepared(object, world));
}

/** The validation errors of a new object, one line each, with long syntax explanations removed. */
export function validationErrorsOf(object: JsonObject, world: ClusterContext = EMPTY): string[] {
  const resource = resourceOf(object, world);
  const whole = prepared(object, world);
  const { strategy } = resource;
  return [
    ...checkMetadata(whole, resource),
    ...(strategy.validateCreate?.(whole) ?? []),
    ...strategy.validate(whole, world),
  ].map(line);
}

/** The validation errors of an update. `next` is a merge patch. */
export function updateErrorsOf(object: JsonObject, next: JsonObject): string[] {
  const live = prepared(object);
  const { strategy } = resourceOf(object, EMPTY);
  const whole = changed(live, next);
  return [...strategy.validate(whole, EMPTY), ...strategy.validateUpdate(whole, live)].map(line);
}

/** The warnings for a write. `live` is `undefined` for a create. */
export function warningsOfWrite(next: JsonObject, live: JsonObject | undefined): readonly string[] {
  return resourceOf(next, EMPTY).strategy.warn?.(next, live) ?? [];
}

/** The object as it would be stored after the merge patch `next`. */
export function changed(live: JsonObject, next: JsonObject): JsonObject {
  const { schema, strategy } = resourceOf(live, EMPTY);
  const filled = strategy.setDefaults(decodeObject(merged(live, next), schema).object);
  return strategy.setDefaults(strategy.prepareUpdate(filled, live, EMPTY));
}

function line(fault: FieldError): string {
  const text = `${fault.field}: ${fieldErrorText(fault)}`;
  return text
    .replace(/ (?:must|an empty string or) consist of .*$/, " …")
    .replace(/ \(e\.g\. .*$/, " …");
}

function resourceOf(object: JsonObject, world: ClusterContext): Resource {
  const [group, version] = partsOf(textAt(object, "apiVersion") ?? "");
  const kind = textAt(object, "kind") ?? "";
  const resource = world.catalogue.ofKind({ group, version, kind });
  if (resource === undefined) throw new Error(`${kind} is not served`);
  return resource;
}

function partsOf(apiVersion: string): readonly [string, string] {
  const [first = "", second] = apiVersion.split("/");
  return second === undefined ? ["", first] : [first, second];
}

/** Applies a merge patch. */
function merged(value: JsonObject, patch: JsonObject): JsonObject {
  const rest = Object.entries(value).filter(([key]) => patch[key] !== null);
  const changes = Object.entries(patch).flatMap(([key, change]): [string, Json][] => {
    if (change === null) return [];
    const before = value[key];
    return [[key, isJsonObject(change) && isJsonObject(before) ? merged(before, change) : change]];
  });
  return { ...Object.fromEntries(rest), ...Object.fromEntries(changes) };
}
