import { expect, test } from "vitest";
import { listPromotedVersions } from "../../../../../src/core/release/promotion/changes.ts";

// Each change is `commit object before after`, oldest first. The target branch lacks only `new`.
test.each([
  ["a release", ["old web 1.3.0 1.4.1", "new web 1.4.1 1.4.2"], "1.4.1 1.4.2"],
  ["two releases", ["new web 1.4.1 1.4.2", "new web 1.4.2 1.4.3"], "1.4.1 1.4.3"],
  ["a later release", ["new web 1.4.1 1.4.2", "later web 1.4.2 1.4.3"], "1.4.1 1.4.2"],
  ["a change without a version", ["old web 1.3.0 1.4.1", "new settings"], ""],
  ["a change of a child's declaration", ["new Stack/web"], undefined],
  ["another stack's release", ["old web 1.3.0 1.4.1"], undefined],
  [
    "a return to the branch's version",
    ["old web 1.3.0 1.4.1", "new web 1.4.1 1.4.2", "new web 1.4.2 1.4.1"],
    undefined,
  ],
])("after %s, a promotion moves from the target branch's version", (_, lines, expected) => {
  const changes = lines.toReversed().map((line) => {
    const [commit, id, before, after] = line.split(" ");
    return { commit, content: after ?? id, objects: [{ id, version: after && { before, after } }] };
  });
  const versions = listPromotedVersions({ changes }, new Set(["new"]), String);
  expect(versions?.map(({ after, before }) => `${before} ${after}`).join()).toBe(expected);
});
