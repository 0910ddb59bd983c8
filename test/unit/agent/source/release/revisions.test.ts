import { expect, test } from "vitest";
import { HelmRevisions } from "../../../../../src/agent/source/release/revisions.ts";

function responsesWith(password: string) {
  const request = { apiVersion: "v1", kind: "Secret", namespace: "shop", name: "db" };
  return [{ ...request, objects: [{ data: { password } }] }];
}

test.each([
  ["other responses gives way to the applied one", false, "applied"],
  ["a user's edits is kept", true, "cached"],
])("a cached revision with %s", (_, hasEdits, expected) => {
  const revisions = new HelmRevisions({ source: { path: "app" } }, {});
  const applied = {
    kind: "applied",
    key: "chart",
    revision: 2,
    outputDigest: "applied",
    lookups: responsesWith("applied"),
  };
  const release = revisions.open(applied, "chart", 2);
  const lookups = release.lookups.with(responsesWith("cached"), { hasEdits });
  revisions.remember({ ...release, lookups, outputDigest: "cached" });

  expect(revisions.open(applied, "chart", 2).lookups.responses).toEqual(responsesWith(expected));
});
