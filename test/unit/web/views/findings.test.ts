import { expect, test } from "vitest";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { pageLines, renderStackPage, withClass } from "../../../support/web/page-text.ts";

test.each<readonly [Partial<StackStatus>, string]>([
  [{ rollout: "complete" }, "No drift detected."],
  [{ inSync: false, notEnforcing: { lastSeenAt: "" } }, "Drift is unknown."],
  // Without `rollout`, a watch or a read has failed.
  [{ inSync: false }, "Drift is unknown."],
])("for a stack with %j and no drift, the page says: %s", (fields, text) => {
  const status = stackStatus({ objects: [objectStatus("ConfigMap/shop/a")], ...fields });
  const page = renderStackPage(pageOf(pageStack(status)), "drift");
  expect(withClass(page, "findings").flatMap(pageLines)).toEqual(["Drift", text]);
});
