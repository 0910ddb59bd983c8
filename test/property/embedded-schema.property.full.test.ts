import * as fc from "fast-check";
import { expect, test } from "vitest";
import { StatusError } from "../../simulator/src/base/status-error.ts";
import { schemaOfCrd } from "../../simulator/src/schema/crd-schema.ts";
import { decodeObject } from "../../simulator/src/schema/decoding/object-decoder.ts";
import { fillDefaults } from "../../simulator/src/schema/default-values.ts";
import { loadKubernetesTypes } from "../../simulator/src/schema/kubernetes-types.ts";
import type { Schema } from "../../simulator/src/schema/schema.ts";
import { createSchema } from "../../simulator/src/schema/schema.ts";
import { strategicMerge } from "../../simulator/src/schema/strategic-merge/strategic-merge.ts";
import { validateCustomResource } from "../../simulator/src/schema/validation/object-checks.ts";
import { isJsonObject, type Json } from "../../src/core/model/object/json.ts";

const types = loadKubernetesTypes();
const KINDS = ["Deployment", "StatefulSet", "DaemonSet"];
const DEPTH_MAX = 12;

const CRD_SCHEMA = schemaOfCrd({
  type: "object",
  properties: {
    spec: {
      type: "object",
      properties: {
        list: { type: "array", "x-kubernetes-list-type": "set", items: { type: "string" } },
        map: { type: "object", additionalProperties: { type: "integer", nullable: true } },
        defaulted: {
          type: "object",
          default: {},
          properties: { a: { type: "string", default: "x" } },
        },
        any: { "x-kubernetes-preserve-unknown-fields": true },
      },
    },
  },
});

/** Generates a value that usually matches the schema, and occasionally does not. */
function valueOf(schema: Schema, depth = 0): fc.Arbitrary<Json> {
  const valueOfAnyType = fc.constantFrom<Json>(
    null,
    "",
    "x",
    0,
    1.5,
    true,
    [],
    {},
    { $patch: "delete" },
  );
  if (depth > DEPTH_MAX) return valueOfAnyType;
  return fc.oneof(
    { weight: 6, arbitrary: matchingValue(schema, depth) },
    { weight: 1, arbitrary: valueOfAnyType },
  );
}

function matchingValue(schema: Schema, depth: number): fc.Arbitrary<Json> {
  const { items, values, properties } = schema;
  if (items !== undefined) return fc.array(lazyValueOf(items, depth), { maxLength: 2 });
  if (values !== undefined) {
    return fc.dictionary(fc.constantFrom("a", "b"), lazyValueOf(values, depth));
  }
  if (properties.size === 0) return fc.constantFrom<Json>("a", "1", 5, false);
  const fieldNames = [...properties.keys(), "unknown"];
  return fc
    .subarray(fieldNames, { maxLength: Math.min(fieldNames.length, 3) })
    .chain((names) =>
      fc.record(
        Object.fromEntries(
          names.map((name) => [
            name,
            lazyValueOf(properties.get(name) ?? createSchema({ type: "any" }), depth),
          ]),
        ),
      ),
    );
}

function lazyValueOf(schema: Schema, depth: number): fc.Arbitrary<Json> {
  return fc.constant(undefined).chain(() => valueOf(schema, depth + 1));
}

const schemaWithTwoValues = fc
  .constantFrom(...KINDS)
  .map(
    (kind) => types.ofKind({ group: "apps", version: "v1", kind }) ?? createSchema({ type: "any" }),
  )
  .chain((schema) =>
    fc.tuple(fc.constant(schema), matchingValue(schema, 0), matchingValue(schema, 0)),
  );

test("decoding an object with its schema is idempotent", async () => {
  await fc.assert(
    fc.property(schemaWithTwoValues, ([schema, value]) => {
      const firstDecode = decodeObject(isJsonObject(value) ? value : {}, schema);
      if (firstDecode.decodeError !== undefined) return;
      const secondDecode = decodeObject(firstDecode.object, schema);
      expect(secondDecode.object).toEqual(firstDecode.object);
      expect(secondDecode.unknownFields).toEqual([]);
    }),
    { numRuns: 200 },
  );
});

test("a strategic merge patch gives an object or an API error, and an empty one changes nothing", async () => {
  await fc.assert(
    fc.property(schemaWithTwoValues, ([schema, live, patch]) => {
      if (!isJsonObject(live) || !isJsonObject(patch)) return;
      const { object, decodeError } = decodeObject(live, schema);
      if (decodeError !== undefined) return;
      expect(strategicMerge(object, {}, schema)).toEqual(object);
      expect(outcomeOf(() => strategicMerge(object, patch, schema))).not.toBe("unexpected");
    }),
    { numRuns: 200 },
  );
});

function outcomeOf(run: () => Json): "object" | "api-error" | "unexpected" {
  try {
    return isJsonObject(run()) ? "object" : "unexpected";
  } catch (error) {
    return error instanceof StatusError ? "api-error" : "unexpected";
  }
}

test("defaulting is idempotent, and validation never throws", async () => {
  await fc.assert(
    fc.property(matchingValue(CRD_SCHEMA, 0), (value) => {
      const { object } = decodeObject(isJsonObject(value) ? value : {}, CRD_SCHEMA);
      const defaulted = fillDefaults(object, CRD_SCHEMA);
      expect(fillDefaults(defaulted, CRD_SCHEMA)).toEqual(defaulted);
      expect(Array.isArray(validateCustomResource(defaulted, CRD_SCHEMA))).toBe(true);
    }),
    { numRuns: 200 },
  );
});
