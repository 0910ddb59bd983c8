import { expect, test } from "vitest";
import { withoutForeignOrderAnnotations } from "../../../../../src/core/plan/context/live-edges.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, NEW_COMMIT } from "../../../../support/plan/snapshot-builder.ts";

const AFTER = { metadata: { annotations: { "lockstep.dev/after": "ConfigMap/db@exists" } } };
const MANAGER_NAMES = { manager: "lockstep", renamedFrom: [] };

test("an order annotation on a live object counts only if our Apply entry owns it", () => {
  const ordered = appliedAt(
    manifest("ConfigMap/shop/web", { after: "ConfigMap/db@exists" }),
    NEW_COMMIT,
  );
  expect(withoutForeignOrderAnnotations(ordered, MANAGER_NAMES)).toBe(ordered);
  const plain = appliedAt(manifest("ConfigMap/shop/web"), NEW_COMMIT);
  expect(withoutForeignOrderAnnotations(plain, MANAGER_NAMES)).toBe(plain);
  const foreign = editObject(plain, "kubectl", AFTER);
  expect(withoutForeignOrderAnnotations(foreign, MANAGER_NAMES)).not.toHaveProperty([
    "metadata",
    "annotations",
    "lockstep.dev/after",
  ]);
});
