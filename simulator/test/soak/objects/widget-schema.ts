import type { JsonObject } from "../../../../src/core/model/object/json.ts";

export const STRING = { type: "string" };
const STRING_LIST = { type: "array", items: STRING };

export function objectOf(properties: JsonObject, extraFields: JsonObject = {}): JsonObject {
  return { type: "object", properties, ...extraFields };
}

const ITEM = objectOf(
  { name: STRING, value: STRING, port: { type: "integer" } },
  { required: ["name"] },
);
/** The schema of a spec with a field of each type. */
export const RICH_SPEC = objectOf({
  size: { type: "integer", format: "int32", default: 3, minimum: 1, maximum: 9 },
  mode: { type: "string", enum: ["Fast", "Slow"] },
  name: { type: "string", pattern: "^[a-z]+$", minLength: 2, maxLength: 5 },
  ratio: { type: "number" },
  isOn: { type: "boolean" },
  nothing: { type: "string", nullable: true },
  port: { "x-kubernetes-int-or-string": true },
  keyed: {
    type: "array",
    items: ITEM,
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["name"],
    maxItems: 4,
  },
  set: { ...STRING_LIST, "x-kubernetes-list-type": "set" },
  atomic: { ...STRING_LIST, "x-kubernetes-list-type": "atomic" },
  plain: STRING_LIST,
  labels: { type: "object", additionalProperties: STRING },
  // An atomic map, which one manager owns as a whole.
  whole: objectOf({ a: STRING, b: STRING }, { "x-kubernetes-map-type": "atomic" }),
  // An object without a schema.
  open: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  nested: objectOf({ deep: { type: "string", default: "down" } }),
  defaulted: objectOf({ deep: { type: "string", default: "down" } }, { default: {} }),
  template: {
    type: "object",
    "x-kubernetes-embedded-resource": true,
    "x-kubernetes-preserve-unknown-fields": true,
  },
});
