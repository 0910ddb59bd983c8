import type * as fc from "fast-check";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";

/** Generators of random writes to objects of one kind. */
export interface KindContent {
  readonly title: string;
  /** Generates whole objects with the name `x`. */
  readonly content: fc.Arbitrary<JsonObject>;
  /**
   * Generates objects with only apiVersion, kind, name and status. `undefined` for a kind without a
   * status subresource.
   */
  readonly status: fc.Arbitrary<JsonObject> | undefined;
  /** Paths for JSON patches. They need not exist in the object. */
  readonly pointers: readonly string[];
  /**
   * Values for JSON patches. There are no nulls, because the real server aborts when a later
   * operation points below a null.
   */
  readonly values: readonly Json[];
  readonly hasScale: boolean;
}
