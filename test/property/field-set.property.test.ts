import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  differenceSets,
  type FieldSet,
  fieldSetOf,
  hasPath,
  intersectSets,
  pathsOf,
  unionSets,
} from "../../src/core/drift/ownership/fields/field-set.ts";
import { formatFieldSet, parseFieldSet } from "../../src/core/drift/ownership/fields/fields-v1.ts";
import {
  compareElements,
  type FieldPath,
  formatPath,
  type PathElement,
} from "../../src/core/drift/ownership/fields/path.ts";
import { compareText } from "../../src/core/model/base/text.ts";
import type { Json } from "../../src/core/model/object/json.ts";

const name = fc.oneof(
  fc.constantFrom("a", "b", "__proto__", "", "[x]", "."),
  fc.string({ unit: "grapheme", maxLength: 3 }),
);
const scalar: fc.Arbitrary<Json> = fc.oneof(
  fc.string({ maxLength: 3 }),
  fc.integer(),
  fc.boolean(),
  fc.constant(null),
);
const element: fc.Arbitrary<PathElement> = fc.oneof(
  { weight: 4, arbitrary: name.map((text): PathElement => ({ kind: "field", name: text })) },
  fc
    .array(fc.tuple(name, scalar), { minLength: 1, maxLength: 2 })
    .map((keys): PathElement => ({ kind: "key", keys: new Map(keys) })),
  scalar.map((value): PathElement => ({ kind: "value", value })),
  fc.nat(3).map((index): PathElement => ({ kind: "index", index })),
);
const path: fc.Arbitrary<FieldPath> = fc.array(element, { minLength: 1, maxLength: 4 });
const paths = fc.array(path, { maxLength: 8 });

function fieldsV1Text(set: FieldSet): string {
  return JSON.stringify(formatFieldSet(set));
}

describe("field sets", () => {
  test("formatting and parsing round-trip, and the text is canonical", async () => {
    await fc.assert(
      fc.property(paths, (list) => {
        const set = fieldSetOf(list);
        const parsed = parseFieldSet(formatFieldSet(set));
        expect(parsed.ok && fieldsV1Text(parsed.value)).toBe(fieldsV1Text(set));
        expect(fieldsV1Text(fieldSetOf(list.toReversed()))).toBe(fieldsV1Text(set));
        expect(fieldsV1Text(fieldSetOf(pathsOf(set)))).toBe(fieldsV1Text(set));
      }),
    );
  });

  test("union, difference and intersection contain the expected paths", async () => {
    await fc.assert(
      fc.property(paths, paths, (left, right) => {
        const [a, b] = [fieldSetOf(left), fieldSetOf(right)];
        const allPaths = [...left, ...right];
        for (const each of allPaths) {
          expect(hasPath(unionSets(a, b), each)).toBe(true);
          expect(hasPath(differenceSets(a, b), each)).toBe(hasPath(a, each) && !hasPath(b, each));
          expect(hasPath(intersectSets(a, b), each)).toBe(hasPath(a, each) && hasPath(b, each));
        }
        expect(fieldsV1Text(unionSets(differenceSets(a, b), intersectSets(a, b)))).toBe(
          fieldsV1Text(a),
        );
        expect(fieldsV1Text(unionSets(a, b))).toBe(fieldsV1Text(unionSets(b, a)));
      }),
    );
  });

  test("different path elements of one kind are formatted differently, and text is ordered by UTF-8 bytes", async () => {
    await fc.assert(
      fc.property(element, element, (a, b) => {
        const isSame = compareElements(a, b) === 0;
        fc.pre(a.kind === b.kind);
        expect(formatPath([a]) === formatPath([b])).toBe(isSame);
        // `+ 0` turns -0 into 0, which `toBe` tells apart.
        expect(Math.sign(compareElements(a, b))).toBe(-Math.sign(compareElements(b, a)) + 0);
      }),
    );
    await fc.assert(
      fc.property(fc.string({ unit: "grapheme" }), fc.string({ unit: "grapheme" }), (a, b) => {
        expect(Math.sign(compareText(a, b))).toBe(
          Math.sign(Buffer.compare(Buffer.from(a), Buffer.from(b))),
        );
      }),
    );
  });

  test("parsing never throws on any JSON", async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue()), fc.string(), (randomFields, key) => {
        const json: unknown = JSON.parse(
          JSON.stringify({ ...randomFields, [`k:${key}`]: {}, [`v:${key}`]: {} }),
        );
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- any JSON at all is what the test is about
        expect(typeof parseFieldSet(json as Json).ok).toBe("boolean");
      }),
    );
  });
});
