import { expect, test } from "vitest";
import { withoutForeignOrderAnnotations } from "../../../../../src/core/plan/context/live-edges.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, NEW_COMMIT } from "../../../../support/plan/snapshot-builder.ts";

const AFTER_ANNOTATION_PATCH = {
  metadata: { annotations: { "lockstep.dev/after": "ConfigMap/db@exists" } },
};
const MANAGER_NAMES = { manager: "lockstep", renamedFrom: [] };

test("an order annotation on a live object counts only if our Apply entry owns it", () => {
  const annotatedByUs = appliedAt(
    manifest("ConfigMap/shop/web", { after: "ConfigMap/db@exists" }),
    NEW_COMMIT,
  );
  expect(withoutForeignOrderAnnotations(annotatedByUs, MANAGER_NAMES)).toBe(annotatedByUs);
  const plain = appliedAt(manifest("ConfigMap/shop/web"), NEW_COMMIT);
  expect(withoutForeignOrderAnnotations(plain, MANAGER_NAMES)).toBe(plain);
  const annotatedByKubectl = editObject(plain, "kubectl", AFTER_ANNOTATION_PATCH);
  expect(withoutForeignOrderAnnotations(annotatedByKubectl, MANAGER_NAMES)).not.toHaveProperty([
    "metadata",
    "annotations",
    "lockstep.dev/after",
  ]);
});
