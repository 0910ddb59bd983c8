import * as fc from "fast-check";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";

/** A random field value. There are only two, so that different managers often write the same value. */
export const VALUE: fc.Arbitrary<string> = fc.constantFrom("1", "2");

/** Random labels and annotations, and occasionally finalizers. */
export function metadataArbitrary(): fc.Arbitrary<JsonObject> {
  return fc
    .record({
      labels: optional(orNull(mapOf("a", "b"))),
      annotations: optional(mapOf("n", "o")),
      finalizers: rarely(
        fc.constantFrom<Json[]>(["example.com/a"], ["example.com/b", "example.com/a"], []),
      ),
    })
    .map(omitUndefined);
}

/**
 * Random labels and finalizers without null or empty values. For custom resources, the simulator and a
 * real server treat those differently: see the row "CRDs" in simulator/README.md.
 */
export function plainMetadata(): fc.Arbitrary<JsonObject> {
  return fc
    .record({
      labels: optional(
        fc.oneof(
          fc.record({ a: VALUE }),
          fc.record({ b: VALUE }),
          fc.record({ a: VALUE, b: VALUE }),
        ),
      ),
      finalizers: rarely(fc.constant<Json[]>(["example.com/a"])),
    })
    .map(omitUndefined);
}

/** A random map with some of the keys. Each key has the value "1", "2" or, rarely, null. */
export function mapOf(...keys: readonly string[]): fc.Arbitrary<JsonObject> {
  return fc
    .record(Object.fromEntries(keys.map((key) => [key, optional(orNull(VALUE))] as const)))
    .map(omitUndefined);
}

/** A random list with an item for at least one of the names, in any order. */
export function listOf<T>(
  names: readonly string[],
  item: (name: string) => fc.Arbitrary<T>,
): fc.Arbitrary<T[]> {
  return fc
    .shuffledSubarray([...names], { minLength: 1 })
    .chain((subset) => fc.tuple(...subset.map(item)));
}

/** The value, or `undefined` half of the time. */
export function optional<T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.option(value, { nil: undefined, freq: 2 });
}

/** The value one time in nine, otherwise `undefined`. */
export function rarely<T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.oneof(
    { weight: 8, arbitrary: fc.constant(undefined) },
    { weight: 1, arbitrary: value },
  );
}

/** The value, or null one time in sixteen. */
export function orNull<T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | null> {
  return fc.option(value, { freq: 16 });
}

export function omitUndefined(record: Readonly<Record<string, Json | undefined>>): JsonObject {
  return Object.fromEntries(
    Object.entries(record).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
}
