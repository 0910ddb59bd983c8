import { expect, test } from "vitest";
import { toStoredRelease } from "../../../../../src/agent/source/release/release.ts";
import { HelmRevisions } from "../../../../../src/agent/source/release/revisions.ts";

test("a restored revision has the text with which it was stored, so it is not stored again", () => {
  const revisions = new HelmRevisions({ source: { path: "apps/db" } }, {});
  const created = revisions.open({ kind: "inherited", revision: 3, counter: 3 }, "values", 4);
  const stored = toStoredRelease({ ...created, outputDigest: "output" });
  expect(JSON.stringify(toStoredRelease(revisions.restore(stored)))).toBe(JSON.stringify(stored));
});
