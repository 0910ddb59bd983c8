import { expect, test } from "vitest";
import { parseQuantity } from "../../../../../src/core/model/object/quantity.ts";

test.each([
  [".5", "500m", 0.5],
  ["5.", "+5", 5],
  ["100u", "0.1m", 0.0001],
  ["100n", "0.1u", 1e-7],
  ["1e-3", "1m", 0.001],
  ["1E+3", "1k", 1000],
  ["-1.5", "-1500m", -1.5],
  ["1.005k", "1005", 1005],
  ["1.5Gi", "1536Mi", 1.5 * 2 ** 30],
  ["1E", "1e18", 1e18],
])("%s and %s are both %d", (a, b, value) => {
  expect([parseQuantity(a), parseQuantity(b)]).toEqual([value, value]);
});

test.each(["", ".", "m", "1K", "1ki", "1mi", "1e", "1e3k", "1e1.5", "1.2.3", "1 Gi"])(
  "%j is not a quantity",
  (text) => {
    expect(parseQuantity(text)).toBeUndefined();
  },
);
