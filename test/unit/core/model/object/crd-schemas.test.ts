import * as fc from "fast-check";
import { expect, test } from "vitest";
import { shareEqualParts } from "../../../../../src/adapters/kubernetes/watch/cached-object.ts";
import { withSharedSchemas } from "../../../../../src/core/model/object/crd-schemas.ts";
import {
  canonicalText,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../../../src/core/model/object/json.ts";

function crdOf(...schemas: readonly object[]): JsonObject {
  const versions = schemas.map((openAPIV3Schema, index) => ({
    name: `v${index + 1}`,
    schema: { openAPIV3Schema },
  }));
  const metadata = { name: "boats.sea.example" };
  return JSON.parse(
    JSON.stringify({ kind: "CustomResourceDefinition", metadata, spec: { versions } }),
  );
}

function schemaOf(crd: JsonObject, index = 0): JsonObject | undefined {
  return objectAt(listAt(crd, "spec", "versions")[index], "schema", "openAPIV3Schema");
}

const SORTED = { properties: { spec: { description: "A boat", type: "object" } }, type: "object" };
const UNSORTED = { type: "object", properties: SORTED.properties };

test("a manifest and the cached live object hold one schema", () => {
  const live = shareEqualParts(crdOf(UNSORTED), undefined);
  expect(schemaOf(withSharedSchemas(crdOf(SORTED), "kept"))).toBe(schemaOf(live));
});

test("the versions of a CRD hold their equal parts once", () => {
  const crd = withSharedSchemas(crdOf({ ...SORTED, a: 1 }, { ...SORTED, a: 2 }), "sorted");
  expect(schemaOf(crd, 0)?.["properties"]).toBe(schemaOf(crd, 1)?.["properties"]);
});

const key = fc.constantFrom("a", "b", "B", "9", "10", "properties", "__proto__");
const { map } = fc.letrec((tie) => ({
  map: fc.dictionary(key, tie("value"), { maxKeys: 3 }),
  value: fc.oneof({ maxDepth: 3 }, fc.constantFrom(1, "x", null), tie("map"), tie("list")),
  list: fc.array(tie("value"), { maxLength: 2 }),
}));

test("sharing changes neither a manifest's text nor a live object's canonical text", async () => {
  await fc.assert(
    fc.property(fc.array(map, { minLength: 1, maxLength: 2 }), (schemas) => {
      const live = shareEqualParts(crdOf(...schemas), undefined);
      const manifest = withSharedSchemas(crdOf(...schemas), "kept");
      expect(canonicalText(live)).toBe(canonicalText(crdOf(...schemas)));
      expect(JSON.stringify(manifest)).toBe(JSON.stringify(crdOf(...schemas)));
    }),
    { numRuns: 500 },
  );
});
