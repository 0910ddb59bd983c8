import type { TrackedResource } from "../../../simulator/src/ownership/tracked-resource.ts";
import { formatFieldPath } from "../../../simulator/src/ownership/values/field-sets.ts";
import { schemaOfCrd } from "../../../simulator/src/schema/crd-schema.ts";
import { loadKubernetesTypes } from "../../../simulator/src/schema/kubernetes-types.ts";
import { createSchema } from "../../../simulator/src/schema/schema.ts";
import { type FieldSet, pathsOf } from "../../../src/core/drift/ownership/fields/field-set.ts";
import { parseFieldSet } from "../../../src/core/drift/ownership/fields/fields-v1.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";

/** A built-in kind, as the simulator's field tracking describes it. */
export function builtInKind(
  apiVersion: string,
  kind: string,
  options: { readonly hasStatus?: boolean; readonly replicas?: readonly string[] } = {},
): TrackedResource {
  const [version = "", group = ""] = apiVersion.split("/").toReversed();
  return {
    group,
    version,
    kind,
    schema: loadKubernetesTypes().ofKind({ group, version, kind }) ?? createSchema({ type: "any" }),
    isCustom: false,
    subresources: options.hasStatus === true ? [{ name: "status" }] : [],
    scale: options.replicas === undefined ? undefined : { specReplicas: options.replicas },
  };
}

const STRING = { type: "string" };
const STRING_MAP = { type: "object", additionalProperties: STRING };
const SET = { type: "array", "x-kubernetes-list-type": "set", items: STRING };

/** The schema of a list that is merged by these keys. */
function keyedList(
  keys: readonly string[],
  properties: JsonObject,
  extraItemSchema: JsonObject = {},
): Json {
  return {
    type: "array",
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": keys,
    items: { type: "object", properties, ...extraItemSchema },
  };
}

const WIDGET_SPEC_PROPERTIES: JsonObject = {
  replicas: { type: "integer" },
  title: STRING,
  flag: { type: "boolean" },
  port: { "x-kubernetes-int-or-string": true },
  items: keyedList(["name"], { name: STRING, value: STRING, tags: SET }),
  ports: keyedList(["port", "protocol"], {
    port: { type: "integer" },
    protocol: { type: "string", default: "TCP" },
    name: STRING,
  }),
  pairs: keyedList(["a", "b"], { a: STRING, b: STRING }),
  tags: SET,
  list: { type: "array", items: STRING },
  objects: { type: "array", items: { type: "object", properties: { a: STRING } } },
  whole: {
    type: "object",
    "x-kubernetes-map-type": "atomic",
    properties: { a: STRING, b: STRING },
  },
  map: STRING_MAP,
  maps: { type: "object", additionalProperties: STRING_MAP },
  struct: { type: "object", properties: { a: STRING, inner: STRING_MAP } },
  free: { type: "object" },
  open: { "x-kubernetes-preserve-unknown-fields": true },
  mixed: {
    type: "object",
    "x-kubernetes-preserve-unknown-fields": true,
    properties: { a: STRING, tags: SET },
  },
};

/** A custom kind whose `spec` has one field of each schema type. */
export const WIDGET: TrackedResource = {
  group: "test.dev",
  version: "v1",
  kind: "Widget",
  schema: schemaOfCrd({
    type: "object",
    properties: {
      spec: { type: "object", properties: WIDGET_SPEC_PROPERTIES },
      status: { type: "object", properties: { phase: STRING } },
    },
  }),
  isCustom: true,
  subresources: [{ name: "status" }, { name: "scale" }],
  versions: ["v1", "v2"],
  scale: { specReplicas: ["spec", "replicas"] },
};

export function widget(spec: Json, metadata: JsonObject = {}): JsonObject {
  return {
    apiVersion: "test.dev/v1",
    kind: "Widget",
    metadata: { name: "w", ...metadata },
    spec,
  };
}

/** Formats a field set's paths on one line, without the leading `.spec`. */
export function formatPaths(set: FieldSet): string {
  return pathsOf(set)
    .map((path) => formatFieldPath(path).replace(/^\.spec(?=.)/, ""))
    .join(" ");
}

/**
 * Formats each `managedFields` entry as `manager/Operation/subresource@seconds paths`. An entry
 * without a time has `@-`.
 */
export function ownersOf(object: JsonObject): readonly string[] {
  const apiVersion = textAt(object, "apiVersion");
  return listAt(object, "metadata", "managedFields").map((entry) => {
    const version = textAt(entry, "apiVersion");
    const nameParts = [
      textAt(entry, "manager"),
      textAt(entry, "operation"),
      version === apiVersion ? undefined : version,
      textAt(entry, "subresource"),
    ].filter((part) => part !== undefined);
    const time = textAt(entry, "time");
    const seconds = time === undefined ? "-" : Date.parse(time) / 1000;
    const parsed = parseFieldSet(objectAt(entry, "fieldsV1") ?? null);
    return `${nameParts.join("/")}@${seconds} ${parsed.ok ? formatPaths(parsed.value) : parsed.what}`;
  });
}
