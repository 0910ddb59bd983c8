import * as fc from "fast-check";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";

/** A value out of only two, so that managers often agree. */
export const VALUE: fc.Arbitrary<string> = fc.constantFrom("1", "2");

/** Labels and annotations, and occasionally finalizers. */
export function metadataParts(): fc.Arbitrary<JsonObject> {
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
 * Labels and finalizers without null or empty values: see docs/development/embedded-cluster.md,
 * CRDs.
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

/** A map with some of the keys. Each has one of two values or, rarely, null. */
export function mapOf(...keys: readonly string[]): fc.Arbitrary<JsonObject> {
  return fc
    .record(Object.fromEntries(keys.map((key) => [key, optional(orNull(VALUE))] as const)))
    .map(omitUndefined);
}

/** Items for some of the names, in any order. */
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
