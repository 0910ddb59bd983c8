import { expect, test } from "vitest";
import { entriesInFootprint, TreeChanges } from "../../../../src/core/manifests/files/footprint.ts";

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

test("a commit touches exactly the files that it adds, changes or removes, wherever they are listed", () => {
  // Every tree of four files, each absent or with one of two contents that the others can have too.
  const trees = PATHS.reduce(
    (earlier, path) =>
      earlier.flatMap((tree) => [
        tree,
        ...["1", "2"].map((oid) => [...tree, { path, kind: "file", oid }]),
      ]),
    [[]],
  );
  for (const before of trees) {
    for (const after of trees) {
      const changes = new TreeChanges(before, after);
      const changed = PATHS.filter((path) => {
        const [a, b] = [before, after].map((tree) => tree.find((each) => each.path === path)?.oid);
        return a !== b;
      });
      expect(PATHS.filter((path) => changes.touches([path]))).toEqual(changed);
    }
  }
});
