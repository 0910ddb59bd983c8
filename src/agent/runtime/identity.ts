import { isDeepStrictEqual } from "node:util";

/** Keeps the earlier of two equal values, so that readers can detect a change by identity. */
export function reuse<Value>(earlier: Value | undefined, value: Value): Value {
  return earlier !== undefined && isDeepStrictEqual(earlier, value) ? earlier : value;
}
