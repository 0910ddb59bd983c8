import { expect, test } from "vitest";
import { withPreconditions } from "../../../../../src/core/plan/desired/request-body.ts";

const live = { metadata: { name: "a", uid: "u", resourceVersion: "7", labels: { theirs: "1" } } };

test("the body gets the live uid and resourceVersion, and no other live field", () => {
  const desired = { kind: "ConfigMap", metadata: { name: "a", labels: { ours: "1" } } };
  expect(withPreconditions(desired, live)).toEqual({
    kind: "ConfigMap",
    metadata: { name: "a", labels: { ours: "1" }, uid: "u", resourceVersion: "7" },
  });
});
