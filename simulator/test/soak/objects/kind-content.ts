import type * as fc from "fast-check";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";

/** What is written to objects of one kind in the histories. */
export interface KindContent {
  readonly title: string;
  /** Whole objects with the name `x`. */
  readonly content: fc.Arbitrary<JsonObject>;
  /** Identity and status; `undefined` for a kind without the subresource. */
  readonly status: fc.Arbitrary<JsonObject> | undefined;
  /** Paths for JSON patches. They need not exist in the object. */
  readonly pointers: readonly string[];
  /** Without nulls, because the real server aborts when a later operation points below one. */
  readonly values: readonly Json[];
  readonly hasScale: boolean;
}
