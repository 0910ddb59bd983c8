import { expect, test } from "vitest";
import { listVersions } from "../../../../src/web/views/workloads.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { pageStack } from "../../../support/web/page-builder.ts";

test("workloads with different versions are named, the failing one first", () => {
  const objects = [
    ["api", "Stalled", "crash-1.5.0"],
    ["web", "ApplyingChanges", "1.5.0"],
    ["cache", "Ready", "1.4.0"],
  ].map(([name, phase, declared], tier) =>
    objectStatus(`Deployment.apps/shop/${name}`, {
      phase,
      tier,
      version: { declared, running: ["1.4.0"] },
    }),
  );
  expect(listVersions(pageStack(stackStatus({ objects })))).toEqual([
    "api 1.4.0 → crash-1.5.0",
    "web 1.4.0 → 1.5.0",
    "cache 1.4.0",
  ]);
});

test.each([{ phase: "Stalled", conditions: [{ type: "Hook" }] }, { phase: "Done" }])(
  "a test pod that is $phase gives the stack no version",
  (fields) => {
    const pod = objectStatus("Pod/shop/smoke", {
      ...fields,
      version: { declared: "1", running: [] },
    });
    expect(listVersions(pageStack(stackStatus({ objects: [pod] })))).toEqual([]);
  },
);
