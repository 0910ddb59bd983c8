import { expect, test } from "vitest";
import { PreviewRelease } from "../../../../../src/agent/previews/planning/release.ts";

// `counter` is the number at the end of a chart's version (`1.2.3+2`); see `helm.versionCounter`.
test("a preview renders every revision with the version counter of the live release", async () => {
  // The live release is at revision 4. An unchanged chart key ("live") keeps that revision, another
  // key gives the next one, and an install is revision 1.
  const release = new PreviewRelease({ revision: 4, key: "live", counter: 2 }, (text) => text);
  expect(
    await Promise.all([release.next("live"), release.next("bumped"), release.install()]),
  ).toMatchObject([4, 5, 1].map((revision) => ({ revision, counter: 2 })));
});
