import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { FoundDrift } from "../../src/core/drift/analysis.ts";
import { type DriftFinding, findDrift } from "../../src/core/drift/finding.ts";
import {
  differenceSets,
  EMPTY_SET,
  type FieldSet,
  isEmptySet,
  unionSets,
} from "../../src/core/drift/ownership/fields/field-set.ts";
import { formatFieldSet } from "../../src/core/drift/ownership/fields/fields-v1.ts";
import { readManagerEntries } from "../../src/core/drift/ownership/fields/manager-entry.ts";
import { planTransfer } from "../../src/core/drift/ownership/transfer.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
} from "../../src/core/model/object/json.ts";
import { applyAs, bodyOf, mergeJson, updateAs } from "../support/ownership/server-model.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

/**
 * An object in which each field name has a fixed type, as under a schema: `s` and `v` are strings, `n`
 * is a number, and `m` is a map.
 */
const { tree } = fc.letrec<{ tree: JsonObject; item: JsonObject; map: JsonObject }>((tie) => ({
  tree: fc.record(
    {
      s: fc.constantFrom("1", "2"),
      n: fc.integer({ min: 0, max: 2 }),
      m: tie("map"),
      args: fc.array(fc.constantFrom("a", "b"), { minLength: 1, maxLength: 2 }),
      items: fc.uniqueArray(tie("item"), {
        minLength: 1,
        maxLength: 3,
        selector: (item) => item["name"],
      }),
    },
    { requiredKeys: ["s"] },
  ),
  item: fc.record(
    { name: fc.constantFrom("x", "y", "z"), v: fc.constantFrom("1", "2"), m: tie("map") },
    { requiredKeys: ["name"] },
  ),
  map: fc.dictionary(fc.constantFrom("a", "b", "c"), fc.constantFrom("1", "2"), {
    minKeys: 1,
    maxKeys: 2,
  }),
}));

interface Write {
  readonly manager: string;
  /** `delete` removes the top-level fields that `config` has. */
  readonly operation: "apply" | "update" | "delete";
  readonly config: JsonObject;
}

const write: fc.Arbitrary<Write> = fc.record({
  manager: fc.constantFrom("x", "y", "z"),
  operation: fc.constantFrom("apply", "update", "delete"),
  config: tree,
});

/** Lockstep's apply of a desired object, then writes by other field managers. */
const history = fc.record({ desired: tree, writes: fc.array(write, { maxLength: 5 }) });

function applyWrite(live: JsonObject, { manager, operation, config }: Write): JsonObject {
  switch (operation) {
    case "apply":
      return applyAs(manager, live, config);
    case "update":
      return updateAs(manager, live, mergeJson(bodyOf(live), config));
    case "delete": {
      const remainingEntries = Object.entries(bodyOf(live)).filter(
        ([name]) => !Object.hasOwn(config, name),
      );
      return updateAs(manager, live, Object.fromEntries(remainingEntries));
    }
  }
}

function detectDrift(live: JsonObject, desired: JsonObject): DriftFinding {
  return findDrift({
    id: { group: "", kind: "ConfigMap", namespace: "shop", name: "c" },
    live,
    desired,
    rules: { manager: "lockstep", renamedFrom: [], allow: [] },
    preservedPaths: { revert: [], labels: [] },
    unmanaged: [],
    dryRunCreated: desired,
    dryRunApplied: applyAs("lockstep", live, desired),
  });
}

function valueDrifts(finding: DriftFinding): readonly FoundDrift[] {
  return finding.found.filter(({ category }) => category === "value");
}

function transferOwnership(live: JsonObject, drifts: readonly FoundDrift[]): JsonObject {
  const transfers = drifts.flatMap((each) => each.transfers);
  const { patch, skipped } = planTransfer({
    live,
    manager: "lockstep",
    apiVersion: "v1",
    transfers,
  });
  expect(skipped).toEqual([]);
  const [managedFieldsPatch] = patch;
  if (managedFieldsPatch === undefined) return live;
  return {
    ...live,
    metadata: { ...objectAt(live, "metadata"), managedFields: managedFieldsPatch.value },
  };
}

/** Sorts lists by item name, except `args`, so that comparisons ignore the order of additions. */
function sortLists(value: Json): Json {
  if (Array.isArray(value)) {
    return value.map(sortLists).toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  }
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, child]) => [
      name,
      name === "args" ? child : sortLists(child),
    ]),
  );
}

function nameOf(value: Json): string {
  return textAt(value, "name") ?? "";
}

function fieldsByManager(live: JsonObject): ReadonlyMap<string, FieldSet> {
  const { entries } = readManagerEntries(live);
  return new Map(entries.map((entry) => [`${entry.manager}/${entry.operation}`, entry.fields]));
}

/**
 * The fields that a `managedFields` entry should own after the transfer: a foreign entry loses the
 * moved paths, and Lockstep's entry gains them.
 */
function expectedFieldsAfterTransfer(
  managerKey: string,
  fields: FieldSet,
  drifts: readonly FoundDrift[],
): FieldSet {
  const isLockstepEntry = managerKey === "lockstep/Apply";
  const movedFields = drifts
    .flatMap(({ transfers }) => transfers)
    .filter(({ entry }) => isLockstepEntry || `${entry.manager}/${entry.operation}` === managerKey)
    .reduce((all, move) => unionSets(all, move.paths), EMPTY_SET);
  return isLockstepEntry ? unionSets(fields, movedFields) : differenceSets(fields, movedFields);
}

describe("drift and its revert, on a model of the API server", () => {
  test("an object that only Lockstep wrote has no drift", async () => {
    await fc.assert(
      fc.property(tree, (desired) => {
        expect(detectDrift(applyAs("lockstep", {}, desired), desired).found).toEqual([]);
      }),
    );
  });

  test("the ownership transfer removes exactly the moved paths from foreign entries, and every path keeps an owner", async () => {
    await fc.assert(
      fc.property(history, ({ desired, writes }) => {
        const live = writes.reduce(applyWrite, applyAs("lockstep", {}, desired));
        const drifts = detectDrift(live, desired).found;
        const fieldsAfterTransfer = fieldsByManager(transferOwnership(live, drifts));
        const lockstepFields = fieldsAfterTransfer.get("lockstep/Apply") ?? EMPTY_SET;
        for (const [managerKey, fields] of fieldsByManager(live)) {
          const remainingFields = fieldsAfterTransfer.get(managerKey) ?? EMPTY_SET;
          expect(formatFieldSet(remainingFields)).toEqual(
            formatFieldSet(expectedFieldsAfterTransfer(managerKey, fields, drifts)),
          );
          expect(
            isEmptySet(differenceSets(fields, unionSets(remainingFields, lockstepFields))),
          ).toBe(true);
        }
      }),
    );
  });

  test("transfer and apply restore the desired object after any foreign writes, and leave no drift", async () => {
    await fc.assert(
      fc.property(history, ({ desired, writes }) => {
        const live = writes.reduce(applyWrite, applyAs("lockstep", {}, desired));
        const reverted = applyAs(
          "lockstep",
          transferOwnership(live, valueDrifts(detectDrift(live, desired))),
          desired,
        );
        expect(sortLists(bodyOf(reverted))).toEqual(sortLists(desired));
        expect(valueDrifts(detectDrift(reverted, desired))).toEqual([]);
      }),
      propertyRuns(80),
    );
  });
});
