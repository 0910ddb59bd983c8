import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { allPaths, compareValues } from "../../simulator/src/ownership/values/comparison.ts";
import { formatFieldPath, toFieldSet } from "../../simulator/src/ownership/values/field-sets.ts";
import { mergeValues } from "../../simulator/src/ownership/values/merge.ts";
import { removePaths } from "../../simulator/src/ownership/values/pruning.ts";
import {
  differenceSets,
  EMPTY_SET,
  type FieldSet,
  isEmptySet,
  pathsOf,
  unionSets,
} from "../../src/core/drift/ownership/fields/field-set.ts";
import { parseFieldSet } from "../../src/core/drift/ownership/fields/fields-v1.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../src/core/model/object/json.ts";
import { ownersOf, WIDGET } from "../support/ownership/tracked-kinds.ts";
import { runWrites, type Write } from "../support/ownership/write-history.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const { schema } = WIDGET;
const TEXT = fc.constantFrom("1", "2");
const NAMES = ["a", "b", "c", "d"];
const NAME_SET = fc.shuffledSubarray(NAMES);
/**
 * A non-empty list of names. No manager owns an empty associative list, so applying it could remove
 * the struct around it.
 */
const NON_EMPTY_NAME_SET = fc.shuffledSubarray(NAMES, { minLength: 1 });
const MAP = fc.dictionary(fc.constantFrom("x", "y", "z"), TEXT);

const UNTYPED_VALUE: fc.Arbitrary<Json> = fc.oneof(
  TEXT,
  fc.array(TEXT, { maxLength: 2 }),
  MAP,
  fc.dictionary(fc.constantFrom("x", "y"), MAP),
);

const ITEM = fc.record({ value: TEXT, tags: NON_EMPTY_NAME_SET }, { requiredKeys: [] });

const ITEMS = fc
  .tuple(NON_EMPTY_NAME_SET, fc.array(ITEM, { minLength: NAMES.length, maxLength: NAMES.length }))
  .map(([names, items]): Json => names.map((name, index) => ({ name, ...items[index] })));

const SPEC: fc.Arbitrary<JsonObject> = fc.record(
  {
    title: TEXT,
    replicas: fc.integer({ min: 0, max: 2 }),
    items: ITEMS,
    tags: NON_EMPTY_NAME_SET,
    list: fc.array(TEXT, { maxLength: 2 }),
    // In the Widget schema, `whole` is an atomic map and `open` is untyped.
    whole: fc.dictionary(fc.constantFrom("a", "b"), TEXT),
    map: MAP,
    maps: fc.dictionary(fc.constantFrom("k", "l"), MAP),
    struct: fc.record({ a: TEXT, inner: MAP }, { requiredKeys: [] }),
    open: UNTYPED_VALUE,
    mixed: fc.record(
      { a: TEXT, tags: NON_EMPTY_NAME_SET, other: UNTYPED_VALUE },
      { requiredKeys: [] },
    ),
  },
  { requiredKeys: [] },
);

/** An apply or an update by one of three field managers. */
const WRITE: fc.Arbitrary<Write> = fc
  .record({ manager: fc.constantFrom("a", "b", "c"), isApply: fc.boolean(), spec: SPEC })
  .map(({ manager, isApply, spec }) =>
    isApply ? { manager, apply: { spec }, force: true } : { manager, update: { spec } },
  );

const HISTORY = fc.array(WRITE, { minLength: 1, maxLength: 8 });

describe("merging and comparing values by their schema", () => {
  test("a merge contains the whole configuration, and merging it again changes nothing", async () => {
    await fc.assert(
      fc.property(SPEC, SPEC, (live, config) => {
        const merged = mergeValues({ spec: live }, { spec: config }, schema);
        expect(mergeValues(merged, { spec: config }, schema)).toEqual(merged);
        const missing = differenceSets(
          toFieldSet({ spec: config }, schema),
          allPaths(merged, schema),
        );
        expect(pathsOf(missing).map(formatFieldPath)).toEqual([]);
      }),
    );
  });

  test("a merged list has each item once, and keeps the configuration's order", async () => {
    await fc.assert(
      fc.property(NAME_SET, NAME_SET, (live, config) => {
        const merged = mergeValues({ spec: { tags: live } }, { spec: { tags: config } }, schema);
        const tags = listAt(merged, "spec", "tags").map(String);
        expect(tags.toSorted()).toEqual([...new Set([...live, ...config])].toSorted());
        expect(tags.filter((tag) => config.includes(tag))).toEqual(config);
        const liveOnlyTags = live.filter((tag) => !config.includes(tag));
        expect(tags.filter((tag) => liveOnlyTags.includes(tag))).toEqual(liveOnlyTags);
      }),
    );
  });

  test("swapping the sides of a comparison swaps added and removed paths", async () => {
    await fc.assert(
      fc.property(SPEC, SPEC, (live, next) => {
        const [a, b] = [{ spec: live }, { spec: next }];
        const forward = compareValues(a, b, schema);
        const backward = compareValues(b, a, schema);
        expect(pathStrings(forward.added)).toEqual(pathStrings(backward.removed));
        expect(pathStrings(forward.removed)).toEqual(pathStrings(backward.added));
        expect(pathStrings(forward.modified)).toEqual(pathStrings(backward.modified));
        expect(allPathStrings(b)).toEqual(
          pathStrings(
            unionSets(differenceSets(allPaths(a, schema), forward.removed), forward.added),
          ),
        );
      }),
    );
  });

  test("removing all paths of an object leaves it empty", async () => {
    await fc.assert(
      fc.property(SPEC, (spec) => {
        const object = { spec };
        expect(removePaths(object, allPaths(object, schema), schema)).toEqual({});
        expect(removePaths(object, EMPTY_SET, schema)).toBe(object);
      }),
    );
  });
});

describe("sequences of writes", () => {
  test("an applier owns exactly what it applied last, and all of those fields exist", async () => {
    await fc.assert(
      fc.property(HISTORY, WRITE, (history, lastWrite) => {
        if (lastWrite.apply === undefined) return;
        const { object } = runWrites(WIDGET, [...history, lastWrite]);
        const ownedFields = fieldsOwnedBy(object, `${lastWrite.manager}/Apply`);
        expect(pathStrings(ownedFields)).toEqual(
          pathStrings(toFieldSet({ spec: lastWrite.apply["spec"] ?? {} }, schema)),
        );
        expect(isEmptySet(differenceSets(ownedFields, allPaths(object, schema)))).toBe(true);
      }),
      propertyRuns(60),
    );
  });

  test("repeating an apply changes nothing, not even timestamps", async () => {
    await fc.assert(
      fc.property(HISTORY, WRITE, (history, lastWrite) => {
        if (lastWrite.apply === undefined) return;
        const afterOneApply = runWrites(WIDGET, [...history, lastWrite]).object;
        // Skips objects in which an emptied map or list became null. The server rejects or omits
        // those.
        if (JSON.stringify(afterOneApply).includes(":null")) return;
        const afterTwoApplies = runWrites(WIDGET, [...history, lastWrite, lastWrite]).object;
        expect(afterTwoApplies).toEqual(afterOneApply);
      }),
      propertyRuns(60),
    );
  });

  test("an update replaces the object, and the updater owns what it changed", async () => {
    await fc.assert(
      fc.property(HISTORY, WRITE, (history, lastWrite) => {
        if (lastWrite.update === undefined) return;
        const before = runWrites(WIDGET, history).object;
        const { object } = runWrites(WIDGET, [...history, lastWrite]);
        expect(object["spec"]).toEqual(lastWrite.update["spec"]);
        const changes = compareValues(specOf(before), specOf(object), schema);
        const changed = unionSets(changes.added, changes.modified);
        const ownedFields = fieldsOwnedBy(object, `${lastWrite.manager}/Update`);
        expect(pathStrings(differenceSets(changed, ownedFields))).toEqual([]);
        for (const entry of listAt(object, "metadata", "managedFields")) {
          if (managerKey(entry) === `${lastWrite.manager}/Update`) continue;
          // No other manager still owns a changed path.
          const otherFields = fieldsOfEntry(entry);
          expect(
            pathStrings(differenceSets(otherFields, differenceSets(otherFields, changed))),
          ).toEqual([]);
        }
      }),
      propertyRuns(60),
    );
  });

  test("managedFields entries are sorted as on the server, unique and not empty", async () => {
    await fc.assert(
      fc.property(HISTORY, (history) => {
        const { object } = runWrites(WIDGET, history);
        const entries = listAt(object, "metadata", "managedFields");
        const identities = entries.map(managerKey);
        expect(new Set(identities).size).toBe(identities.length);
        expect(entries.map(fieldsOfEntry).filter(isEmptySet)).toEqual([]);
        const sortKeys = entries.map(
          (entry) => `${textAt(entry, "operation")} ${textAt(entry, "time") ?? ""}`,
        );
        expect(sortKeys).toEqual(sortKeys.toSorted());
        expect(ownersOf(object)).toHaveLength(entries.length);
      }),
      propertyRuns(60),
    );
  });
});

function pathStrings(set: FieldSet): readonly string[] {
  return pathsOf(set).map(formatFieldPath);
}

function allPathStrings(object: JsonObject): readonly string[] {
  return pathStrings(allPaths(object, schema));
}

function specOf(object: JsonObject): JsonObject {
  return { spec: objectAt(object, "spec") ?? {} };
}

function managerKey(entry: Json): string {
  return `${textAt(entry, "manager")}/${textAt(entry, "operation")}`;
}

function fieldsOfEntry(entry: Json): FieldSet {
  const parsed = parseFieldSet(isJsonObject(entry) ? (entry["fieldsV1"] ?? null) : null);
  return parsed.ok ? parsed.value : EMPTY_SET;
}

function fieldsOwnedBy(object: JsonObject, key: string): FieldSet {
  const entry = listAt(object, "metadata", "managedFields").find(
    (each) => managerKey(each) === key,
  );
  return entry === undefined ? EMPTY_SET : fieldsOfEntry(entry);
}
