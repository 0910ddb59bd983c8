import { expect, test } from "vitest";
import { EMPTY_SET, pathsOf } from "../../../../../src/core/drift/ownership/fields/field-set.ts";
import { formatPath } from "../../../../../src/core/drift/ownership/fields/path.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { findBlockingDefaults } from "../../../../../src/core/plan/apply/blocking-fields.ts";

function statefulSet(updateStrategy: JsonObject): JsonObject {
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "db" },
    spec: { updateStrategy },
  };
}

test.each([
  ["OnDelete", true],
  ["Recreate", true],
  ["RollingUpdate", false],
])("a StatefulSet's change to %s removes the default rollingUpdate: %s", (type, isRemoved) => {
  const live = statefulSet({ type: "RollingUpdate", rollingUpdate: { partition: 0 } });
  const paths = pathsOf(findBlockingDefaults(live, statefulSet({ type }), EMPTY_SET));
  expect(paths.map(formatPath).includes("/spec/updateStrategy/rollingUpdate")).toBe(isRemoved);
});
