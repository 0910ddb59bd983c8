import { expect, test } from "vitest";
import { highestTag } from "../../../../../src/core/config/git/ref.ts";

test.each([
  ["1.x", ["v1.9.0", "1.10.0", "v2.0.0"], "1.10.0"],
  ["*", ["v1.0.0", "v2.0.0-rc.1"], "v1.0.0"],
  [">=2.0.0-0", ["v2.0.0-rc.2", "v2.0.0-rc.10"], "v2.0.0-rc.10"],
  ["*", ["1.0.0+9", "1.0.0+10"], "1.0.0+10"],
  ["*", ["1.0.0", "v1.0.0"], "v1.0.0"],
  ["*", ["latest", "v3", "shop-1.0.0", "shop/v1.0.0"], undefined],
])("the range %s among the tags %j selects %s, whatever their order", (range, tags, expected) => {
  expect(highestTag(tags, range)).toBe(expected);
  expect(highestTag(tags.toReversed(), range)).toBe(expected);
});
