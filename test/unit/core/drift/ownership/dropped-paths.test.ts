import { expect, test } from "vitest";
import { findOwnedAppliedPaths } from "../../../../../src/core/drift/ownership/dropped-paths.ts";
import { pathsOf } from "../../../../../src/core/drift/ownership/fields/field-set.ts";
import { readManagerEntries } from "../../../../../src/core/drift/ownership/fields/manager-entry.ts";
import { formatPath } from "../../../../../src/core/drift/ownership/fields/path.ts";
import { rawEntry, withManagedFields } from "../../../../support/ownership/managed-object.ts";

const LIVE = withManagedFields(
  { apiVersion: "v1", kind: "ConfigMap", data: { a: "1", b: "1", c: "1" } },
  [
    rawEntry("k9s", { "f:data": { "f:a": {}, "f:z": {} } }),
    rawEntry("helm/Apply", { "f:data": { "f:b": {} } }),
    { ...rawEntry("scaler", { "f:data": { "f:c": {} } }), subresource: "scale" },
  ],
);
const DESIRED = { data: { a: "1", b: "1", c: "1" } };

test.each([
  {
    what: "finds the desired paths that other managers own by Update or Apply",
    exemptPath: "",
    expected: ["/data/a", "/data/b"],
  },
  { what: "skips exempt paths", exemptPath: "/data/a", expected: ["/data/b"] },
])("$what, excluding scale writes and additions", ({ exemptPath, expected }) => {
  const found = findOwnedAppliedPaths(
    readManagerEntries(LIVE).entries,
    DESIRED,
    (path) => formatPath(path) === exemptPath,
  );
  expect(pathsOf(found).map(formatPath)).toEqual(expected);
});
