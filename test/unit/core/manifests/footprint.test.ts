import { expect, test } from "vitest";
import { entriesInFootprint } from "../../../../src/core/manifests/files/footprint.ts";

const PATHS = ["a.yaml", "apps/web/a.yaml", "apps/web-2/a.yaml", "apps/web/base/b.yaml"];

test.each([
  [[], []],
  [["."], PATHS],
  [["apps/web"], ["apps/web/a.yaml", "apps/web/base/b.yaml"]],
  [
    ["a.yaml", "apps/web-2/a.yaml", "apps/we"],
    ["a.yaml", "apps/web-2/a.yaml"],
  ],
])("the footprint %j has the files %j", (footprint, expected) => {
  const tree = PATHS.map((path) => ({ path, kind: "file", oid: "1" }) as const);
  expect(entriesInFootprint(footprint, tree).map(({ path }) => path)).toEqual(expected);
});
