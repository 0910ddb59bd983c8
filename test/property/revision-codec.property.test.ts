import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Manifest } from "../../src/core/manifests/manifest.ts";
import { objectKey } from "../../src/core/model/object/object-id.ts";
import {
  decodeDeclarations,
  decodeDetails,
  decodeObjects,
  encodeDeclarations,
  encodeDetails,
  encodeObjects,
} from "../../src/core/revisions/codec.ts";
import { partition, placeManifest } from "../../src/core/revisions/partition.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const text = fc.string({ unit: "binary", maxLength: 8 });
const texts = fc.array(text, { maxLength: 3 });
const textSet = texts.map((each) => new Set(each));
// JSON has no negative zero.
const json = fc
  .dictionary(text, fc.jsonValue({ maxDepth: 2 }))
  .map((each) => JSON.parse(JSON.stringify(each)));

const manifest = fc.record(
  {
    id: fc.record({ group: text, kind: text, namespace: text, name: text }),
    apiVersion: text,
    body: json,
    location: fc.record({ file: text, line: fc.nat(), column: fc.nat() }),
    rendering: fc.record({
      generated: fc.constant([]),
      isSensitive: fc.boolean(),
      decrypted: fc.record({
        secrets: fc.subarray(["a", "b"]),
        unencryptedSecrets: fc.constant([]),
      }),
    }),
    digest: text,
  },
  { requiredKeys: ["id", "apiVersion", "body", "location"] },
);

test("objects decode to what was encoded", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(manifest, text), { maxLength: 6 }), (rows) => {
      const group = { manifests: rows.map(([each]) => each), appliedAt: rows.map(([, at]) => at) };
      expect(decodeObjects(encodeObjects(group))).toEqual(group);
    }),
    propertyRuns(100),
  );
});

test("details and declarations decode to what was encoded", async () => {
  const optional = { requiredKeys: [] };
  const details = fc.record({
    desired: fc.record({ skipped: textSet, hasChildren: fc.boolean() }, optional),
    warnings: fc.array(fc.record({ where: text, what: text })),
    skippedInputs: fc.array(fc.record({ where: text, fault: fc.option(text) })),
    unknownKinds: fc.array(fc.record({ group: text, kind: text })),
    footprint: fc.option(texts, { nil: undefined }),
  });
  const declarations = fc.record({
    children: fc.array(fc.record({ name: text, spec: json }), { maxLength: 3 }),
    isComplete: fc.boolean(),
    unparsed: fc.option(
      fc.array(
        fc.record(
          { file: text, words: textSet, paths: textSet, isUnscanned: fc.constant(true as const) },
          { requiredKeys: ["file", "words", "paths"] },
        ),
      ),
      {
        nil: undefined,
      },
    ),
  });
  await fc.assert(
    fc.property(details, fc.option(declarations, { nil: undefined }), (checkout, declared) => {
      expect(decodeDetails(encodeDetails(checkout))).toEqual(checkout);
      expect(decodeDeclarations(encodeDeclarations(declared))).toEqual(declared);
    }),
    propertyRuns(100),
  );
});

function configMap(index: number, file: number): Manifest {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name: `c${index}` };
  return { id, apiVersion: "v1", body: {}, location: { file: `${file}.yaml`, line: 1, column: 1 } };
}

test("each object is in one group, and adding an object changes no group but the one that it joins", async () => {
  const files = fc.array(fc.nat(20), { minLength: 1, maxLength: 100, size: "max" });
  await fc.assert(
    fc.property(files, (fileOfObject) => {
      const placed = fileOfObject.map((file, index) => ({
        ...placeManifest(configMap(index, file)),
        length: 30_000,
      }));
      const [before, after] = [placed.slice(1), placed].map((each) =>
        partition(each).map((group) => group.map(({ key }) => key).join()),
      );
      const keys = placed.map((each) => objectKey(each.manifest.id));
      expect(after.join().split(",").toSorted()).toEqual(keys.toSorted());
      expect(before.filter((each) => !after.includes(each)).length).toBeLessThan(2);
    }),
    propertyRuns(100),
  );
});
