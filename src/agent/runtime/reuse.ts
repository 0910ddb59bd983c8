import { isDeepStrictEqual } from "node:util";

/**
 * Returns the earlier value if the new one is deeply equal, so that readers can detect a change by
 * identity.
 */
export function reuseIfEqual<Value>(earlier: Value | undefined, value: Value): Value {
  return earlier !== undefined && isDeepStrictEqual(earlier, value) ? earlier : value;
}
