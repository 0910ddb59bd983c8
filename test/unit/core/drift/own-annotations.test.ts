import { expect, test } from "vitest";
import { isOwnAnnotation } from "../../../../src/core/drift/own-annotations.ts";

test.each([
  ["/metadata/annotations/lockstep.dev~1revision", "a", true],
  ["/metadata/annotations/lockstep.dev~1rendered", "a", true],
  ["/metadata/annotations/lockstep.dev~1seen-0123", "a", true],
  ["/spec/template/metadata/annotations/lockstep.dev~1content-0123", "a", true],
  ["/metadata/annotations", { "lockstep.dev/revision": "a" }, true],
  ["/metadata/annotations", { "lockstep.dev/revision": "a", team: "shop" }, false],
  ["/metadata/annotations/lockstep.dev~1after", "a", false],
  ["/metadata/labels/lockstep.dev~1stack", "a", false],
  ["/spec/template/metadata/annotations/lockstep.dev~1revision", "a", false],
  ["", undefined, false],
])("%s with the value %j is one of Lockstep's own annotations: %s", (path, desired, isOwn) => {
  expect(isOwnAnnotation({ path, desired, live: undefined })).toBe(isOwn);
});
