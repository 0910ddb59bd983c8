import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { TOOLS } from "../../../../src/core/compat/tools/tools.ts";

/** For each kind of Flux and Argo CD, the table that says how Lockstep treats each field. */
const TABLES = Object.values(TOOLS)
  .flatMap(({ fieldTables }) => [...fieldTables])
  // A kind that is refused as a whole has no fields to compare.
  .filter(([, table]) => table["spec"]?.status !== "unsupported");

/** The `spec` fields of the kind's upstream CRD, as recorded in a fixture. */
function readPublishedFields(kind: string): readonly string[] {
  const file = new URL(`../../../fixtures/tool-fields/${kind}.txt`, import.meta.url);
  return readFileSync(file, "utf8")
    .split("\n")
    .filter((line) => line.startsWith("spec"));
}

function isAtOrBelow(path: string, ancestor: string): boolean {
  return `${path}.`.startsWith(`${ancestor}.`);
}

describe.each(TABLES)("the table of %s", (kind, table) => {
  const paths = Object.keys(table);

  test("has a rule for each published field", () => {
    const leaves = paths.filter((path) => !paths.some((each) => each.startsWith(`${path}.`)));
    const uncovered = readPublishedFields(kind).filter(
      (field) => !leaves.some((path) => isAtOrBelow(field, path) || isAtOrBelow(path, field)),
    );
    expect(uncovered).toEqual([]);
  });

  test("marks exactly the unpublished fields as those of older API versions or of a release candidate", () => {
    const published = readPublishedFields(kind);
    const unpublished = paths.filter(
      (path) => !published.some((field) => isAtOrBelow(field, path) || isAtOrBelow(path, field)),
    );
    expect(unpublished).toEqual(
      paths.filter((path) => table[path]?.isOnlyInOlderVersions ?? table[path]?.isUnreleased),
    );
  });
});
