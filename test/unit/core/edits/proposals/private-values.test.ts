import { expect, test } from "vitest";
import { PrivateValues } from "../../../../../src/core/edits/proposals/private-values.ts";
import { SecretValues } from "../../../../../src/core/manifests/inputs/secret-values.ts";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const MANIFEST: Manifest = {
  id: proposedDrift("x").id,
  apiVersion: "v1",
  body: { data: { zone: "eu", key: "random", image: "prod/web:1" } },
  location: { file: "kustomization.yaml", line: 1, column: 1 },
  rendering: {
    isSensitive: false,
    substituted: [["data", "zone"]],
    generated: [{ path: ["data", "key"] }],
  },
};
// The last argument lists the values of substituted variables.
const PRIVATE_VALUES = new PrivateValues([MANIFEST], new SecretValues(["hunter2"]), [
  "eu",
  "prod",
  "9.1.0",
]);

// Reasons: `rendered` comes from a substituted variable, `generated` differs between two renders,
// and `encrypted` contains a secret.
test.each([
  ["/data/zone", "us", "rendered"],
  ["/data", undefined, "rendered"],
  ["/data/key", "mine", "generated"],
  ["/data/new", "neutral", undefined],
  ["/data/new", "db.prod", "rendered"],
  ["/data/image", "prod/web:2", undefined],
  ["/data/new", ["--password=hunter2"], "encrypted"],
])("for %s set to %j, the reason for hiding the value is %s", (path, live, reason) => {
  expect(PRIVATE_VALUES.findPrivateReason(proposedDrift("x", { path, live }))).toBe(reason);
});

test("a blocker does not quote a version that comes from a variable", () => {
  // By default, `blockerStatus` wants 9.1.0, which is one of the variables' values.
  const held = objectStatus("ConfigMap/shop/a", {
    blockers: [blockerStatus("Deployment.apps/shop/db")],
  });
  const { objects } = PRIVATE_VALUES.hideInBlockers(stackStatus({ objects: [held] }));
  expect(objects[0]?.blockers).toMatchObject([{ want: "(hidden)", have: "8.19.2" }]);
});

test("a variable's value is hidden completely, even if it contains another variable's value", () => {
  const values = new PrivateValues([], new SecretValues([]), ["prod", "prod-internal-4711"]);
  const held = objectStatus("ConfigMap/shop/a", {
    blockers: [{ ...blockerStatus("Deployment.apps/shop/db"), want: "prod-internal-4711" }],
  });
  const { objects } = values.hideInBlockers(stackStatus({ objects: [held] }));
  expect(objects[0]?.blockers).toMatchObject([{ want: "(hidden)" }]);
});
