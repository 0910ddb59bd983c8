import { expect, test } from "vitest";
import { isInRange } from "../../../../../src/core/model/versions/range.ts";

// Columns: range, versions in it, versions outside it. An e2e test compares more ranges with Helm.
test.each([
  [">= 1.2, != 1.3.x", "1.2.0 v1.4", "1.1.9 1.3.7 1.4.0-rc.1 latest"],
  ["1.2 - 1.4.5 || 3", "1.2.0 1.4.5 3.9.0", "1.4.6 2.0.0"],
  [">1.1 <=2", "1.2.0 2.9.9", "1.1.9 3.0.0"],
  ["^0.2.3", "0.2.9", "0.2.2 0.3.0"],
  ["~1.2.3-0", "1.2.4-rc.1 1.2.9", "1.3.0-rc.1"],
  ["=2026.1.1", "2026.01.01 2026.1.1+build", "2026.1.2"],
  // Only npm accepts these spellings.
  ["~=1.2", "1.2.9", "1.3.0 1.2.5-rc.1"],
  ["> =1.2.0 <v=2", "1.9.0", "1.1.0 2.0.0"],
  ["1.x ||", "1.0.0 7.0.0", "7.0.0-rc.1"],
])("%s includes %s, but not %s", (range, inside, outside) => {
  const versions = `${inside} ${outside}`.split(" ");
  expect(versions.filter((each) => isInRange(each, range) === true)).toEqual(inside.split(" "));
});

test.each(["", " ", "||", "main", "1.2.3.4", ">=", "7e7054d", "1 ".repeat(600)])(
  "%j is no range",
  (range) => {
    expect(isInRange("1.0.0", range)).toBeUndefined();
  },
);
