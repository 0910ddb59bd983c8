import { expect, test } from "vitest";
import { mergeRepeatedWarnings } from "../../../../src/core/manifests/repeated-warnings.ts";

test("repeated warnings become one warning with their count and first locations", () => {
  const repeats = ["a", "b", "c", "d", "e", "f"].map((where) => ({ where, what: "same" }));
  expect(
    mergeRepeatedWarnings([...repeats, { where: "g", what: "other", topic: "another-topic" }]),
  ).toEqual([
    { where: "a", what: "same (6 times; also in b, c, d and 2 more)" },
    { where: "g", what: "other" },
  ]);
});
