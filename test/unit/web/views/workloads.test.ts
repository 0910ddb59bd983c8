import { expect, test } from "vitest";
import { listVersions } from "../../../../src/web/views/workloads.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { pageStack } from "../../../support/web/page-builder.ts";

test("a version that one workload has reached, and another is going to, is listed once", () => {
  const objects = [
    ["1.5.0", "1.5.0"],
    ["1.4.0", "1.5.0"],
    ["9.1.0", "9.1.0"],
  ].map(([running, declared], index) =>
    objectStatus(`Deployment.apps/shop/a${index}`, { version: { declared, running: [running] } }),
  );
  expect(listVersions(pageStack(stackStatus({ objects })))).toEqual(["1.4.0 → 1.5.0", "9.1.0"]);
});
