import { expect, test } from "vitest";
import { parseQuantity } from "../../../src/schema/scalars/quantity.ts";

const FORMAT_ERROR =
  "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";
const SUFFIX_ERROR = "unable to parse quantity's suffix";

function summarize(input: string): string {
  const parsed = parseQuantity(input);
  return parsed.kind === "parsed" ? parsed.text : parsed.message;
}

// Each input with the text that kube-apiserver 1.34.4 stored for it, or with its error.
test.each([
  ["1", "1"],
  ["1000m", "1"],
  ["0.5", "500m"],
  [".5", "500m"],
  ["1500m", "1500m"],
  ["1024", "1024"],
  ["1000", "1k"],
  ["1000k", "1M"],
  ["1024Mi", "1Gi"],
  ["1.5Gi", "1536Mi"],
  ["1000Ki", "1000Ki"],
  ["2048Ki", "2Mi"],
  ["0.5Ki", "512"],
  ["1.1Ki", "1126400m"],
  ["8Ei", "9223372036854775807"],
  ["1e3", "1e3"],
  ["1e2", "100"],
  ["1.5e3", "1500"],
  ["1e19", "10e18"],
  ["1.23E", "1230P"],
  ["12345678901234567890", "12345678901234567890"],
  ["0.5n", "1n"],
  ["-0.5", "-500m"],
  ["0m", "0"],
  ["00", "0"],
  ["+", "0"],
  [".", "0"],
  ["+1", "+1"],
  ["5.", "5."],
  ["01", "01"],
  [" 1 ", "1"],
  // There is no suffix above `E`. The real server omits the suffix, which changes the value.
  ["100000000000000000000000000000000000", "100"],
  ["", FORMAT_ERROR],
  ["x", FORMAT_ERROR],
  ["1.2.3", FORMAT_ERROR],
  ["1K", SUFFIX_ERROR],
  ["1e", SUFFIX_ERROR],
  ["1m5", SUFFIX_ERROR],
  ["--1", SUFFIX_ERROR],
  ["1e99999", SUFFIX_ERROR],
])("the quantity %j is parsed as %s", (input, expected) => {
  expect(summarize(input)).toBe(expected);
});

test("a quantity of a million digits is rejected", () => {
  const results = [`1${"0".repeat(1_000_000)}`, `0.${"1".repeat(1_000_000)}`].map(summarize);
  expect(results).toEqual([FORMAT_ERROR, FORMAT_ERROR]);
});
